// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.24;

import {AggregatorV2V3Interface} from "@chainlink/contracts/src/v0.8/shared/interfaces/AggregatorV2V3Interface.sol";
import {IPyth} from "@pythnetwork/pyth-sdk-solidity/IPyth.sol";

/// Reads a feed in the ways of protocols that publish no package with their oracle contracts.
contract Reader {
    AggregatorV2V3Interface private immutable _feed;

    constructor(AggregatorV2V3Interface feed) {
        _feed = feed;
    }

    /// Liquity v1 needs a valid answer for both the latest round ID and the ID before it.
    function readTwoRounds() external view returns (int256 latest, int256 previous) {
        (uint80 id,,,,) = _feed.latestRoundData();
        return (_readRound(id), _readRound(id - 1));
    }

    /// Euler subtracts the update time from the block time, with checked arithmetic.
    function readAge() external view returns (uint256) {
        (,,, uint256 updatedAt,) = _feed.latestRoundData();
        return block.timestamp - updatedAt;
    }

    function _readRound(uint80 requested) private view returns (int256) {
        (uint80 id, int256 answer,, uint256 updatedAt, uint80 answeredIn) = _feed.getRoundData(requested);
        require(id > 0 && answeredIn >= id && answer > 0 && updatedAt > 0 && updatedAt <= block.timestamp);
        return answer;
    }
}

/// Forwards ether to Pyth's interface, and needs more than the gas stipend to receive any.
contract Forwarder {
    IPyth private immutable _pyth;
    uint256 private _received;

    constructor(IPyth pyth) {
        _pyth = pyth;
    }

    receive() external payable {
        _received += msg.value;
    }

    function update(bytes[] calldata data) external payable {
        _pyth.updatePriceFeeds{value: msg.value}(data);
    }
}
