// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.39;

/// @notice The Foundry cheatcodes that these tests use.
interface Vm {
    function addr(uint256 key) external pure returns (address);
    function deal(address account, uint256 balance) external;
    function parseJsonBytes(string calldata json, string calldata path) external pure returns (bytes memory);
    function prank(address sender, address origin) external;
    function readFile(string calldata path) external view returns (string memory);
    function signCompact(uint256 key, bytes32 digest) external pure returns (bytes32 r, bytes32 vs);
    function warp(uint256 time) external;
    function writeLine(string calldata path, string calldata line) external;
}

Vm constant vm = Vm(address(uint160(uint256(keccak256("hevm cheat code")))));

/// @notice Records that a run reached a case. scripts/check_contracts.py fails if a case is rare.
function reach(string memory name, bool isReached) {
    if (isReached) vm.writeLine("cases.txt", name);
}
