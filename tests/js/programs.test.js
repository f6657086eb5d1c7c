// Tests the verifier as an installed npm package, and the viem example.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Undecided, Unproven, findNewestTrusted, verifyCurrentPrice, verifyPrice } from "gossip-price-verify";

const { price, short, late, trust, epochs, reserialised } = JSON.parse(readFileSync(new URL("sample.json", import.meta.url), "utf8"));

test("verifies a price against a trusted epoch", () => {
  const { signers, isRelative } = verifyPrice(price, [trust]);
  assert.equal(signers.length, 3);
  assert.equal(isRelative, false);
});

test("verifies a protocol 2 price with one-character symbols", () => {
  assert.equal(verifyPrice(short, [short.report.epoch]).signers.length, 3);
});

test("reports the reason for a failed verification", () => {
  const isWrong = (error) => error instanceof Unproven && error.reason === "wrong_root";
  assert.throws(() => verifyPrice({ ...price, price: "1" }, [trust]), isWrong);
  assert.throws(() => verifyPrice(price, [`0x${"7".repeat(64)}`]), { reason: "epoch_untrusted" });
});

test("rejects a maximum age that it would otherwise ignore", () => {
  for (const options of [90, { max_age: 90 }])
    assert.throws(() => verifyCurrentPrice(price, trust, epochs, options), /TypeError: options/);
});

test("names the epoch list if it is missing or still wrapped", () => {
  for (const given of [undefined, { epochs }]) {
    assert.throws(() => verifyCurrentPrice(price, trust, given), /TypeError: epochs/);
    assert.throws(() => findNewestTrusted(trust, given), /TypeError: epochs/);
  }
});

test("rejects a price signed by an expired epoch", () => {
  const newest = epochs.at(-1).hash;
  assert.equal(verifyPrice(price, [newest], epochs).isRelative, false);
  for (const hash of [trust, newest])
    assert.throws(() => verifyPrice(late, [hash], epochs), { reason: "epoch_left" });
});

test("rejects malformed input", () => {
  for (const wrong of [null, {}, { ...price, signatures: [null] }, { ...price, document: [] }])
    assert.throws(() => verifyPrice(wrong, [trust], epochs), Unproven);
});

for (const [name, [given, expected]] of Object.entries(reserialised.cases)) {
  test(`${name}: ${expected}`, () => {
    let verdict = "proven";
    try {
      verifyPrice(given, [reserialised.trust]);
    } catch (error) {
      verdict = `${error instanceof Undecided ? "undecided" : "false"} ${error.reason}`;
    }
    assert.equal(verdict, expected);
  });
}

test("re-serialised epochs lead to the same trust", () => {
  const text = JSON.stringify(epochs).replace(/0x\w{40,}/g, (hex) => hex.toUpperCase());
  const respelled = JSON.parse(text, (_, value) => (typeof value === "number" ? `${value}` : value));
  assert.throws(() => verifyPrice(late, [trust.toUpperCase()], respelled), { reason: "epoch_left" });
});

test("viem recovers the same signers", () => {
  const example = new URL("verify-with-viem.mjs", import.meta.url);
  const output = execFileSync(process.execPath, [example.pathname], { input: JSON.stringify(price) });
  const signers = price.signatures.map(({ signer }) => `${signer} signed`);
  assert.deepEqual(output.toString().trim().split("\n"), signers);
});
