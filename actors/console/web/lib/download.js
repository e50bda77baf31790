// A link cannot send an issuer's token, so after a sign-on the page fetches the file itself.

/** @import {Props} from "./dom.js" */
import { request } from "./api.js";
import { h, redraw } from "./dom.js";
import { isSignedOn } from "./sign_on.js";
import { remember } from "./state.js";

const TIMEOUT_MS = 300_000;
const KEEP_MS = 60_000; // The browser reads the file after the click has returned.

/**
 * Returns the reason if the download fails.
 * @param {string} url
 */
async function save(url) {
  const response = await request(url, {}, TIMEOUT_MS);
  if (!response.ok) {
    const body = await response.json().catch(() => null);
    return body?.reason ?? `The answer has the status ${response.status}.`;
  }
  const link = document.createElement("a");
  const disposition = response.headers.get("Content-Disposition") ?? "";
  link.download = /filename="([^"]*)"/.exec(disposition)?.[1] ?? "download";
  link.href = URL.createObjectURL(await response.blob());
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), KEEP_MS);
  return "";
}

/** @param {string} label @param {string} url @param {Props} props */
export function downloadLink(label, url, props = {}) {
  const state = remember(`download ${url}`, () => ({ failure: "" }));
  /** @param {Event} event */
  const onclick = async (event) => {
    if (!isSignedOn()) return;
    event.preventDefault();
    state.failure = await save(url).catch(() => "This node does not answer.");
    redraw();
  };
  return [
    h("a", { ...props, href: url, download: true, onclick }, label),
    state.failure && h("span", { role: "alert" }, state.failure),
  ];
}
