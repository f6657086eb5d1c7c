// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.39;

/// @notice A stored price, packed into one storage word. Zero means that there is no price.
/// @dev From the highest bit: the start of the signing epoch (48 bits), the round (48), the update
/// time (48), 16 unused bits and the price (96). Times are Unix seconds.
type Answer is uint256;

using {price, round, updatedAt, supersedes} for Answer global;

/// @dev The caller ensures that `epochStart <= round_` and that `round_` fits in 48 bits.
function makeAnswer(uint256 epochStart, uint256 round_, uint96 price_) view returns (Answer) {
    // Consumers subtract the update time from the block time, so it must not be later.
    uint256 time = round_ < block.timestamp ? round_ : block.timestamp;
    return Answer.wrap(epochStart << 208 | round_ << 160 | time << 112 | price_);
}

/// @notice Returns the price in units of 10^-18.
function price(Answer answer) pure returns (uint96) {
    return uint96(Answer.unwrap(answer));
}

/// @notice Returns the start of the round.
function round(Answer answer) pure returns (uint48) {
    return uint48(Answer.unwrap(answer) >> 160);
}

/// @notice Returns the start of the round, or the time of the storing block if that is earlier.
function updatedAt(Answer answer) pure returns (uint48) {
    return uint48(Answer.unwrap(answer) >> 112);
}

/// @notice Returns whether `answer` is from a later epoch, or from a later round of the same epoch.
/// @dev The epoch comes first so that outgoing keys cannot lock a pair by signing a future round.
function supersedes(Answer answer, Answer other) pure returns (bool) {
    return Answer.unwrap(answer) >> 160 > Answer.unwrap(other) >> 160;
}
