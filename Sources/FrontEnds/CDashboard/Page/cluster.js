// SPDX-License-Identifier: Apache-2.0
// The cluster view shows nodes and shards, and moves leadership.

const membershipBadge = ({ membership }) =>
  membership !== "active" && badge(membership === "down" ? "bad" : "warn", membership);

function nodeState({ connected, report }) {
  if (!connected) return badge("bad", "unreachable");
  if (!report) return [badge("warn", "no figures"), hint("It has not answered in time.")];
  const [problem, ...others] = report.problems;
  return [
    report.drained ? badge("warn", "drained") : problem ? badge("bad", "not ready") : badge("good", "ready"),
    report.damage_found_total > 0
      && (report.damaged_shards > 0 ? badge("bad", "damaged") : badge("warn", "damage repaired")),
    problem && hint(sentence(problem + (others.length ? ` (and ${others.length} more)` : ""))),
  ];
}

const drainButton = name => actionButton("Drain", name, ["node", "*"], {
  consequence: `It hands over ${plural(shardsLedBy(name), "shard")} and declines leadership until it is resumed or `
    + "restarted. It keeps its copies, votes and serves its clients.",
  async run() {
    const { leads } = await post("v1/cluster/nodes/_/drain", { node: name });
    if (!leads.length) return `${name} is drained and leads no shard.`;
    throw new Error(`${name} is drained, but still leads ${plural(leads.length, "shard")} that no other node took.`);
  },
});

const resumeButton = name => actionButton("Resume", name, ["node", "*"], {
  consequence: "The shards that prefer this node return to it by themselves.",
  tone: "tone-0",
  run: () => post("v1/cluster/nodes/_/resume", { node: name }).then(() => `${name} accepts leadership again.`),
});

function transferButton({ shard, leader, replicas }) {
  const targets = replicas.filter(name => name !== leader && findNode(name).report?.drained === false);
  return leader && targets.length > 0 && actionButton("Transfer", `shard ${shard}`, ["node", "*"], {
    consequence: `${leader} hands over the leadership of this shard, whose requests wait for a moment.`,
    fields: field("Next leader", h("select", { name: "target" }, targets.map(name => h("option", {}, name)))),
    tone: "tone-0",
    run: ({ target }) =>
      post("v1/cluster/leaders", {}, { shard, target }).then(() => `${target} leads shard ${shard}.`),
  });
}

const nodeTable = new Table("Nodes", { key: node => node.name }, [
  textColumn("Node", node => node.name, node => [nodeLabel(node.name), node.self && badge("plain", "this node"),
    node.name === overview.data.sentinel_node && badge("tone-0", "named by Sentinel")]),
  { label: "State", show: node => [membershipBadge(node), nodeState(node)] },
  { ...textColumn("Zone", node => node.zone ?? "–"), isShown: nodes => nodes.some(node => node.zone) },
  { label: "Address", show: node => node.client_address ?? "–" },
  { label: "Serves", show: node => node.serve?.join(", ") ?? "–" },
  { label: "Version", show: node => node.report?.version ?? "–" },
  numberColumn("Leads", node => shardsLedBy(node.name)),
  numberColumn("Copies", node => node.copies),
  figureColumn("Clients", "connections"),
  numberColumn("CPU", node => node.timeline.rate("cpu_ms") / 1000, percent),
  figureColumn("Memory", "resident_bytes", bytes),
  figureColumn("Uptime", "uptime_ms", duration),
  actionColumn(({ name, report }) => report && (report.drained ? resumeButton(name) : drainButton(name))),
]);

const MEMORY_PARTS = {
  store: "Store", copies: "Cached copies", log: "Log", queues: "Queue state", locks: "Lock state",
  connections: "Connections", requests: "Requests", other: "Other",
};

const memoryTable = new Table("Memory", { key: node => node.name, empty: "No node reports its memory." }, [
  textColumn("Node", node => node.name, node => nodeLabel(node.name)),
  ...Object.entries(MEMORY_PARTS).map(([part, label]) => figureColumn(label, `memory_${part}_bytes`, bytes)),
  figureColumn("Limit", "memory_limit_bytes", bytes),
  numberColumn("Store used", ({ report }) => report.store_bytes / report.store_limit_bytes, percent),
]);

const KEY_TYPES = {
  string: "Strings", hash: "Hashes", set: "Sets", zset: "Sorted sets", list: "Lists", stream: "Streams",
};

const typeTable = new Table("Keys by type", { key: node => node.name, empty: "No node reports its keys." }, [
  textColumn("Node", node => node.name, node => nodeLabel(node.name)),
  ...Object.entries(KEY_TYPES).map(([type, label]) => ({
    label,
    value: ({ report }) => report[`${type}_bytes`],
    show: ({ report }) => `${count(report[`${type}_keys`])} (${bytes(report[`${type}_bytes`])})`,
  })),
  figureColumn("Waiting clients", "waiting_clients", count),
  numberColumn("Channel messages/s", node => node.timeline.rate("channel_published_total")),
]);

/** Returns one figure of each replica that has reported. */
const replicaFigures = ({ shard, replicas }, figure) =>
  replicas.flatMap(name => findNode(name).report?.replicas.find(replica => replica.shard === shard)?.[figure] ?? []);
const newestEntry = shard => Math.max(...replicaFigures(shard, "applied_index"));

const shardTable = new Table("Shards", { key: shard => shard.shard, pageSize: 8 }, [
  { label: "Shard", value: shard => shard.shard, show: shard => shard.shard },
  textColumn("Leader", shard => shard.leader ?? "",
    ({ leader }) => (leader ? nodeLabel(leader) : badge("bad", "none"))),
  { label: "Replicas", show: shard => shard.replicas.join(", ") },
  numberColumn("Slots", shard => shard.slots),
  numberColumn("Term", shard => Math.max(...replicaFigures(shard, "term"))),
  numberColumn("Applied", newestEntry),
  numberColumn("Lag", shard => newestEntry(shard) - Math.min(...replicaFigures(shard, "applied_index"))),
  actionColumn(transferButton),
]);

const moveTable = new Table("Moves", { key: move => move.shard, pageSize: 8 }, [
  { label: "Shard", value: move => move.shard, show: move => move.shard },
  { label: "To", show: move => move.arriving.join(", ") || "–" },
  { label: "From", show: move => move.leaving.join(", ") || "–" },
  numberColumn("Done", move => move.percent / 100, percent),
  textColumn("Waits for", move => move.waits_for),
]);

const slotTable = new Table("Slots to move", { key: slot => slot.slot, pageSize: 8 }, [
  { label: "Slot", value: slot => slot.slot, show: slot => slot.slot },
  { label: "From shard", show: slot => slot.shard },
  { label: "To shard", show: slot => slot.moving_to ?? slot.wanted },
  { label: "State", show: slot => (slot.moving_to === null ? badge("plain", "waiting") : badge("warn", "moving")) },
]);

function clusterSummary({ nodes, shards, moves, slots }) {
  const toMove = slots.filter(slot => slot.moving_to !== null || slot.shard !== slot.wanted);
  const withSlots = shards.map(shard => ({ ...shard, slots: slots.filter(slot => slot.shard === shard.shard).length }));
  const reachable = nodes.filter(node => node.connected).length;
  return [
    definitions("tiles", [
      ["Nodes reachable", `${reachable} of ${nodes.length}`, reachable === nodes.length ? "good" : "bad"],
      ["Sessions", count(leadersTotal("sessions"))],
      ["Locks", count(leadersTotal("locks"))],
      ["Waiting for locks", count(leadersTotal("waiters"))],
      ["Messages", count(leadersTotal("messages"))],
      ["Cache hit ratio", percent(hitRatio(clusterTotal))],
    ]),
    card("Nodes", nodeTable.render(nodes)),
    card("Memory", memoryTable.render(nodes.filter(node => node.report?.memory_limit_bytes))),
    card("Keys by type", typeTable.render(nodes.filter(node => node.report?.string_keys >= 0))),
    moves.length > 0 && card("Moves", moveTable.render(moves)),
    toMove.length > 0 && card("Slots to move", slotTable.render(toMove)),
    box("split", card("Ring", ring({ nodes, shards })), card("Shards", shardTable.render(withSlots))),
    box("columns",
      chart("Requests per second", seriesByNode(timeline => timeline.rates("requests_total"))),
      chart("Work per second", [clusterRates("Grants", "grants_total"), clusterRates("Published", "published_total"),
        clusterRates("Acked", "acked_total")]),
      chart("Errors per second", seriesByNode(timeline => timeline.rates("errors_total")))),
  ];
}

const clusterView = {
  title: "Cluster",
  service: "node",
  sources: () => [],
  render: () => (may("read", "node") ? overview.show(clusterSummary) : lacksGrant("the nodes", "read node:*")),
};
