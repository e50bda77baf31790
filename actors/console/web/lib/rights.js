// A page offers only what the caller may do. The node checks each request all the same.

import { poll } from "./poll.js";
import { session } from "./session.js";

const REFRESH_MS = 30_000;

/**
 * Tells whether the caller may do an action of docs/api/access.md. The answer is false until the
 * node has told the rights.
 * @param {string} action
 * @param {string} [name] The name is that of a topic or group.
 * @returns {boolean}
 */
export function may(action, name) {
  if (!session.data?.authentication) return true;
  return poll("rights", { name }, REFRESH_MS).data?.allowed.includes(action) ?? false;
}
