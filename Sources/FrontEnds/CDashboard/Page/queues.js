// SPDX-License-Identifier: Apache-2.0
// The queues view lists the queues with their depths and rates, and purges and redrives them.

const QUEUE_PAGES = { size: 1000, most: 5 };
const LIVE_DEPTHS = { Ready: "ready", "In flight": "in_flight", Delayed: "delayed" };
const DEPTHS = { ...LIVE_DEPTHS, Dead: "dead" };
const FLOWS = { Published: "published_total", Delivered: "delivered_total", Acked: "acked_total" };
const CHARTED = [...Object.values(DEPTHS), ...Object.values(FLOWS), "oldest_ready_ms"];
const queueDepth = queue => sum(Object.values(DEPTHS), figure => queue[figure]);
const oldestAge = queue => (queue.ready ? queue.oldest_ready_ms : NaN);
const queueLink = name => link("queue", { name }, name);
const lacksTarget = queue => queue.settings.dead_letter && !queue.target;
const chartedFigures = queue => Object.fromEntries(CHARTED.map(figure => [figure, queue[figure]]));

/** Gives each queue its dead-letter queue as `target`, if that is among those loaded. */
function attachTargets(queues, loaded) {
  const byName = new Map(loaded.map(queue => [queue.name, queue]));
  for (const queue of queues) queue.target = byName.get(queue.settings.dead_letter);
}

/** All that a dead-letter queue holds counts, but only once if several queues share it. */
function deadLetters(queues) {
  const targets = new Set(flatten(queues.map(queue => queue.target)));
  return sum([...targets], queueDepth) + sum(queues, queue => (targets.has(queue) ? 0 : queue.dead));
}

function deadLetterCell({ dead, target, settings: { dead_letter: name } }) {
  if (!name) return count(dead);
  return [dead > 0 && `${count(dead)} here, `, count(target && queueDepth(target)), " in ", queueLink(name)];
}

const queueList = new Source(async prefix => {
  const queues = [];
  let after = "";
  for (let pages = 0; after !== null && pages < QUEUE_PAGES.most; pages++) {
    const answer = await get("v1/queues", { prefix, after, limit: QUEUE_PAGES.size });
    queues.push(...answer.queues);
    after = answer.next;
  }
  extendTimelines(queues, queueList.data?.queues, chartedFigures);
  attachTargets(queues, queues);
  return { queues, isPartial: after !== null || prefix !== "" };
});

const purgeButton = queue => actionButton("Purge", queue.name, ["queue", queue.name], {
  consequence: "All of its messages are removed for good, including those in flight, delayed or dead. "
    + `It has ${plural(queueDepth(queue), "message")} at the moment.`,
  async run() {
    const answer = await post("v1/queues/_/purge", { name: queue.name });
    return `The purge removed ${plural(answer.messages_removed, "message")} from ${queue.name}.`;
  },
});

const redriveButton = ({ name }) => actionButton("Redrive", name, ["queue", name], {
  consequence: "Its dead letters return to the queues in which they died, and are delivered again.",
  fields: field("Messages per second (empty for no limit)", h("input", { name: "rate", type: "number", min: 1 })),
  tone: "tone-0",
  async run({ rate }) {
    const { moved, left } = await post("v1/queues/_/redrive", { name }, { rate: Number(rate) });
    return `The redrive has moved ${plural(moved, "message")} and has ${count(left)} left.`;
  },
});

/** Dead letters that were moved into a queue of their own count as ready there. */
const queueButtons = queue => [
  (queue.dead > 0 || (queue.moved_in_total > 0 && queue.ready > 0)) && redriveButton(queue), purgeButton(queue),
];

const queueBadges = queue => [
  queue.publish_paused && badge("warn", "publishing paused"),
  queue.consume_paused && badge("warn", "consuming paused"),
  queue.redrive_left > 0 && badge("plain", `${count(queue.redrive_left)} to redrive`),
];

function queueCharts(queues) {
  const series = (figures, kind) => Object.entries(figures).map(([label, figure]) =>
    ({ label, points: sumPoints(queues.map(queue => queue.timeline[kind](figure))) }));
  return [
    chart("Depth", series({ ...LIVE_DEPTHS, "Dead, not moved": "dead" }, "values")),
    chart("Messages per second", series(FLOWS, "rates")),
  ];
}

const depthTiles = queues => [
  ...Object.entries(LIVE_DEPTHS).map(([label, figure]) => [label, count(sum(queues, queue => queue[figure]))]),
  ["Dead letters", count(deadLetters(queues)) + (queues.some(lacksTarget) ? "+" : "")],
  ["Oldest ready", duration(Math.max(...queues.map(oldestAge).filter(Number.isFinite)))],
];

const queueTable = new Table("Queues", { key: queue => queue.name, empty: "There is no such queue." }, [
  textColumn("Name", queue => queue.name, queue => [queueLink(queue.name), queueBadges(queue)]),
  { label: "Trend", show: queue => sparkline(queue.timeline.values("ready")) },
  ...Object.entries(LIVE_DEPTHS).map(([label, figure]) => numberColumn(label, queue => queue[figure])),
  { ...numberColumn("Dead letters", queue => deadLetters([queue])), show: deadLetterCell },
  numberColumn("Oldest", oldestAge, duration),
  numberColumn("Published/s", queue => queue.timeline.rate("published_total"), compact),
  numberColumn("Acked/s", queue => queue.timeline.rate("acked_total"), compact),
  numberColumn("Size", queue => queue.bytes, bytes),
  actionColumn(queueButtons),
]);

function queueSummary({ queues, isPartial }) {
  const shown = filtered(queues, queue => [queue.name]);
  return [
    isPartial && notice("plain", "There are too many queues to load, so filter by the beginning of a name."),
    definitions("tiles", [["Queues", count(shown.length)], ...depthTiles(shown)]),
    box("columns", queueCharts(shown)),
    card("Queues", queueTable.render(shown.sort((one, other) => queueDepth(other) - queueDepth(one)))),
  ];
}

const queuesView = {
  title: "Queues",
  service: "queue",
  sources: () => [[queueList, queueList.data?.isPartial ? parameter("filter") : ""]],
  render: () => (may("read", "queue") ? [filterField("Part of a name"), queueList.show(queueSummary)]
    : lacksGrant("queues", "read queue:*")),
};
