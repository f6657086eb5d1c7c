// Compiles the contracts into node/gossip_price/evm/contracts.json, and writes the compiler's whole
// input beside it for block explorers. Run it with `make contracts`.
import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);
const solc = require("solc");
const NAMES = ["PriceNetwork", "PriceNetworkWithHistory", "PriceFeed", "PullFeed", "Version1Reader"];
const TARGET = new URL("../node/gossip_price/evm/", import.meta.url);

const read = (name) => readFileSync(new URL(name, import.meta.url), "utf8");
const write = (name, value) => writeFileSync(new URL(name, TARGET), `${JSON.stringify(value, null, 1)}\n`);
const input = {
  language: "Solidity",
  sources: Object.fromEntries(NAMES.map((name) => [`${name}.sol`, { content: read(`${name}.sol`) }])),
  settings: {
    // Later versions use PUSH0, which some chains lack.
    evmVersion: "paris",
    optimizer: { enabled: true, runs: 1000000 },
    outputSelection: { "*": { "*": ["abi", "evm.bytecode.object", "metadata"] } },
  },
};
const find = (path) => {
  const content = path.startsWith("@") ? readFileSync(require.resolve(path), "utf8") : read(path);
  input.sources[path] = { content };
  return { contents: content };
};
const output = JSON.parse(solc.compile(JSON.stringify(input), { import: find }));
// PullFeed's EMA getter reverts, which makes its caller in Pyth's SDK unreachable (warning 5740).
const isExpected = (error) => error.errorCode === "5740" && error.sourceLocation.file.startsWith("@pythnetwork/");
const errors = (output.errors ?? []).filter((error) => !isExpected(error));
for (const error of errors) console.error(error.formattedMessage);
if (errors.length) process.exit(1);

const compiled = Object.fromEntries(
  NAMES.map((name) => {
    const { abi, evm, metadata } = output.contracts[`${name}.sol`][name];
    // The source hashes let tests detect outdated output without Node.js.
    const sources = Object.entries(JSON.parse(metadata).sources).map(([path, { keccak256 }]) => [path, keccak256]);
    return [name, { abi, bytecode: `0x${evm.bytecode.object}`, sources: Object.fromEntries(sources) }];
  }),
);
write("contracts.json", compiled);
write("solc-input.json", input);
