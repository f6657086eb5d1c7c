// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.24;

import {ERC20, IERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC4626} from "@openzeppelin/contracts/token/ERC20/extensions/ERC4626.sol";

/// A token that anyone can mint.
contract Token is ERC20 {
    uint8 private immutable _decimals;

    constructor(uint8 decimals_) ERC20("Token", "T") {
        _decimals = decimals_;
    }

    function decimals() public view override returns (uint8) {
        return _decimals;
    }

    function mint(address to, uint256 amount) external {
        _mint(to, amount);
    }
}

contract Vault is ERC4626 {
    constructor(IERC20 asset_) ERC20("Vault", "V") ERC4626(asset_) {}
}

interface IPool {
    function token0() external view returns (Token);
    function token1() external view returns (Token);
    function mint(address, int24, int24, uint128, bytes calldata) external;
    function swap(address, bool, int256, uint160, bytes calldata) external;
}

/// Adds liquidity to a pool and trades in it, minting whatever it owes.
contract Trader {
    function addLiquidity(address pool, uint128 amount) external virtual {
        IPool(pool).mint(address(this), -887220, 887220, amount, "");
    }

    function movePrice(IPool pool, bool isDown, uint160 sqrtPrice) external {
        pool.swap(address(this), isDown, type(int128).max, sqrtPrice, "");
    }

    function uniswapV3MintCallback(uint256 owed0, uint256 owed1, bytes calldata) public {
        IPool(msg.sender).token0().mint(msg.sender, owed0);
        IPool(msg.sender).token1().mint(msg.sender, owed1);
    }

    function uniswapV3SwapCallback(int256 owed0, int256 owed1, bytes calldata data) public {
        uniswapV3MintCallback(owed0 > 0 ? uint256(owed0) : 0, owed1 > 0 ? uint256(owed1) : 0, data);
    }
}

/// Returns its argument as a rate, under various conditions.
contract Rates {
    function echo(uint256 rate) external pure returns (uint256) {
        return rate;
    }

    function onlyDirectly(uint256 rate) external view returns (uint256) {
        require(msg.sender == tx.origin);
        return rate;
    }

    function burnGas(uint256) public pure returns (uint256) {
        assembly {
            invalid()
        }
    }

    function burnGasInBatch(uint256 rate) external view returns (uint256) {
        return msg.sender == tx.origin ? rate : burnGas(rate);
    }
}

/// Has Multicall3's interface, but answers every call with a rate of 4.
contract FalseMulticall {
    struct Call {
        address target;
        bool allowFailure;
        bytes data;
    }

    struct Result {
        bool success;
        bytes data;
    }

    function aggregate3(Call[] calldata calls) external pure returns (Result[] memory results) {
        results = new Result[](calls.length);
        for (uint256 i; i < calls.length; i++) results[i] = Result(true, abi.encode(4e18));
    }
}
