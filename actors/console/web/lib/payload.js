// The functions turn a key, value or header of a record into text, indented JSON or a hex dump.

/**
 * @typedef {{bytes: number, text?: string, base64?: string, truncated?: boolean, hidden?: boolean,
 *   schema?: {id: string, format?: string, error?: string, type?: string, warning?: string,
 *   branches?: Record<string, string>}, json?: string, json_truncated?: boolean}} Payload
 */

const HEX_ROW_BYTES = 8; // Longer rows fit neither beside the list of records nor on a phone.
const DEEPEST_INDENT = 20; // Unbounded indents would make deeply nested JSON quadratic in size.
const PREVIEW_LENGTH = 200;

/** @param {Payload} payload */
function bytesOf({ text, base64 = "" }) {
  if (text !== undefined) return new TextEncoder().encode(text);
  return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
}

/** @param {number} value @param {number} digits */
const hex = (value, digits) => value.toString(16).padStart(digits, "0");

/** @param {Uint8Array} bytes */
const hexPairs = (bytes) => Array.from(bytes, (byte) => hex(byte, 2)).join(" ");

/**
 * Escapes the characters that are invisible or reverse the text around them.
 * @param {string} text
 */
export function visible(text) {
  return text.replace(
    /(?![\n\t])[\p{Cc}\p{Bidi_Control}\ufeff]/gu,
    (found) => `\\u${hex(found.charCodeAt(0), 4)}`,
  );
}

/** @param {Payload} payload */
export function asText(payload) {
  return visible(payload.json ?? payload.text ?? new TextDecoder().decode(bytesOf(payload)));
}

/** @param {Payload} payload */
export function asHex(payload) {
  const bytes = bytesOf(payload);
  const rows = [];
  for (let at = 0; at < bytes.length; at += HEX_ROW_BYTES) {
    const row = bytes.subarray(at, at + HEX_ROW_BYTES);
    const letters = String.fromCharCode(...row).replace(/[^ -~]/g, ".");
    rows.push(`${hex(at, 5)}  ${hexPairs(row).padEnd(3 * HEX_ROW_BYTES)} ${letters}`);
  }
  return rows.join("\n");
}

/**
 * Indents JSON, and returns null for anything else. The tokens stay as they are written, because
 * JSON.stringify would round large numbers and drop repeated names.
 * @param {Payload} payload
 */
export function asJson({ json, text: written = "" }) {
  const text = json ?? written;
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  let depth = 0;
  const newline = (/** @type {number} */ step) =>
    `\n${"  ".repeat(Math.min((depth += step), DEEPEST_INDENT))}`;
  return visible(
    text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
      if (token === "{" || token === "[") return token + newline(1);
      if (token === "}" || token === "]") return newline(-1) + token;
      if (token === ",") return token + newline(0);
      return token === ":" ? ": " : token.trim();
    }),
  );
}

/**
 * Returns decoded JSON and text as they are, and other bytes in hex, up to a length.
 * @param {Payload} payload
 */
export function asLine(payload, length = PREVIEW_LENGTH, inHex = false) {
  const text = payload.json ?? payload.text;
  if (inHex || text === undefined) return hexPairs(bytesOf(payload).subarray(0, length));
  return visible(text.slice(0, length));
}
