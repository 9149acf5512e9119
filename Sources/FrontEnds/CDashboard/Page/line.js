// SPDX-License-Identifier: Apache-2.0
// This part of the cache view follows one key's line. It never reads the value, because that would change the line.

const LINE_REFRESH_MS = 400;
const MAX_LINE_CHANGES = 12;

const keyLine = new Source(async key => {
  const line = await get("v1/cache/_/line", { key });
  const earlier = keyLine.data?.key === key ? keyLine.data.changes : [];
  const summary = nodes => JSON.stringify(nodes?.map(node => [node.reachable, node.state, node.version]));
  const latest = summary(earlier[0]?.nodes) === summary(line.nodes) ? [] : [{ time: Date.now(), nodes: line.nodes }];
  return { ...line, key, changes: [...latest, ...earlier].slice(0, MAX_LINE_CHANGES) };
}, LINE_REFRESH_MS);

const lineState = node => (node.reachable ? LINE_STATES[node.state] : { word: "No answer", tone: "warn" });

function lineDetails({ key, shard, home, nodes, changes }) {
  const cell = node => [badge(lineState(node).tone, lineState(node).word), node.version && ` version ${node.version}`];
  const table = new Table("Changes of the line", { key: change => change.time }, [
    { label: "Seen at", show: change => clock(change.time) },
    ...nodes.map(({ node }, index) => ({ label: node, show: change => cell(change.nodes[index]) })),
  ]);
  return [
    hint(`The key ${key} belongs to shard ${shard}, whose home is ${home ?? "not known"}.`),
    definitions("tiles", nodes.map(node => [node.node, lineState(node).word, lineState(node).tone])),
    table.render(changes),
  ];
}

const lineCard = key => card("One key across the nodes",
  form("row", values => setParameter("key", values.key),
    h("label", { class: "row" }, "Key", h("input", { name: "key", value: key, size: 30, spellcheck: "false" })),
    h("button", { class: "primary" }, "Follow")),
  !key ? hint("Name a key to see which nodes hold it, and how that changes.")
    : may("read", "cache", key) ? keyLine.show(lineDetails) : lacksGrant("this key", `read cache:${key}`));
