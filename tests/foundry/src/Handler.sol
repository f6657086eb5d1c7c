// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.39;

import {PriceFeed} from "contracts/PriceFeed.sol";
import {PriceNetwork} from "contracts/PriceNetwork.sol";
import {Feed, PullFeed, PythStructs} from "contracts/PullFeed.sol";

import {Messages} from "./Messages.sol";
import {Band, Flaw, Report, Terms} from "./Model.sol";
import {reach, vm} from "./Vm.sol";

/// @notice The fuzzer's actions. Each calls the contracts and the model, and reverts if they disagree.
/// The numbers in the messages are those of docs/development/contract-invariants.md.
contract Handler is Messages {
    /// @dev Without and with history.
    PriceNetwork[2] networks;
    PriceFeed[2][PAIRS] feeds;
    PullFeed pullFeed;

    modifier seeded(uint256 seed) {
        random = uint256(keccak256(abi.encode(seed, block.timestamp)));
        _;
    }

    constructor() {
        epochs.push(Terms("first", uint64(block.timestamp), 0));
        networks[0] = PriceNetwork(_deploy("PriceNetwork", abi.encode(NETWORK_ID, _expand(epochs[0]))));
        networks[1] = PriceNetwork(_deploy("PriceNetworkWithHistory", abi.encode(NETWORK_ID, _expand(epochs[0]))));
        Feed[] memory listed = new Feed[](LISTED);
        for (uint256 i = 0; i < PAIRS; ++i) {
            if (i < LISTED) listed[i] = Feed(ids[i], _name(i, ""), _name(i, "LOW"), _name(i, "HIGH"), decimals[i]);
            for (uint256 n = 0; n < 2; ++n) {
                feeds[i][n] = PriceFeed(_deploy("PriceFeed", abi.encode(networks[n], _name(i, ""), decimals[i])));
            }
        }
        pullFeed = PullFeed(_deploy("PullFeed", abi.encode(networks[0], NETWORK_ID, GRID, listed)));
    }

    function wait(uint256 seed) external seeded(seed) {
        uint256 boundary = _drawEpoch().start - _draw(2);
        vm.warp(boundary > block.timestamp ? boundary : block.timestamp + _draw(_oneIn(20) ? 7200 : 20));
    }

    /// @notice The network announces epochs, and someone submits some of the outstanding handovers.
    function changeEpochs(uint256 seed) external seeded(seed) {
        if (epochs[epochs.length - 1].start < block.timestamp + 20) {
            bool alternates = _oneIn(6);
            for (uint256 i = alternates ? 4 : 1; i > 0; --i) _announce(alternates);
        }
        while (followed < epochs.length && !_oneIn(4)) _follow();
    }

    function push(uint256 seed) external seeded(seed) {
        Report memory report = _drawReport();
        bool expected = _modelPush(report);
        _callNetworks(_encodeReport(report, false), expected, "1, 3, 4: update");
        reach("push accepted", expected);
        for (uint256 i = 0; i < 2; ++i) _checkFeeds(report.bands[i].pair);
    }

    function pull(uint256 seed) external seeded(seed) {
        (Report[] memory reports, bytes[] memory data) = _drawUpdate();
        (bool expected, Quote[] memory found) = _modelVerify(reports);
        uint256 usable = 0;
        for (uint256 i = 0; i < found.length; ++i) if (found[i].id != 0) ++usable;
        expected = expected && usable != 0;
        bytes memory input = abi.encodeCall(pullFeed.updatePriceFeeds, (data));
        if (_oneIn(3)) {
            bytes32[] memory wanted = _drawIds(reports[0]);
            uint64[] memory times = new uint64[](wanted.length);
            (bool isDue, bool hasPrice) = (false, false);
            for (uint256 i = 0; i < wanted.length; ++i) {
                uint256 stored = quotes[wanted[i]].round;
                times[i] = uint64(stored + _draw(2));
                isDue = isDue || stored == 0 || stored < times[i];
                hasPrice = hasPrice || stored != 0 || _findQuote(found, wanted[i], 0, type(uint64).max).id != 0;
            }
            reach("conditional update not due", expected && !isDue);
            reach("conditional update of unknown IDs", expected && !hasPrice);
            expected = expected && isDue && hasPrice;
            input = abi.encodeCall(pullFeed.updatePriceFeedsIfNecessary, (data, wanted, times));
        }
        (bool isAccepted,) = _callPullFeed(input, expected, "1, 7-9, 12, 14: pull update");
        reach("pull accepted", isAccepted);
        reach("pull accepted with a skipped band", isAccepted && usable < found.length);
        for (uint256 i = 0; isAccepted && i < found.length; ++i) if (found[i].id != 0) _modelStore(found[i]);
    }

    /// @notice The outgoing set stores a price just before a late handover, and then an earlier report of
    /// the incoming set arrives. Independent actions would rarely produce this sequence.
    function followLate(uint256 seed) external seeded(seed) {
        if (followed < epochs.length || !_oneIn(4)) return;
        _announce(false);
        (Terms memory outgoing, Terms memory incoming) = (epochs[followed - 1], epochs[followed]);
        vm.warp(incoming.start + 1 days);
        _pullRound(outgoing, block.timestamp + _draw(3) - 1);
        while (followed < epochs.length) _follow();
        _pullRound(incoming, block.timestamp - [uint256(10), 3599, 3600, 1 days][_draw(4)]);
    }

    function parse(uint256 seed) external seeded(seed) {
        (Report[] memory reports, bytes[] memory data) = _drawUpdate();
        Request memory request = Request(
            _drawIds(reports[0]), uint64(reports[0].round + 1 - _draw(8)), uint64(reports[0].round + _draw(8) - 1),
            _oneIn(2), _oneIn(8), _oneIn(4)
        );
        (bool expected, Quote[] memory chosen) = _modelParse(reports, request);
        (bool isAccepted, bytes memory output) =
            _callPullFeed(_encodeParse(data, request), expected, "1, 7-9, 12, 13: parse");
        if (!isAccepted) return;
        reach("parse accepted", !request.isUnique);
        reach("unique parse accepted", request.isUnique);
        PythStructs.PriceFeed[] memory parsed = abi.decode(output, (PythStructs.PriceFeed[]));
        for (uint256 i = 0; i < chosen.length; ++i) {
            require(_isQuote(parsed[i], chosen[i]), "12, 13: parsed price");
            if (request.stores) _modelStore(chosen[i]);
        }
    }

    /// @notice Compares the contracts' state with the model's. It runs after every action.
    function checkState() external view {
        for (uint256 i = 0; i < PAIRS; ++i) {
            bytes32 name = _name(i, "");
            Pushed memory last = _findPushed(pushed[name], type(uint256).max);
            for (uint256 n = 0; n < 2; ++n) {
                (uint96 price, uint64 round) = networks[n].latest(name);
                require(price == last.price && round == last.round, "4: latest price");
                require(networks[n].findAnswer(name, round).price() == price, "5: search for the latest round");
            }
            (bytes32 id, uint8 places, bool isListed) = pullFeed.getFeed(name);
            require(id == ids[i] && places == decimals[i] && isListed == (i < LISTED), "11: listing");
            require(pullFeed.priceFeedExists(name) == (quotes[name].id != 0), "11, 12: price under a name");
            if (quotes[id].id == 0) require(!pullFeed.priceFeedExists(id), "10-12: unexpected price");
            else require(_isQuote(pullFeed.queryPriceFeed(id), quotes[id]), "10-12: stored price");
        }
        require(address(pullFeed).balance == 0, "15: ether kept");
    }

    function _pullRound(Terms memory epoch, uint256 round) private {
        (Report[] memory reports, bytes[] memory data) = (new Report[](1), new bytes[](1));
        Band memory band = Band(0, 2e18 + _draw(1e18), 1e18, 4e18, false);
        reports[0] = Report(epoch, uint64(round), [band, band], Flaw.None);
        data[0] = _encodeReport(reports[0], true);
        (, Quote[] memory found) = _modelVerify(reports);
        pullFeed.updatePriceFeeds(data);
        _modelStore(found[0]);
        require(_isQuote(pullFeed.queryPriceFeed(ids[0]), quotes[ids[0]]), "10: order after a late handover");
    }

    function _announce(bool returnsToEarlierSet) private {
        Terms memory next = epochs[epochs.length - 1];
        next.id = bytes32(epochs.length);
        next.start = uint64((next.start > block.timestamp ? next.start : block.timestamp) + 1 + _draw(15));
        if (returnsToEarlierSet && epochs.length > 1) next.set = epochs[epochs.length - 2].set;
        else if (_oneIn(2)) next.set = _draw(SETS);
        epochs.push(next);
    }

    function _follow() private {
        (Terms memory from, Terms memory to, Flaw flaw) = (epochs[followed - 1], epochs[followed], _drawFlaw());
        if (_oneIn(12)) from = _drawEpoch();
        if (_oneIn(30)) from.set = _draw(SETS + 1);
        if (_oneIn(30)) to.start = uint64(from.start - _draw(2));
        if (_oneIn(30)) to.set = SETS;
        bool expected =
            flaw == Flaw.None && _isSame(from, epochs[followed - 1]) && to.start > from.start && to.set != SETS;
        _callNetworks(_encodeHandover(from, to, flaw), expected, "1, 2: follow");
        reach("handover refused", !expected);
        if (!expected) return;
        ++followed;
        reach("handover keeps the set", from.set == to.set);
        reach("handover changes only the threshold", from.set + to.set == 1);
        reach("handover rotates keys", firstKeys[from.set] != firstKeys[to.set]);
        reach("handover arrives late", to.start < block.timestamp);
        require(networks[0].newest() == keccak256(abi.encode(_expand(to))), "2: newest epoch");
        require(networks[0].left(keccak256(abi.encode(_expand(from)))) == to.start, "2: end of the epoch");
    }

    /// @dev Reads a pair's latest round, and an ID at or next to one of its stored rounds.
    function _checkFeeds(uint256 pair) private {
        Pushed[] storage list = pushed[_name(pair, "")];
        Pushed memory none;
        Pushed memory last = _findPushed(list, type(uint256).max);
        uint256 id = list.length == 0 ? block.timestamp : list[_draw(list.length)].round + _draw(3) - 1;
        Pushed memory expected = id > last.round ? none : _findPushed(list, id);
        bool isOld = list.length > 2 && id < list[list.length - 2].round;
        reach("read of a round before the two latest", isOld);
        for (uint256 n = 0; n < 2; ++n) {
            require(_answers(pair, n, abi.encodeCall(PriceFeed.latestRoundData, ()), last), "6: latest round");
        }
        bytes memory input = abi.encodeCall(PriceFeed.getRoundData, (uint80(id)));
        require(_answers(pair, 1, input, expected), "5: history");
        if (id < last.round && last.hasDropped && _answers(pair, 0, input, none)) return;
        require(_answers(pair, 0, input, isOld ? none : expected), "5: previous price");
    }

    function _answers(uint256 pair, uint256 n, bytes memory input, Pushed memory one) private view returns (bool) {
        (bool isAnswered, bytes memory output) = address(feeds[pair][n]).staticcall(input);
        uint256 answer = one.price * 10 ** decimals[pair] / 1e18;
        if (answer == 0) return !isAnswered && bytes4(output) == PriceFeed.NoPrice.selector;
        return keccak256(output) == keccak256(abi.encode(one.round, answer, one.time, one.time, one.round));
    }

    function _isQuote(PythStructs.PriceFeed memory feed, Quote memory quote) private pure returns (bool) {
        return feed.id == quote.id && feed.price.price == int256(quote.price) && feed.price.conf == quote.conf
            && feed.price.expo == -int256(quote.decimals) && feed.price.publishTime == quote.round;
    }

    function _drawUpdate() private returns (Report[] memory reports, bytes[] memory data) {
        reports = new Report[](_oneIn(4) ? 2 : 1);
        data = new bytes[](reports.length);
        for (uint256 i = 0; i < reports.length; ++i) data[i] = _encodeReport(reports[i] = _drawReport(), true);
    }

    function _drawIds(Report memory report) private returns (bytes32[] memory wanted) {
        wanted = new bytes32[](_oneIn(3) ? 2 : 1);
        for (uint256 i = 0; i < wanted.length; ++i) {
            wanted[i] = _oneIn(5) ? _name(report.bands[i].pair, "") : ids[report.bands[i].pair];
        }
    }

    function _encodeParse(bytes[] memory data, Request memory r) private pure returns (bytes memory) {
        if (r.isMinimal || r.stores) {
            return abi.encodeCall(
                PullFeed.parsePriceFeedUpdatesWithConfig, (data, r.ids, r.min, r.max, r.isUnique, r.isMinimal, r.stores)
            );
        }
        if (r.isUnique) return abi.encodeCall(PullFeed.parsePriceFeedUpdatesUnique, (data, r.ids, r.min, r.max));
        return abi.encodeCall(PullFeed.parsePriceFeedUpdates, (data, r.ids, r.min, r.max));
    }

    function _callNetworks(bytes memory input, bool expected, string memory what) private {
        for (uint256 n = 0; n < 2; ++n) {
            (bool isAccepted, bytes memory output) = address(networks[n]).call(input);
            _compare(isAccepted, output, expected, what);
        }
    }

    /// @dev This contract refuses ether, so it serves as a caller or origin that takes no refund.
    function _callPullFeed(bytes memory input, bool expected, string memory what)
        private returns (bool isAccepted, bytes memory output)
    {
        address caller = _oneIn(4) ? address(this) : addresses[1];
        address origin = _oneIn(4) ? address(this) : addresses[2];
        address payee = caller == address(this) ? origin : caller;
        uint256 value = _draw(2);
        reach("refund to the origin", expected && value != 0 && payee == addresses[2]);
        reach("refund impossible", expected && value != 0 && payee == address(this));
        vm.deal(origin, 0);
        vm.deal(caller, value);
        vm.prank(caller, origin);
        (isAccepted, output) = address(pullFeed).call{value: value}(input);
        _compare(isAccepted, output, expected && (value == 0 || payee != address(this)), what);
        require(!isAccepted || payee.balance == value, "15: refund");
    }

    function _compare(bool isAccepted, bytes memory output, bool expected, string memory what) private pure {
        if (isAccepted != expected) revert(string.concat(what, isAccepted ? " wrongly accepted" : " wrongly refused"));
        bool hasError = output.length != 0 && bytes4(output) != bytes4(keccak256("Panic(uint256)"));
        if (!isAccepted && !hasError) revert(string.concat(what, " reverted without a custom error"));
    }

    /// @dev Deploys the shipped bytecode. The imports above provide only types.
    function _deploy(string memory name, bytes memory arguments) private returns (address deployed) {
        bytes memory code = vm.parseJsonBytes(vm.readFile("contracts.json"), string.concat(".", name, ".bytecode"));
        code = bytes.concat(code, arguments);
        assembly {
            deployed := create(0, add(code, 32), mload(code))
        }
        require(deployed != address(0), "deployment failed");
    }
}
