// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.39;

import {Answer} from "./Answer.sol";
import {Epoch, PriceNetwork} from "./PriceNetwork.sol";

/// @title A PriceNetwork that keeps every stored price
/// @notice For consumers that read more than the two latest rounds. Each price costs a new storage
/// slot.
contract PriceNetworkWithHistory is PriceNetwork {
    /// @dev The first `length` answers are valid and ascend by round. An array would have to be
    /// cleared when it shrinks, at a cost that outgoing keys could choose.
    struct History {
        uint256 length;
        mapping(uint256 index => Answer) answers;
    }

    mapping(bytes32 pair => History) private _histories;

    constructor(bytes32 networkId, Epoch memory first) PriceNetwork(networkId, first) {}

    /// @notice Returns a pair's newest answer whose round is at most `round`, or zero if there is
    /// none.
    function findAnswer(bytes32 pair, uint256 round) external view override returns (Answer) {
        History storage history = _histories[pair];
        uint256 count = _countUntil(history, round);
        return count == 0 ? Answer.wrap(0) : history.answers[count - 1];
    }

    function _store(bytes32 pair, Answer answer) internal override returns (bool) {
        bool isInOrder = latestAnswer(pair).round() < answer.round();
        if (!super._store(pair, answer)) return false;
        History storage history = _histories[pair];
        uint256 index = isInOrder ? history.length : _countUntil(history, answer.round() - 1);
        history.answers[index] = answer;
        history.length = index + 1;
        return true;
    }

    /// @dev Counts the answers whose round is at most `round`, by binary search.
    function _countUntil(History storage history, uint256 round) private view returns (uint256 low) {
        uint256 high = history.length;
        while (low < high) {
            uint256 middle = (low + high) / 2;
            if (history.answers[middle].round() <= round) low = middle + 1;
            else high = middle;
        }
    }
}
