// SPDX-License-Identifier: Apache-2.0
// All requests go to the node that served the page. Paths are relative, so a proxy may put a prefix before them.

const REQUEST_TIMEOUT_MS = 15000;
const REFRESH_MS = 2000;

async function request(path, {
  body, method = body ? "POST" : "GET", token = login.token, signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS),
} = {}) {
  // Behind a proxy that replaces Host, X-Requested-With shows the node that the request comes from its own page.
  const headers = { "Content-Type": "application/json", "X-Requested-With": "syncline" };
  if (token) headers.Authorization = `Bearer ${token}`;
  const options = { method, headers, body: JSON.stringify(body), signal };
  const response = await fetch(path, options).catch(() => {
    throw new Error(`This node does not answer${method === "GET" ? "" : ", so the outcome is unknown"}.`);
  });
  if (response.ok) return response;
  if (response.status === 401 && token && token === login.token) logOut("The token has expired or was revoked.");
  const problem = await response.json().catch(() => ({}));
  const { status } = response;
  throw Object.assign(new Error(sentence(problem.detail ?? `the answer has the status ${status}`)), { status });
}

/** A value may be the `{ base64 }` of bytes that are no text, which URLSearchParams would spoil. */
const queryValue = value =>
  (value.base64 ? atob(value.base64).replace(/./gs, byte => `%${hex(byte)}`) : encodeURIComponent(value));
const queryString = query => Object.entries(query).map(([name, value]) => `${name}=${queryValue(value)}`).join("&");
const get = async (path, query = {}) => (await request(`${path}?${queryString(query)}`)).json();
/** Names stand in the query, because browsers and proxies rewrite dots and slashes in a path. */
const post = async (path, names, body = {}) =>
  (await request(`${path}?${new URLSearchParams(names)}`, { body })).json();

/** A source polls one thing, with one request at a time, and keeps the last good answer when a request fails. */
class Source {
  /** This counts the page's actions, each of which makes all answers out of date. */
  static changes = 0;

  constructor(load, interval = REFRESH_MS) {
    Object.assign(this, { load, interval, due: 0 });
  }

  async poll(argument = "") {
    const started = performance.now();
    const isWanted = argument !== this.argument || this.changes !== Source.changes;
    if (this.isLoading || !(isWanted || (started >= this.due && !page.isPaused))) return;
    Object.assign(this, { isLoading: true, changes: Source.changes });
    try {
      Object.assign(this, { data: await this.load(argument), error: null, time: Date.now() });
    } catch (error) {
      this.error = error.message;
      if (argument !== this.argument) this.data = null;
    }
    // A node that answers slowly is asked less often.
    const ended = performance.now();
    Object.assign(this, { isLoading: false, argument, due: ended + Math.max(this.interval, ended - started) });
    render();
  }

  get problem() {
    return this.error && this.error + (this.data ? ` What is shown dates from ${clock(this.time)}.` : "");
  }

  show(view) {
    return this.data ? view(this.data) : hint(this.error ? "There is nothing to show." : "The data is loading…");
  }

  /** Shows nothing of an answer to another argument. */
  showFor(argument, view) {
    return argument === this.argument ? this.show(view) : hint("The data is loading…");
  }
}
