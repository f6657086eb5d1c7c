// Prints the ABI and bytecode of the fixtures, the documented consumer and published contracts, by name.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);
const read = (path) => readFileSync(require.resolve(path), "utf8");
// This interface needs none of its package's dependencies, which include a git repository. npm cannot
// omit them, so the overrides in package.json replace each with the smallest.
const CHAINLINK = "@chainlink/contracts/src/v0.8/shared/interfaces/AggregatorV2V3Interface.sol";
const PYTH = ["IPyth", "PythAggregatorV3", "PythUtils"].map((name) => `@pythnetwork/pyth-sdk-solidity/${name}.sol`);
const sources = {
  "Fixtures.sol": { content: read("./Fixtures.sol") },
  "Pools.sol": { content: read("./Pools.sol") },
  "Consumers.sol": { content: read("./Consumers.sol") },
  "Shop.sol": { content: read("../../docs/consumers/contracts.md").match(/```solidity\n(.*?)```/s)[1] },
  "Till.sol": { content: read("../../docs/pyth.md").match(/```solidity\n(.*?)```/s)[1] },
  ...Object.fromEntries([CHAINLINK, ...PYTH].map((name) => [name, { content: read(name) }])),
};
const selection = Object.keys(sources).map((name) => [name, { "*": ["abi", "evm.bytecode.object"] }]);
const input = { language: "Solidity", sources, settings: { outputSelection: Object.fromEntries(selection) } };
const find = (path) => ({ contents: read(path.startsWith("@") ? path : `../../contracts/${path}`) });
const output = JSON.parse(require("solc").compile(JSON.stringify(input), { import: find }));
for (const error of output.errors ?? []) if (error.severity === "error") console.error(error.formattedMessage);

const compiled = {};
for (const [name, { abi, evm }] of Object.values(output.contracts).flatMap(Object.entries))
  compiled[name] = { abi, bytecode: evm.bytecode.object };
const artifact = (source, name) => `${source}/artifacts/contracts/${name}.sol/${name}.json`;
const PUBLISHED = {
  AaveOracle: "@aave/core-v3/artifacts/contracts/misc/AaveOracle.sol/AaveOracle.json",
  UniswapV2Factory: "@uniswap/v2-core/build/UniswapV2Factory.json",
  UniswapV2Pair: "@uniswap/v2-core/build/UniswapV2Pair.json",
  UniswapV3Factory: artifact("@uniswap/v3-core", "UniswapV3Factory"),
  UniswapV3Pool: artifact("@uniswap/v3-core", "UniswapV3Pool"),
  PoolManager: "@uniswap/v4-core/out/PoolManager.sol/PoolManager.json",
  PancakeV3Pool: artifact("@pancakeswap/v3-core", "PancakeV3Pool"),
};
for (const part of ["Factory", "PoolDeployer", "Pool"]) {
  PUBLISHED[`Algebra${part}`] = artifact("@cryptoalgebra/core", `Algebra${part}`);
  PUBLISHED[`Integral${part}`] = artifact("@cryptoalgebra/integral-core", `Algebra${part}`);
}
for (const [name, path] of Object.entries(PUBLISHED)) {
  const { abi, bytecode } = require(path);
  compiled[name] = { abi, bytecode: bytecode.object ?? bytecode }; // Foundry's artifacts nest the code
}
// viem does not export the bytecode from its package root.
const { multicall3Bytecode } = await import("./node_modules/viem/_esm/constants/contracts.js");
compiled.Multicall3 = { abi: [], bytecode: multicall3Bytecode };
console.log(JSON.stringify(compiled));
