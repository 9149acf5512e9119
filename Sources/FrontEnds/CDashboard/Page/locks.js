// SPDX-License-Identifier: Apache-2.0
// The locks view searches all namespaces on the server, which returns contended locks first.

const MAX_LOCKS = 2000;
const lockSearch = new Source(contains => get("v1/cluster/locks", { contains, limit: MAX_LOCKS }));
const lockPath = lock => `${lock.namespace}/${lock.name}`;
const longestAge = sessions => Math.max(...sessions.map(session => session.age_ms));

function sessionList(tag, sessions, total) {
  const entry = ({ session, label, mode, token, conversion }) => h("li", {}, `${session} `,
    badge(mode === "exclusive" ? "tone-3" : "tone-1", conversion ? `to ${mode}` : mode),
    h("span", { class: "muted" }, " ", flatten([label, token && `token ${token}`]).join(" · ")));
  return total > 0 && [
    h(tag, {}, sessions.map(entry)),
    total > sessions.length && hint(`and ${count(total - sessions.length)} more`),
  ];
}

const breakButton = lock => actionButton("Break", lockPath(lock), ["lock", lockPath(lock)], {
  consequence: "Whoever holds it when you confirm loses it, and the next in line gets it. A former holder may go on "
    + "working unless its fencing token is checked.",
  fields: field("Reason, for the log and for watchers", h("input", { name: "reason", required: true })),
  async run({ reason }) {
    const answer = await post("v1/locks/_/break", { name: lock.name }, { namespace: lock.namespace, reason });
    return `${lockPath(lock)} was taken from ${plural(answer.holders_removed, "holder")}.`;
  },
});

const lockTable = new Table("Locks", { key: lockPath, empty: "No such lock is held or waited for." }, [
  textColumn("Name", lock => lock.name, lock => [
    h("span", {}, lock.name),
    lock.kind !== "lock" && badge("plain", lock.limit ? `semaphore of ${lock.limit}` : lock.kind),
    lock.delayed && badge("warn", "delayed"),
  ]),
  textColumn("Namespace", lock => lock.namespace),
  textColumn("Holders", null, lock => sessionList("ul", lock.holders, lock.holder_count)),
  numberColumn("Held for", lock => longestAge(lock.holders), duration),
  textColumn("Waiting line", null, lock => sessionList("ol", lock.waiters, lock.waiter_count)),
  numberColumn("Longest wait", lock => longestAge(lock.waiters), duration),
  actionColumn(breakButton),
]);

function lockSummary({ locks, truncated, stale_shards: stale }) {
  const contended = locks.filter(lock => lock.waiter_count);
  return [
    stale.length > 0
      && notice("warn", `No leader answered for ${plural(stale.length, "shard")}, so locks may be old or missing.`),
    truncated && notice("plain", "The search ended at its limit, so there may be more locks. Filter to find them."),
    definitions("tiles", [
      ["Locks", count(locks.length) + (truncated ? "+" : "")],
      ["Namespaces", count(new Set(locks.map(lock => lock.namespace)).size)],
      ["Contended", count(contended.length)],
      ["Waiting", count(sum(contended, lock => lock.waiter_count))],
      ["Longest wait", duration(longestAge(contended.flatMap(lock => lock.waiters)))],
    ]),
    card("Who waits for whom", waitGraph(contended)),
    card("Locks, semaphores and elections", lockTable.render(locks)),
  ];
}

const locksView = {
  title: "Locks",
  service: "lock",
  sources: () => [[lockSearch, parameter("filter")]],
  render: () => (may("read", "lock") ? [filterField("Part of namespace/name"), lockSearch.show(lockSummary)]
    : lacksGrant("locks", "read lock:*")),
};
