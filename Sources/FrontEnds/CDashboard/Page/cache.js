// SPDX-License-Identifier: Apache-2.0
// The cache view compares the nodes' caches.

const LINE_STATES = {
  M: { word: "Modified", tone: "tone-4", figure: "cache_modified" },
  E: { word: "Exclusive", tone: "tone-3", figure: "cache_exclusive" },
  S: { word: "Shared", tone: "good", figure: "cache_shared" },
  // MESI calls this state invalid, which would read as damage.
  I: { word: "No copy", tone: "plain", figure: "cache_invalid" },
};
const STATE_FIGURES = Object.values(LINE_STATES);
const hitRatio = read => read("cache_hits_total") / (read("cache_hits_total") + read("cache_misses_total"));

function hitRatios(timeline) {
  const misses = timeline.rates("cache_misses_total");
  return timeline.rates("cache_hits_total").map(([time, hits], index) => [time, hits / (hits + misses[index][1])]);
}

function stateBar({ report, serve }) {
  if (!report) return badge("warn", "no figures");
  if (!serve.includes("cache")) return badge("plain", "cache not served");
  return stackedBar(STATE_FIGURES.map(({ tone, figure }) => [tone, report[figure]]));
}

const cacheTable = new Table("Caches", { key: node => node.name }, [
  textColumn("Node", node => node.name, node => nodeLabel(node.name)),
  numberColumn("Hit ratio", node => hitRatio(figure => node.report?.[figure]), percent),
  figureColumn("Hits", "cache_hits_total"),
  figureColumn("Misses", "cache_misses_total"),
  { label: "Cached copies", show: stateBar },
  ...STATE_FIGURES.map(({ word, figure }) => figureColumn(word, figure)),
  figureColumn("Evictions", "cache_evictions_total"),
  figureColumn("Memory", "cache_bytes", bytes),
  figureColumn("Limit", "cache_limit_bytes", bytes),
]);

const cacheSummary = ({ nodes }) => [
  box("columns",
    chart("Hit ratio", seriesByNode(hitRatios), percent),
    chart("Operations per second", ["Hits", "Misses", "Writes", "Invalidations"].map(label =>
      clusterRates(label, `cache_${label.toLowerCase()}_total`)))),
  card("Each node since its start", cacheTable.render(nodes),
    box("row legend", STATE_FIGURES.map(({ tone, word }) => swatch(tone, word))),
    hint("All four states are healthy. A modified copy is the only one, at the node that wrote the key last. An "
      + "exclusive copy is at the key's only reader, and a shared one may be at other nodes too.")),
];

const cacheView = {
  title: "Cache",
  service: "cache",
  sources: () => (mayReadKey(chosenKey()) ? [[keyLine, keyId(chosenKey())]] : []),
  render: () => [
    may("read", "node") ? overview.show(cacheSummary) : lacksGrant("the nodes' caches", "read node:*"),
    lineCard(chosenKey()),
  ],
};
