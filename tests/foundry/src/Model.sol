// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.39;

import {reach} from "./Vm.sol";

/// @dev `set` numbers a list of signers together with a threshold.
struct Terms {
    bytes32 id;
    uint64 start;
    uint256 set;
}

/// @dev `pair` is an index into `Model.names`.
struct Band {
    uint256 pair;
    uint256 price;
    uint256 low;
    uint256 high;
    bool hasForeignEdge;
}

enum Flaw { None, TooFewSigners, NonMember, RepeatedSignature, OtherNetwork, Altered }

struct Report {
    Terms epoch;
    uint64 round;
    Band[2] bands;
    Flaw flaw;
}

/// @notice What the contracts should do, derived from a plain list of epochs. It shares no code with
/// the contracts and never reads them.
abstract contract Model {
    /// @dev `hasDropped` is whether storing this price removed rounds of an earlier epoch.
    struct Pushed {
        uint256 epoch;
        uint256 round;
        uint256 price;
        uint256 time;
        bool hasDropped;
    }

    /// @dev `period` is the index of the period's first epoch. The ID is zero for a skipped band.
    struct Quote {
        bytes32 id;
        uint256 period;
        uint256 round;
        uint256 price;
        uint256 conf;
        uint256 decimals;
    }

    /// @dev The arguments of a parse call, with one or two IDs.
    struct Request {
        bytes32[] ids;
        uint64 min;
        uint64 max;
        bool isUnique;
        bool isMinimal;
        bool stores;
    }

    uint64 constant GRID = 5;
    uint256 constant LISTED = 3;
    uint256 constant PAIRS = 7;

    // SOL-USD is listed under the name of DOT-USD. The last name leaves no room for "HIGH".
    string[PAIRS] names = [
        "ETH-USD", "BTC-USD", "SOL-USD", "DOT-USD", "PEPE-USD",
        "ABCDEFGHIJKLMNOPQRSTUVWX-USD", "ABCDEFGHIJKLMNOPQRSTUVWXY-USD"
    ];
    bytes32[PAIRS] ids = [bytes32("ETH-USD"), keccak256("BTC"), "DOT-USD", 0, "PEPE-USD", _name(5, ""), _name(6, "")];
    uint8[PAIRS] decimals = [8, 6, 12, 8, 8, 8, 8];

    /// @dev The network's epochs. The contracts know the first `followed`.
    Terms[] epochs;
    uint256 followed = 1;
    mapping(bytes32 pair => Pushed[]) pushed;
    mapping(bytes32 id => Quote) quotes;

    /// @dev Applies `update` with the report's two prices, and returns whether it succeeds.
    function _modelPush(Report memory report) internal returns (bool isStored) {
        if (report.round < epochs[0].start) return false;
        uint256 index = _findEpoch(report.round);
        if (!_isSame(report.epoch, epochs[index])) return false;
        reach("push by an ended epoch", block.timestamp >= _end(index));
        if (block.timestamp >= _end(index) || !_isSound(report)) return false;
        for (uint256 i = 0; i < 2; ++i) {
            if (report.bands[i].price == 0 || report.bands[i].price >= 2 ** 96) return false;
        }
        uint256 time = report.round < block.timestamp ? report.round : block.timestamp;
        for (uint256 i = 0; i < 2; ++i) {
            Pushed[] storage list = pushed[_name(report.bands[i].pair, "")];
            Pushed memory last = _findPushed(list, type(uint256).max);
            if (last.epoch > index || (last.epoch == index && last.round >= report.round)) continue;
            reach("push drops an earlier epoch's rounds", last.round >= report.round);
            while (list.length != 0 && list[list.length - 1].round >= report.round) list.pop();
            list.push(Pushed(index, report.round, report.bands[i].price, time, last.round >= report.round));
            isStored = true;
        }
    }

    /// @dev Returns whether PullFeed verifies all reports, and the quote of each band.
    function _modelVerify(Report[] memory reports) internal returns (bool, Quote[] memory found) {
        found = new Quote[](2 * reports.length);
        for (uint256 i = 0; i < reports.length; ++i) {
            Report memory report = reports[i];
            (bool isTrusted, uint256 period) = _modelTrust(report.epoch, report.round);
            if (!isTrusted || !_isSound(report)) return (false, found);
            for (uint256 j = 0; j < 2; ++j) {
                Quote memory quote = found[2 * i + j] = _convert(report.bands[j]);
                if (quote.id == 0 && report.bands[j].pair < LISTED) return (false, found);
                (quote.period, quote.round) = (period, report.round);
            }
        }
        return (true, found);
    }

    /// @dev The contracts look up the set, then the round. The model starts from the round.
    function _modelTrust(Terms memory claimed, uint256 round) private returns (bool, uint256 first) {
        if (round < epochs[0].start) return (false, 0);
        uint256 last = first = _findEpoch(round);
        reach("pull by another set than the round's", epochs[first].set != claimed.set);
        if (epochs[first].set != claimed.set) {
            bool isNext = round == _end(_findEpoch(block.timestamp)) && claimed.id == epochs[first].id;
            reach("active set signs its successor's first round", isNext && epochs[first - 1].set == claimed.set);
            return (false, 0);
        }
        while (first > 0 && epochs[first - 1].set == claimed.set) --first;
        while (last + 1 < followed && epochs[last + 1].set == claimed.set) ++last;

        bool isRetired = block.timestamp >= _end(last);
        uint256 comebacks = 0;
        for (uint256 i = last + 1; i < followed; ++i) {
            if (epochs[i].set == claimed.set && epochs[i - 1].set != claimed.set) ++comebacks;
        }
        reach("pull by a retired set", isRetired && comebacks == 0);
        reach("pull from an ended period of a set that returned", isRetired && comebacks != 0);
        reach("pull by a set that will return", !isRetired && comebacks == 1);
        reach("pull by a set that will return several times", !isRetired && comebacks > 1);
        if (isRetired) return (false, 0);

        for (uint256 i = 0; i < epochs.length; ++i) {
            if (epochs[i].id != claimed.id) continue;
            reach("pull of a round after its epoch's end", round >= _end(i));
            if (round >= _end(i)) return (false, 0);
            reach("pull before the handover", i >= followed);
            reach("pull from an ended epoch of the active set", block.timestamp >= _end(i));
            reach("pull with a forged start", claimed.start != epochs[i].start);
        }
        return (true, first);
    }

    function _modelParse(Report[] memory reports, Request memory request)
        internal returns (bool isAccepted, Quote[] memory chosen)
    {
        Quote[] memory found;
        (isAccepted, found) = _modelVerify(reports);
        (uint256 min, uint256 max) = (request.min, request.max);
        if (request.isUnique) {
            while (min % GRID != 0) ++min;
            if (max > min) max = min;
        }
        chosen = new Quote[](request.ids.length);
        for (uint256 i = 0; i < chosen.length; ++i) {
            chosen[i] = _findQuote(found, request.ids[i], min, max);
            if (chosen[i].id == 0 || (i != 0 && chosen[i].id == chosen[0].id)) isAccepted = false;
        }
        if (request.isMinimal && found.length != chosen.length) isAccepted = false;
    }

    function _modelStore(Quote memory quote) internal {
        Quote memory last = quotes[quote.id];
        if (quote.period > last.period && quote.round < last.round) {
            (bool isAhead, bool isRecent) = (last.round > block.timestamp, quote.round > block.timestamp - 3600);
            reach("old report of a later period replaces a future round", isAhead && !isRecent);
            reach("recent report of a later period replaces a past round", !isAhead && isRecent);
            reach("old report of a later period is ignored", !isAhead && !isRecent);
            if (!isAhead && !isRecent) return;
        }
        reach("earlier period is ignored", quote.period < last.period);
        if (quote.period > last.period || (quote.period == last.period && quote.round > last.round)) {
            reach("unlisted price stored", quote.id == ids[4] || quote.id == ids[5]);
            quotes[quote.id] = quote;
        }
    }

    function _convert(Band memory band) private returns (Quote memory quote) {
        quote.decimals = decimals[band.pair];
        uint256 unit = 1e18 / 10 ** quote.decimals;
        uint256 width = _distance(band.price, band.low);
        if (_distance(band.price, band.high) > width) width = _distance(band.price, band.high);
        quote.price = band.price / unit;
        quote.conf = width / unit + (width % unit == 0 ? 0 : 1);
        reach("price too small", quote.price == 0);
        reach("price too large", quote.price >= 2 ** 63);
        if (quote.price == 0 || quote.price >= 2 ** 63 || quote.conf == 0 || quote.conf >= 2 ** 64) return quote;
        if (band.low == 0 || band.high == 0 || band.hasForeignEdge) return quote;
        if (bytes(names[band.pair]).length + bytes("HIGH").length > 32) return quote;
        bool isImprecise = band.pair >= LISTED && quote.price * unit * 1000 < band.price * 999;
        reach("unlisted price too imprecise", isImprecise);
        reach("name is another pair's ID", ids[band.pair] == 0);
        if (!isImprecise) quote.id = ids[band.pair];
    }

    function _isSound(Report memory report) private returns (bool) {
        reach("trusted set with flawed signatures", report.flaw != Flaw.None);
        reach("round too far ahead", report.round > block.timestamp + 3600);
        return report.flaw == Flaw.None && report.round <= block.timestamp + 3600;
    }

    function _findPushed(Pushed[] storage list, uint256 round) internal view returns (Pushed memory none) {
        for (uint256 i = list.length; i > 0; --i) if (list[i - 1].round <= round) return list[i - 1];
    }

    function _findQuote(Quote[] memory list, bytes32 id, uint256 min, uint256 max)
        internal pure returns (Quote memory none)
    {
        for (uint256 i = 0; i < list.length; ++i) {
            if (list[i].id == id && min <= list[i].round && list[i].round <= max) return list[i];
        }
    }

    /// @dev Returns the index of the last followed epoch that has started at `time`.
    function _findEpoch(uint256 time) internal view returns (uint256 index) {
        while (time >= _end(index)) ++index;
    }

    function _end(uint256 index) internal view returns (uint256) {
        return index + 1 < followed ? epochs[index + 1].start : type(uint256).max;
    }

    function _name(uint256 pair, string memory suffix) internal view returns (bytes32) {
        return bytes32(abi.encodePacked(names[pair], suffix));
    }

    function _isSame(Terms memory a, Terms memory b) internal pure returns (bool) {
        return a.id == b.id && a.start == b.start && a.set == b.set;
    }

    function _distance(uint256 a, uint256 b) private pure returns (uint256) {
        return a > b ? a - b : b - a;
    }
}
