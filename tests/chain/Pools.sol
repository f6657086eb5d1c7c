// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.24;

import {Token, Trader} from "./Fixtures.sol";

/// A token whose `symbol()` returns any bytes, or reverts if they are empty.
contract PoolToken is Token {
    bytes private _symbolOutput;

    constructor(uint8 decimals_, string memory symbol_) Token(decimals_) {
        _symbolOutput = abi.encode(symbol_);
    }

    function setSymbolOutput(bytes calldata output) external {
        _symbolOutput = output;
    }

    function symbol() public view override returns (string memory) {
        bytes memory output = _symbolOutput;
        require(output.length > 0);
        assembly {
            return(add(output, 32), mload(output))
        }
    }
}

/// Has tokens and reserves, but nothing that tells its curve.
contract BareReserves {
    Token public immutable token0;
    Token public immutable token1;
    uint256 internal _reserve0;
    uint256 internal _reserve1;
    uint256 private _updatedAt;

    constructor(Token token0_, Token token1_) {
        token0 = token0_;
        token1 = token1_;
    }

    function getReserves() external view returns (uint256, uint256, uint256) {
        return (_reserve0, _reserve1, _updatedAt);
    }

    /// Accepts a deposit. No test withdraws one, so there are no shares.
    function mint(address) external {
        _update();
    }

    function _update() internal {
        _reserve0 = token0.balanceOf(address(this));
        _reserve1 = token1.balanceOf(address(this));
        _updatedAt = block.timestamp;
    }
}

/// The getters of a weighted fork of Uniswap v2. Its invariant is not x y, so it has no `kLast()`.
contract WeightedPair is BareReserves {
    uint256 public price0CumulativeLast;
    uint256 public price1CumulativeLast;

    constructor(Token token0_, Token token1_) BareReserves(token0_, token1_) {}
}

/// A pool without fees on one of Solidly's curves: x^3 y + x y^3 = k if stable, or else x y = k.
contract SolidlyPair is BareReserves {
    bool public immutable stable;

    constructor(Token token0_, Token token1_, bool stable_) BareReserves(token0_, token1_) {
        stable = stable_;
    }

    function swap(uint256 out0, uint256 out1, address to, bytes calldata) external {
        uint256 k = _computeK(_reserve0, _reserve1);
        token0.transfer(to, out0);
        token1.transfer(to, out1);
        _update();
        require(_computeK(_reserve0, _reserve1) >= k, "K");
    }

    /// Bisects for the largest output that keeps k, so it needs no formula for the price.
    function getAmountOut(uint256 amountIn, Token tokenIn) external view returns (uint256 low) {
        uint256 k = _computeK(_reserve0, _reserve1);
        uint256 high = tokenIn == token0 ? _reserve1 : _reserve0;
        while (high - low > 1) {
            uint256 out = (low + high) / 2;
            uint256 kAfter = tokenIn == token0
                ? _computeK(_reserve0 + amountIn, _reserve1 - out)
                : _computeK(_reserve0 - out, _reserve1 + amountIn);
            if (kAfter >= k) low = out;
            else high = out;
        }
    }

    function _computeK(uint256 amount0, uint256 amount1) private view returns (uint256) {
        if (!stable) return amount0 * amount1;
        uint256 x = amount0 * 1e18 / 10 ** token0.decimals();
        uint256 y = amount1 * 1e18 / 10 ** token1.decimals();
        return (x * y / 1e18) * ((x * x + y * y) / 1e18);
    }
}

/// Adds liquidity to a pool like Uniswap v2's and trades in it, minting whatever it owes.
contract ReservesTrader {
    function addLiquidity(SolidlyPair pool, uint256 amount0, uint256 amount1) external {
        pool.token0().mint(address(pool), amount0);
        pool.token1().mint(address(pool), amount1);
        pool.mint(address(this));
    }

    function swapTo(SolidlyPair pool, uint256 target0, uint256 target1) external {
        (uint256 reserve0, uint256 reserve1,) = pool.getReserves();
        if (target0 > reserve0) {
            pool.token0().mint(address(pool), target0 - reserve0);
            pool.swap(0, reserve1 - target1, address(this), "");
        } else {
            pool.token1().mint(address(pool), target1 - reserve1);
            pool.swap(reserve0 - target0, 0, address(this), "");
        }
    }
}

/// PancakeSwap's package lacks the deployer, from which a new pool reads its parameters.
contract PancakeDeployer {
    struct Parameters {
        address factory;
        address token0;
        address token1;
        uint24 fee;
        int24 tickSpacing;
    }

    Parameters public parameters;
    address public pool;

    function deploy(bytes memory code, address token0, address token1) external {
        parameters = Parameters(address(this), token0, token1, 3000, 60);
        assembly {
            sstore(pool.slot, create(0, add(code, 32), mload(code)))
        }
        require(pool != address(0));
    }
}

contract PancakeTrader is Trader {
    function pancakeV3MintCallback(uint256 owed0, uint256 owed1, bytes calldata data) external {
        uniswapV3MintCallback(owed0, owed1, data);
    }

    function pancakeV3SwapCallback(int256 owed0, int256 owed1, bytes calldata data) external {
        uniswapV3SwapCallback(owed0, owed1, data);
    }
}

interface IAlgebraPool {
    function mint(address, address, int24, int24, uint128, bytes calldata) external;
}

contract AlgebraTrader is Trader {
    function addLiquidity(address pool, uint128 amount) external override {
        IAlgebraPool(pool).mint(address(this), address(this), -887220, 887220, amount, "");
    }

    function algebraMintCallback(uint256 owed0, uint256 owed1, bytes calldata data) external {
        uniswapV3MintCallback(owed0, owed1, data);
    }

    function algebraSwapCallback(int256 owed0, int256 owed1, bytes calldata data) external {
        uniswapV3SwapCallback(owed0, owed1, data);
    }
}

struct Key {
    address token0;
    address token1;
    uint24 fee;
    int24 tickSpacing;
    address hooks;
}

interface IManager {
    struct Position {
        int24 lower;
        int24 upper;
        int256 liquidity;
        bytes32 salt;
    }

    struct Swap {
        bool isDown;
        int256 amount;
        uint160 sqrtPrice;
    }

    function unlock(bytes calldata) external;
    function modifyLiquidity(Key calldata, Position calldata, bytes calldata) external;
    function swap(Key calldata, Swap calldata, bytes calldata) external;
    function sync(address) external;
    function settle() external payable;
    function take(address, address, uint256) external;
}

/// A `Trader` for one Uniswap v4 pool. It pays the native coin from its own balance.
contract V4Trader {
    Key private _key;

    constructor(Key memory key) {
        _key = key;
    }

    receive() external payable {}

    function addLiquidity(IManager manager, uint128 amount) external {
        IManager.Position memory position = IManager.Position(-887220, 887220, int128(amount), 0);
        manager.unlock(abi.encodeCall(manager.modifyLiquidity, (_key, position, "")));
    }

    function movePrice(IManager manager, bool isDown, uint160 sqrtPrice) external {
        IManager.Swap memory swap = IManager.Swap(isDown, -type(int128).max, sqrtPrice);
        manager.unlock(abi.encodeCall(manager.swap, (_key, swap, "")));
    }

    function unlockCallback(bytes calldata action) external returns (bytes memory) {
        (bool success, bytes memory output) = msg.sender.call(action);
        require(success);
        int256 changes = abi.decode(output, (int256));
        _settle(IManager(msg.sender), _key.token0, int128(changes >> 128));
        _settle(IManager(msg.sender), _key.token1, int128(changes));
        return "";
    }

    function _settle(IManager manager, address token, int256 change) private {
        if (change >= 0) return manager.take(token, address(this), uint256(change));
        manager.sync(token);
        if (token == address(0)) return manager.settle{value: uint256(-change)}();
        Token(token).mint(address(manager), uint256(-change));
        manager.settle();
    }
}
