// SPDX-License-Identifier: Apache-2.0
// This chooses the view from the address, draws what surrounds it, and polls what it needs.

const TICK_MS = 200;
const TABS = {
  cluster: clusterView, locks: locksView, queues: queuesView, keys: keysView, cache: cacheView,
  channels: channelsView, clients: clientsView, slowlog: slowLogView, events: eventsView,
};
const VIEWS = new Map(Object.entries({ ...TABS, queue: queueView, key: keyView, login: loginView }));
const page = { isPaused: false, visit: 0, address: location.hash };

const parameters = () => new URLSearchParams(location.hash.split("?")[1]);
const parameter = name => parameters().get(name) ?? "";

/** Changes the address within one visit. */
function replaceAddress(hash) {
  history.replaceState(null, "", hash);
  page.address = location.hash;
}

function setParameters(values) {
  const query = new URLSearchParams({ ...Object.fromEntries(parameters()), ...values });
  replaceAddress(`${location.hash.split("?")[0] || "#"}?${query}`);
  render();
}

/** Without a choice, a token starts at the first view that it may see. */
function currentView() {
  if (needsLogin()) return loginView;
  return VIEWS.get(location.hash.slice(1).split("?")[0])
    ?? Object.values(TABS).find(view => may("read", view.service)) ?? clusterView;
}

/** Returns each source that is to be polled, with its argument. */
function activeSources() {
  if (needsLogin()) return [];
  const view = currentView();
  return [[caller], ...(may("read", "node") ? [[overview]] : []), ...(may("read", view.service) ? view.sources() : [])];
}

function controls() {
  const onchange = event => {
    localStorage.theme = event.target.value;
    render();
  };
  const togglePause = () => {
    page.isPaused = !page.isPaused;
    render();
  };
  return [
    !needsLogin() && button(page.isPaused ? "Continue" : "Pause", togglePause, { "data-key": "pause" }),
    h("select", { "aria-label": "Theme", value: localStorage.theme ?? "auto", onchange },
      ["Auto", "Light", "Dark"].map(name => h("option", { value: name.toLowerCase() }, `${name} theme`))),
    login.token ? button("Log out", () => logOut()) : AUTH === "optional" && h("a", { href: "#login" }, "Log in"),
  ];
}

function alerts() {
  const failed = new Map(activeSources().map(([source]) => [source.error, source.problem]));
  return [
    page.isPaused && notice("plain", "Updates are paused."),
    overview.data && !overview.error && may("read", "node") && clusterAlerts(overview.data),
    flatten([login.problem, ...failed.values()]).map(problem => notice("bad", problem)),
  ];
}

function render() {
  const [view, focused, who] = [currentView(), document.activeElement, caller.data];
  document.documentElement.dataset.theme = localStorage.theme ?? "auto";
  document.title = flatten([view.title, who?.node, "Syncline"]).join(" · ");
  patch(byId("tabs"), !needsLogin() && Object.entries(TABS).map(([name, tab]) =>
    h("a", { href: `#${name}`, "aria-current": tab === (view.parent ?? view) && "page" }, tab.title)));
  patch(byId("controls"), controls());
  patch(byId("title"), view.title);
  patch(byId("alerts"), alerts());
  patch(byId("view"), view === loginView ? view.render() : caller.show(view.render));
  patch(byId("identity"), who
    && [`This is ${who.node}, version ${who.version}.`, login.token && ` You are logged in as ${who.name}.`]);
  // An element loses the focus when its row moves or goes.
  if (focused === document.activeElement) return;
  (focused.isConnected ? focused : byId("title")).focus({ preventScroll: true });
}

/** The address changes before its event arrives, so whichever tick sees it first begins the visit. */
function followAddress() {
  if (location.hash === page.address) return;
  login.problem = null;
  Object.assign(page, { address: location.hash, visit: page.visit + 1 });
  render();
  byId("title").focus();
}

function tick() {
  followAddress();
  // A browser allows only six connections to a host, which hidden tabs must not use up.
  if (document.hidden) return feed.stream?.abort();
  for (const [source, argument] of activeSources()) source.poll(argument);
  followEvents();
  if (currentView() === eventsView && !page.isPaused && feed.shown?.[0] !== feed.events[0]) render();
}

addEventListener("hashchange", tick);
setInterval(tick, TICK_MS);
render();
tick();
document.querySelector(".login input")?.focus();
