// The errors that verify.js throws. docs/protocol.md lists their reasons.

/** Verification failed. `reason` is the same code that `gossip-price verify` reports. */
export class Unproven extends Error {
  constructor(reason, detail) {
    super(detail);
    this.reason = reason;
  }
}

/** The price could not be checked and may be valid. The message gives the cause and the fix. */
export class Undecided extends Unproven {}
