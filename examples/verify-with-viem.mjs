// Recover the signers of a price's report using only viem:
//
//     node examples/verify-with-viem.mjs < price.json
//
// This does not verify the price. It does not check that the price belongs to the report, that the
// signers are a quorum of the active epoch, or that the round is recent. The client in verifier/ does.
import { readFileSync } from "node:fs";
import { recoverTypedDataAddress } from "viem";

const price = JSON.parse(readFileSync(0, "utf8"));
for (const { signer, signature } of price.signatures) {
  const found = await recoverTypedDataAddress({
    domain: { name: "gossip-price", version: "1", salt: price.networkId },
    types: {
      Report: [
        { name: "epoch", type: "bytes32" },
        { name: "round", type: "uint64" },
        { name: "prices", type: "bytes32" },
      ],
    },
    primaryType: "Report",
    message: { ...price.report, round: BigInt(price.report.round) },
    signature,
  });
  console.log(found, found === signer ? "signed" : `does not match the claimed signer ${signer}`);
}
