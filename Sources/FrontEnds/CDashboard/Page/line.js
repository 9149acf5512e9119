// SPDX-License-Identifier: Apache-2.0
// This part of the cache view follows one key's line. It never reads the value, because that would change the line.

const LINE_REFRESH_MS = 400;
const MAX_LINE_CHANGES = 12;

const keyLine = new Source(async id => {
  const line = await get("v1/cache/_/line", JSON.parse(id));
  const earlier = keyLine.data?.id === id ? keyLine.data.changes : [];
  const summary = nodes => JSON.stringify(nodes?.map(node => [node.reachable, node.state, node.version]));
  const latest = summary(earlier[0]?.nodes) === summary(line.nodes) ? [] : [{ time: Date.now(), nodes: line.nodes }];
  return { ...line, id, changes: [...latest, ...earlier].slice(0, MAX_LINE_CHANGES) };
}, LINE_REFRESH_MS);

const lineState = node => (node.reachable ? LINE_STATES[node.state] : { word: "No answer", tone: "warn" });

function lineDetails({ shard, home, nodes, changes, type, members }) {
  const cell = node => [badge(lineState(node).tone, lineState(node).word), node.version && ` version ${node.version}`];
  const table = new Table("Changes of the copies", { key: change => change.time }, [
    { label: "Seen at", show: change => clock(change.time) },
    ...nodes.map(({ node }, index) => ({ label: node, show: change => cell(change.nodes[index]) })),
  ]);
  return [
    hint(["The key ", keyLink(chosenKey()), ` belongs to shard ${shard}, whose home is ${home ?? "not known"}.`,
      type && ` It is a ${typeWord(type)} of ${plural(members, "member")}.`]),
    definitions("tiles", nodes.map(node => [node.node, lineState(node).word, lineState(node).tone])),
    hint(["A node needs no copy, because keys are stored in the replicas of their shards.",
      type && " The members of a collection above 256 members or 16 KiB are always read from the replicas."]),
    table.render(changes),
  ];
}

const lineCard = chosen => card("One key across the nodes",
  form("row", values => setParameters({ ...values, base64: "" }),
    keyFields("Key", { name: "key", value: parameter("key") }), h("button", { class: "primary" }, "Follow")),
  !chosen.key ? hint("Name a key to see which nodes hold it, and how that changes.")
    : mayReadKey(chosen) ? keyLine.showFor(keyId(chosen), lineDetails) : lacksKeyGrant(chosen));
