// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.39;

import {Handler} from "./Handler.sol";
import {vm} from "./Vm.sol";

contract Invariants {
    Handler handler;

    function setUp() external {
        vm.warp(1_800_000_000);
        handler = new Handler();
    }

    /// @dev Forge fuzzes the functions of these contracts.
    function targetContracts() external view returns (address[] memory targets) {
        targets = new address[](1);
        targets[0] = address(handler);
    }

    function invariant_contractsAgreeWithModel() external view {
        handler.checkState();
    }
}
