// SPDX-License-Identifier: Apache-2.0
// This view merges the slow logs of all nodes.

const MAX_SLOW_COMMANDS = 128;
const slowLog = new Source(() => get("v1/cluster/slowlog", { limit: MAX_SLOW_COMMANDS }));
const slowNames = entry => (entry.names.length ? entry.names : flatten(entry.name));

const slowTable = new Table("Slow commands", {
  key: entry => `${entry.node} ${entry.id}`, empty: "No such command has been slow.",
}, [
  { label: "Start", value: entry => entry.start_unix_ms, show: entry => moment(entry.start_unix_ms) },
  numberColumn("Duration", entry => entry.duration_us, microseconds => `${decimal(microseconds / 1000)} ms`),
  textColumn("Command", entry => entry.command, ({ command, detail }) => [command, detail && hint(userText(detail))]),
  textColumn("Keys or names", null, entry => [
    h("ul", {}, slowNames(entry).map(name => h("li", {}, userText(name)))),
    entry.more_names > 0 && hint(`and ${count(entry.more_names)} more`),
  ]),
  nodeColumn,
  textColumn("Client", entry => entry.address || "–",
    entry => [entry.address || "–", entry.trace_id && hint(`trace ${entry.trace_id}`)]),
  principalColumn,
]);

const slowSummary = ({ operations, silent_nodes: silent }) => [
  silenceNotice(silent, "commands"),
  card("Slow commands",
    slowTable.render(filtered(operations, entry =>
      [entry.command, entry.detail, slowNames(entry), entry.node, entry.address, entry.principal, entry.trace_id])),
    hint("A command is slow if it takes at least slow-log-ms, including replication but not an intended wait.")),
];

const slowLogView = clusterListView("Slow log", slowLog, "Command, key, node or client", slowSummary);
