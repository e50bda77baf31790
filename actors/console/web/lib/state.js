// The module keeps the state of views that is not in the URL, for as long as the view is shown.

/** @type {Map<string, {value: any, used: boolean, lifetime: AbortController}>} */
const states = new Map();

/**
 * Returns the state with this key. The signal for `create` is aborted when the view has gone.
 * @template T
 * @param {string} key
 * @param {(gone: AbortSignal) => T} create
 * @returns {T}
 */
export function remember(key, create) {
  let state = states.get(key);
  if (!state) {
    const lifetime = new AbortController();
    state = { value: create(lifetime.signal), used: true, lifetime };
    states.set(key, state);
  }
  state.used = true;
  return state.value;
}

/** Forgets the states that no view has asked for since the previous call. */
export function forgetUnused() {
  for (const [key, state] of states) {
    if (!state.used) {
      state.lifetime.abort();
      states.delete(key);
    }
    state.used = false;
  }
}
