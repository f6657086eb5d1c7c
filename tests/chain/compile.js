// Prints the ABI and bytecode of the fixtures and of Uniswap's published contracts, by name.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);
const read = (path) => readFileSync(require.resolve(path), "utf8");
const input = {
  language: "Solidity",
  sources: { "Fixtures.sol": { content: read("./Fixtures.sol") } },
  settings: { outputSelection: { "Fixtures.sol": { "*": ["abi", "evm.bytecode.object"] } } },
};
const find = (path) => ({ contents: read(path) });
const output = JSON.parse(require("solc").compile(JSON.stringify(input), { import: find }));
for (const error of output.errors ?? []) console.error(error.formattedMessage);

const compiled = {};
for (const [name, { abi, evm }] of Object.entries(output.contracts["Fixtures.sol"]))
  compiled[name] = { abi, bytecode: evm.bytecode.object };
for (const name of ["UniswapV3Factory", "UniswapV3Pool"]) {
  const { abi, bytecode } = require(`@uniswap/v3-core/artifacts/contracts/${name}.sol/${name}.json`);
  compiled[name] = { abi, bytecode };
}
console.log(JSON.stringify(compiled));
