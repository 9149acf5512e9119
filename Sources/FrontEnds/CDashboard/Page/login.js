// SPDX-License-Identifier: Apache-2.0
// The token lives in this tab's session storage. It is never put into a cookie or an address.

const AUTH = document.querySelector("script").dataset.auth;
const login = { token: AUTH === "off" ? null : sessionStorage.token, problem: sessionStorage.problem };
sessionStorage.removeItem("problem");

const caller = new Source(async () => ({ ...(await get("version")), ...(await get("v1/whoami")) }), 5000);
const needsLogin = () => AUTH === "required" && !login.token;

/** Tells whether a grant covers the name and database, or any if none is given. The node checks each request too. */
function may(verb, service, name, db) {
  return (caller.data?.grants ?? []).some(grant => {
    if (grant === "all") return true;
    const [, verbs, granted, database = "0", pattern] = grant.match(/^(\S+) (\w+)(?:\/([\d*]+))?:(.*)$/s);
    if (granted !== service || !verbs.split(",").includes(verb)) return false;
    if (db !== undefined && database !== "*" && Number(database) !== db) return false;
    return name === undefined || (pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern);
  });
}

const lacksGrant = (what, grant) =>
  notice("plain", `Your token may not see ${what}. That needs a grant like ${grant}.`);

async function logIn(values) {
  const token = values.token.trim();
  try {
    if (!/^[ -~]+$/.test(token)) throw new Error("A token consists of printable ASCII characters.");
    await request("v1/whoami", { token });
    sessionStorage.token = token;
    if (location.hash === "#login") replaceAddress("#");
    location.reload();
  } catch (error) {
    login.problem = error.message;
    render();
  }
}

/** Loading the page again drops everything that the token has seen. */
function logOut(problem = "") {
  sessionStorage.removeItem("token");
  sessionStorage.problem = problem;
  if (!problem) replaceAddress("#");
  location.reload();
}

const loginView = {
  title: "Log in",
  sources: () => [],
  render: () => form("card login", logIn,
    field("Token", h("input", { name: "token", type: "password", required: true, autocomplete: "current-password" })),
    hint("Use the admin token, or one from “syncline token create”. Only this tab keeps it."),
    !isSecureContext && notice("warn", "This connection has no TLS, so others on the network can read the token."),
    h("button", { class: "primary" }, "Log in")),
};
