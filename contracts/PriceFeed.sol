// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.39;

import {Answer, makeAnswer} from "./Answer.sol";
import {PriceNetwork} from "./PriceNetwork.sol";

/// @notice The getters of Chainlink's older price feed interface.
interface AggregatorInterface {
    function latestAnswer() external view returns (int256);
    function latestTimestamp() external view returns (uint256);
    function latestRound() external view returns (uint256);
    function getAnswer(uint256 roundId) external view returns (int256);
    function getTimestamp(uint256 roundId) external view returns (uint256);
}

/// @notice Chainlink's price feed interface.
interface AggregatorV3Interface {
    function decimals() external view returns (uint8);
    function description() external view returns (string memory);
    function version() external view returns (uint256);
    function getRoundData(uint80 roundId)
        external
        view
        returns (uint80, int256 answer, uint256 startedAt, uint256 updatedAt, uint80 answeredInRound);
    function latestRoundData()
        external
        view
        returns (uint80 roundId, int256 answer, uint256 startedAt, uint256 updatedAt, uint80 answeredInRound);
}

interface AggregatorV2V3Interface is AggregatorInterface, AggregatorV3Interface {}

/// @title Chainlink-compatible feed for one pair of a PriceNetwork
/// @notice A round ID is the start of the round, in Unix seconds. An ID between two stored rounds
/// selects the earlier one, so `roundId - 1` gives the previous price. Prices are rounded down to
/// `decimals`, and one that rounds down to zero counts as missing. The caller must check the age.
/// @dev Without a price, the functions of AggregatorV3Interface revert with NoPrice and those of
/// AggregatorInterface return zero, which makes Aave use its fallback oracle.
contract PriceFeed is AggregatorV2V3Interface {
    PriceNetwork public immutable network;
    bytes32 public immutable pair;
    uint8 public immutable decimals;
    uint256 public constant version = 1;

    uint256 private immutable UNIT;
    /// @dev A PriceNetwork of version 1 has only the latest price and its round.
    bool private immutable IS_VERSION_1;

    error NoPrice();

    /// @param network_ The contract that stores the prices.
    /// @param pair_ The pair's name in ASCII, right-padded with zeros.
    /// @param decimals_ Decimals of the answer, at most 18. Chainlink uses 8 for prices in USD and
    /// 18 for prices in ETH.
    constructor(PriceNetwork network_, bytes32 pair_, uint8 decimals_) {
        network = network_;
        pair = pair_;
        decimals = decimals_;
        UNIT = 10 ** (18 - decimals_);
        (bool hasVersion,) = address(network_).staticcall(abi.encodeCall(network_.version, ()));
        IS_VERSION_1 = !hasVersion;
    }

    /// @notice Returns the pair's name, such as "ETH-USD".
    function description() external view returns (string memory) {
        uint256 length = 0;
        while (length < 32 && pair[length] != 0) ++length;
        bytes memory text = new bytes(length);
        for (uint256 i = 0; i < length; ++i) text[i] = pair[i];
        return string(text);
    }

    /// @notice Returns the latest round's ID, price, time (twice) and ID again.
    function latestRoundData() external view returns (uint80, int256, uint256, uint256, uint80) {
        return _describe(_getLatest());
    }

    /// @notice Returns the data of the newest stored round whose ID is at most `roundId`.
    /// @dev Reverts if `roundId` is after the latest round, or if the network no longer has the round.
    function getRoundData(uint80 roundId) external view returns (uint80, int256, uint256, uint256, uint80) {
        return _describe(_find(roundId));
    }

    function latestAnswer() external view returns (int256) {
        return _scale(_getLatest());
    }

    function latestTimestamp() external view returns (uint256) {
        return _getLatest().updatedAt();
    }

    function latestRound() external view returns (uint256) {
        return _getLatest().round();
    }

    function getAnswer(uint256 roundId) external view returns (int256) {
        return _scale(_find(roundId));
    }

    function getTimestamp(uint256 roundId) external view returns (uint256) {
        return _find(roundId).updatedAt();
    }

    function _getLatest() private view returns (Answer) {
        if (!IS_VERSION_1) return network.latestAnswer(pair);
        (uint96 price, uint64 round) = network.latest(pair);
        return makeAnswer(0, round, price);
    }

    function _find(uint256 roundId) private view returns (Answer) {
        Answer last = _getLatest();
        if (roundId == last.round()) return last;
        return roundId > last.round() || IS_VERSION_1 ? Answer.wrap(0) : network.findAnswer(pair, roundId);
    }

    function _scale(Answer answer) private view returns (int256) {
        return int256(answer.price() / UNIT);
    }

    function _describe(Answer answer) private view returns (uint80, int256, uint256, uint256, uint80) {
        int256 scaled = _scale(answer);
        // Never return zero: a consumer might divide by the answer.
        if (scaled == 0) revert NoPrice();
        return (answer.round(), scaled, answer.updatedAt(), answer.updatedAt(), answer.round());
    }
}
