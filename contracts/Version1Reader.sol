// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.39;

import {Answer, makeAnswer} from "./Answer.sol";
import {PriceNetwork} from "./PriceNetwork.sol";

/// @title `PriceNetwork.getState` for contracts of version 1, which lack it
/// @notice This contract is never deployed. An `eth_call` without a recipient runs the constructor,
/// which returns the state in place of the code. The epoch start of every answer is zero.
contract Version1Reader {
    constructor(PriceNetwork network, bytes32[] memory terms, bytes32[] memory pairs) {
        uint256[] memory ends = new uint256[](terms.length);
        for (uint256 i = 0; i < terms.length; ++i) ends[i] = network.left(terms[i]);
        Answer[] memory answers = new Answer[](pairs.length);
        for (uint256 i = 0; i < pairs.length; ++i) {
            (uint96 price, uint64 round) = network.latest(pairs[i]);
            answers[i] = makeAnswer(0, round, price);
        }
        bytes memory state = abi.encode(block.timestamp, network.newest(), ends, answers);
        assembly {
            return(add(state, 32), mload(state))
        }
    }
}
