// SPDX-License-Identifier: Apache-2.0
// This view shows one queue. It reads the list, which a node answers even if it does not serve queues.

const firstQueues = async prefix => (await get("v1/queues", { prefix, limit: 1 })).queues;

const oneQueue = new Source(async name => {
  const [queue] = await firstQueues(name);
  if (queue?.name !== name) throw new Error(`There is no queue ${name} that you may see.`);
  if (queue.settings.dead_letter) attachTargets([queue], await firstQueues(queue.settings.dead_letter));
  extendTimelines([queue], flatten([queueList.data?.queues, oneQueue.data]), chartedFigures);
  return queue;
});

function queueDetails(queue) {
  const totals = Object.entries(queue).filter(([name]) => name.endsWith("_total"));
  return queue.name === parameter("name") && [
    box("row spread", h("h2", {}, queue.name), box("row", queueBadges(queue), queueButtons(queue))),
    definitions("tiles", [...depthTiles([queue]), ["Waiting receives", count(queue.waiters)]]),
    box("columns", queueCharts([queue]),
      chart("Age of the oldest", [{ label: "Ready", points: queue.timeline.values("oldest_ready_ms") }], duration)),
    messagesCard(queue),
    card("Totals", definitions("facts", [
      ...totals.map(([name, value]) => [name.replace("_total", "").replace("_", " "), count(value)]),
      ["publish to ack, p50", duration(queue.dwell.p50_ms)],
      ["publish to ack, p99", duration(queue.dwell.p99_ms)],
    ])),
    card("Settings", definitions("facts",
      Object.entries(queue.settings).map(([name, value]) => [name, String(value ?? "") || "–"]))),
  ];
}

const queueView = {
  title: "Queue",
  parent: queuesView,
  service: "queue",
  // A queue that is missing or forbidden is reported once, and not again for its messages.
  sources: () => [[oneQueue, parameter("name")],
    ...(oneQueue.data?.name === parameter("name") && !oneQueue.error ? [[messagePage, wantedMessages()]] : [])],
  render: () => (may("read", "queue") ? oneQueue.show(queueDetails) : queuesView.render()),
};
