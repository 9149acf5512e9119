// SPDX-License-Identifier: Apache-2.0
// The overview has the figures of all nodes. It is polled in every view, so that each can warn of a failure.

const NODE_TONES = 7;

const overview = new Source(async () => {
  const answer = await get("v1/cluster/overview");
  extendTimelines(answer.nodes, overview.data?.nodes, ({ report }) => report && { ...report, replicas: null });
  return answer;
});

const findNode = name => overview.data.nodes.find(node => node.name === name);
const nodeTone = name => `tone-${overview.data.nodes.indexOf(findNode(name)) % NODE_TONES}`;
const nodeLabel = name => swatch(nodeTone(name), name);
const shardsLedBy = name => overview.data.shards.filter(shard => shard.leader === name).length;
const clusterTotal = figure => sum(overview.data.nodes, node => node.report?.[figure] ?? 0);
const figureColumn = (label, figure, format) => numberColumn(label, node => node.report?.[figure], format);
const clusterRates = (label, figure) =>
  ({ label, points: sumPoints(overview.data.nodes.map(node => node.timeline.rates(figure))) });
const seriesByNode = read =>
  overview.data.nodes.map(node => ({ label: node.name, tone: nodeTone(node.name), points: read(node.timeline) }));

/** Only leaders count locks and messages, so a sum is not known while one of them is missing. */
const leadersTotal = figure =>
  (overview.data.shards.every(shard => findNode(shard.leader)?.report) ? clusterTotal(figure) : NaN);

function clusterAlerts({ nodes, shards, warnings }) {
  const gone = nodes.filter(node => !node.connected).map(node => node.name);
  const lacksQuorum = ({ replicas }) => 2 * replicas.filter(name => gone.includes(name)).length >= replicas.length;
  const [lost, leaderless] = [shards.filter(lacksQuorum).length, shardsLedBy(null)];
  return [
    lost > 0 && notice("bad", `This node reaches no quorum for ${lost} of ${plural(shards.length, "shard")}. `
      + "Requests for them fail here until a majority of their nodes is back."),
    leaderless > lost && notice("warn", `No leader is known for ${plural(leaderless, "shard")}.`),
    gone.length > 0 && notice("warn", `This node cannot reach ${gone.join(", ")}.`),
    nodes.some(node => node.report?.store_full_percent >= 90)
      && notice("warn", "A shard of the store is nearly full of keys that cannot be evicted, so writes may fail."),
    warnings.map(text => notice("warn", text)),
  ];
}
