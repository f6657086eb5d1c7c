// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.39;

import {Epoch, Price, PriceNetwork, Signed} from "contracts/PriceNetwork.sol";

import {Band, Flaw, Model, Report, Terms} from "./Model.sol";
import {vm} from "./Vm.sol";

/// @notice Draws random reports, and signs and encodes messages as docs/protocol.md specifies.
abstract contract Messages is Model {
    bytes32 constant NETWORK_ID = keccak256("network");
    uint256 constant SETS = 4;

    // Each set has three consecutive keys. Compared with set 0, set 1 has another threshold, set 2
    // replaces one key and set 3 all keys. The last, without a threshold, must never be adopted.
    uint256[SETS + 1] firstKeys = [1, 1, 2, 5, 1];
    uint256[SETS + 1] thresholds = [2, 3, 2, 1, 0];
    address[8] addresses;
    uint256 random;

    constructor() {
        for (uint256 key = 1; key < addresses.length; ++key) addresses[key] = vm.addr(key);
    }

    function _draw(uint256 count) internal returns (uint256) {
        random = uint256(keccak256(abi.encode(random)));
        return random % count;
    }

    function _oneIn(uint256 count) internal returns (bool) {
        return _draw(count) == 0;
    }

    /// @dev Returns the active epoch or one near it.
    function _drawEpoch() internal returns (Terms memory) {
        uint256 index = _findEpoch(block.timestamp) + _draw(5);
        index = index < 2 ? 0 : index - 2;
        return epochs[index < epochs.length ? index : epochs.length - 1];
    }

    function _drawFlaw() internal returns (Flaw) {
        return _oneIn(10) ? Flaw(1 + _draw(uint256(type(Flaw).max))) : Flaw.None;
    }

    /// @dev Most reports are honest. The others are near a limit or have a forged field.
    function _drawReport() internal returns (Report memory report) {
        report.round = uint64(block.timestamp - _draw(4));
        if (_oneIn(3)) report.round = uint64(_drawEpoch().start + _draw(3) - 1);
        if (_oneIn(6)) report.round += uint64(_draw(60));
        if (_oneIn(3)) report.round -= report.round % GRID;
        if (_oneIn(20)) report.round = uint64(block.timestamp + 3600 + _draw(2));
        uint256 next = _findEpoch(block.timestamp) + 1;
        if (next < followed && _oneIn(8)) report.round = epochs[next].start;
        uint256 index = (_oneIn(3) ? followed : epochs.length) - 1;
        while (index > 0 && epochs[index].start > report.round) --index;
        report.epoch = epochs[index];
        if (index > 0 && report.round == report.epoch.start && _oneIn(2)) {
            // The outgoing set signs its successor's first round, under either epoch's ID.
            report.epoch = epochs[index - 1];
            if (_oneIn(2)) report.epoch.id = epochs[index].id;
        }
        if (_oneIn(10)) report.epoch = _drawEpoch();
        if (_oneIn(10)) report.epoch.id = _oneIn(2) ? bytes32("unknown") : _drawEpoch().id;
        if (_oneIn(10)) report.epoch.start = [0, report.round, type(uint64).max][_draw(3)];
        if (_oneIn(12)) report.epoch.set = _draw(SETS + 1);
        report.bands = [_drawBand(), _drawBand()];
        report.flaw = _drawFlaw();
    }

    function _drawBand() private returns (Band memory band) {
        // One pair is frequent, so that reports from both sides of a handover compete for it.
        band.pair = _oneIn(3) ? 0 : _draw(PAIRS);
        band.price = 1e18 + _draw(1e22);
        uint256 unit = 1e18 / 10 ** decimals[band.pair];
        if (_oneIn(4)) {
            // The third limit is the lowest price that loses more than 0.1% when rounded to 500 units.
            uint256[6] memory limits = [1, unit, 500_000 * unit / 999 + 1, 2 ** 63 * unit, 2 ** 96, 2 ** 255];
            band.price = _oneIn(4) ? _draw(1000 * unit) : limits[_draw(6)] - _draw(2);
        }
        band.low = band.price - _draw(band.price / 50 + 1);
        band.high = band.price + _draw(band.price / 50 + 1);
        if (_oneIn(20)) (band.low, band.high) = (band.price, band.price + [0, 1, 2 ** 64][_draw(3)] * unit);
        if (_oneIn(40)) band.low = 0;
        if (_oneIn(8)) (band.low, band.high) = (band.high, band.low);
        band.hasForeignEdge = _oneIn(25);
    }

    function _expand(Terms memory terms) internal view returns (Epoch memory epoch) {
        epoch = Epoch(terms.id, terms.start, thresholds[terms.set], new address[](3));
        for (uint256 i = 0; i < 3; ++i) epoch.signers[i] = addresses[firstKeys[terms.set] + i];
    }

    function _encodeHandover(Terms memory from, Terms memory to, Flaw flaw) internal returns (bytes memory) {
        Epoch memory next = _expand(to);
        bytes32 message = keccak256(abi.encode(
            keccak256("Handover(bytes32 epoch,bytes32 next,uint64 start,address[] signers,uint256 minimumSigners)"),
            from.id, next.id, next.start, keccak256(abi.encodePacked(next.signers)), next.minimumSigners
        ));
        if (flaw == Flaw.Altered) ++next.start;
        return abi.encodeCall(PriceNetwork.follow, (_expand(from), next, _sign(from.set, message, flaw)));
    }

    function _encodeReport(Report memory report, bool hasEdges) internal returns (bytes memory) {
        uint256 size = hasEdges ? 3 : 1;
        Price[] memory prices = new Price[](2 * size);
        for (uint256 i = 0; i < 2; ++i) {
            Band memory band = report.bands[i];
            prices[size * i] = Price(_name(band.pair, ""), band.price, new bytes32[](3));
            if (!hasEdges) continue;
            uint256[2] memory owners = [band.pair, band.pair];
            if (band.hasForeignEdge) owners[_draw(2)] = (band.pair + 1) % PAIRS;
            prices[size * i + 1] = Price(_name(owners[0], "LOW"), band.low, new bytes32[](3));
            prices[size * i + 2] = Price(_name(owners[1], "HIGH"), band.high, new bytes32[](3));
        }
        bytes32 message = keccak256(abi.encode(
            keccak256("Report(bytes32 epoch,uint64 round,bytes32 prices)"),
            report.epoch.id, report.round, _prove(prices)
        ));
        if (report.flaw == Flaw.Altered) ++prices[_draw(prices.length)].price;
        Signed memory signed = _sign(report.epoch.set, message, report.flaw);
        return abi.encodeCall(PriceNetwork.update, (_expand(report.epoch), report.round, prices, signed));
    }

    /// @dev Fills in the proofs for a Merkle tree of eight leaves, and returns its root.
    function _prove(Price[] memory prices) private pure returns (bytes32) {
        bytes32[16] memory tree;
        for (uint256 i = 0; i < prices.length; ++i) {
            tree[8 + i] = keccak256(abi.encode(keccak256(abi.encode(prices[i].pair, prices[i].price))));
        }
        for (uint256 i = 7; i > 0; --i) {
            (bytes32 a, bytes32 b) = (tree[2 * i], tree[2 * i + 1]);
            tree[i] = keccak256(a < b ? abi.encode(a, b) : abi.encode(b, a));
        }
        for (uint256 i = 0; i < prices.length; ++i) {
            for (uint256 level = 0; level < 3; ++level) prices[i].proof[level] = tree[((8 + i) >> level) ^ 1];
        }
        return tree[1];
    }

    function _sign(uint256 set, bytes32 message, Flaw flaw) private returns (Signed memory signed) {
        bytes32 domain = keccak256(abi.encode(
            keccak256("EIP712Domain(string name,string version,bytes32 salt)"),
            keccak256("gossip-price"), keccak256("1"), flaw == Flaw.OtherNetwork ? bytes32(0) : NETWORK_ID
        ));
        bytes32 digest = keccak256(abi.encodePacked(hex"1901", domain, message));
        uint256 count = flaw == Flaw.RepeatedSignature ? 3 : thresholds[set];
        if (flaw == Flaw.TooFewSigners && count != 0) --count;
        uint256 first = _draw(4 - count);
        signed = Signed((2 ** count - 1) << first, new bytes32[2][](count));
        for (uint256 i = 0; i < count; ++i) {
            uint256 key = firstKeys[set] + first + (flaw == Flaw.RepeatedSignature ? 0 : i);
            if (flaw == Flaw.NonMember && i == count - 1) key = 99;
            (signed.signatures[i][0], signed.signatures[i][1]) = vm.signCompact(key, digest);
        }
    }
}
