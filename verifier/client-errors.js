// The errors of the client. docs/consumers/clients.md lists their reasons.

import { Unproven } from "./verify-errors.js";

/** The client has no verified current price. `causes` maps node names to their failures. */
export class ClientError extends Unproven {
  name = "ClientError";

  constructor(reason, detail, causes = {}) {
    const lines = Object.entries(causes).map(([node, cause]) => `\n  ${node}: ${cause}`);
    super(reason, `${reason}: ${detail}${lines.join("")}`);
    this.causes = causes;
  }
}

/**
 * A node gave no usable response. `status` is the HTTP status, if that was the cause, and
 * `retryAfterS` its Retry-After delay.
 */
export class NodeError extends Unproven {
  constructor(detail, status, retryAfterS = 0) {
    super("unavailable", detail);
    this.status = status;
    this.retryAfterS = retryAfterS;
  }
}

/** The response was not complete in time. */
export class NodeTimeoutError extends NodeError {}

/** Return an error for a Map from nodes to failures. A refused price determines its reason. */
export function summarize(detail, failures) {
  const refusal = [...failures.values()].find((one) => !(one instanceof NodeError));
  const causes = [...failures].map(([node, error]) => [node.name, node.describe(error)]);
  return new ClientError(
    refusal?.reason ?? "unavailable",
    detail,
    Object.fromEntries(causes.sort()),
  );
}

/** Return a caught failure of a node or a price. Anything else is a bug, and is thrown again. */
export function asFailure(error) {
  if (error instanceof Unproven) return error;
  throw error;
}
