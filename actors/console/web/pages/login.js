// The login replaces any page until it succeeds. The URL stays, so the user returns to that page.

import { h, redraw } from "../lib/dom.js";
import { button, field, notice, withValues } from "../lib/parts.js";
import { logIn, session } from "../lib/session.js";
import { beginSignOn, signOn } from "../lib/sign_on.js";
import { remember } from "../lib/state.js";

export function loginPage() {
  const state = remember("login", () => ({ failure: "", busy: false }));
  const onsubmit = withValues(async ({ user, secret }) => {
    if (state.busy) return;
    state.busy = true;
    state.failure = await logIn(user.trim(), secret);
    state.busy = false;
    redraw();
  });
  const refusal = session.data?.login_refusal;
  const issuers = session.data?.issuers ?? [];
  return h(
    "form.card.stack.login",
    { method: "post", onsubmit },
    h("h1", {}, "Log in"),
    session.ended && notice("warn", "Your login has ended. Log in again to continue."),
    // The page offers no field where the node would refuse the login, so no secret travels in
    // clear.
    refusal
      ? notice("bad", refusal)
      : [
          h("p.muted", {}, "You have the same permissions here as with any client."),
          issuers.map((issuer) =>
            button(`Log in with ${issuer.title}`, () => beginSignOn(issuer).then(redraw), {
              class: "primary",
            }),
          ),
          signOn.failure && notice("bad", signOn.failure),
          field("User (empty for a token)", "user", { autocomplete: "username", autofocus: true }),
          field("Password or token", "secret", {
            type: "password",
            autocomplete: "current-password",
            required: true,
          }),
          state.failure && notice("bad", state.failure),
          h(issuers.length ? "button" : "button.primary", {}, "Log in"),
        ],
  );
}
