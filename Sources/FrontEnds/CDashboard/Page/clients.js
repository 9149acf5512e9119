// SPDX-License-Identifier: Apache-2.0
// The clients view lists the Redis connections of all nodes, as CLIENT LIST does.

const MAX_CLIENTS = 1000;
const CLIENT_FLAGS = { b: "blocked", P: "subscriber", t: "tracking", x: "in MULTI", O: "monitor" };
const clientStates = client => flatten([...client.flags].map(flag => CLIENT_FLAGS[flag]));
const wholeSeconds = seconds => (seconds ? duration(1000 * seconds) : "0 s");

const clientList = new Source(async () => {
  const answer = await get("v1/cluster/clients", { limit: MAX_CLIENTS });
  extendTimelines(answer.clients, clientList.data?.clients, ({ commands_total }) => ({ commands_total }), "id");
  return answer;
});

const clientTable = new Table("Clients", { key: client => client.id, empty: "No such client is connected." }, [
  textColumn("Client", client => byteText(client.name || client.address), client => [
    userText(client.name || client.address), clientStates(client).map(state => [" ", badge("plain", state)]),
    hint(flatten([`id ${client.id}`, client.name && client.address, client.library]).join(" · ")),
  ]),
  nodeColumn,
  principalColumn,
  databaseColumn,
  textColumn("Last command", client => client.command ?? "–"),
  numberColumn("Commands", client => client.commands_total),
  numberColumn("Commands/s", client => client.timeline.rate("commands_total"), compact),
  numberColumn("Subscriptions", client => client.channels + client.patterns),
  numberColumn("Memory", client => client.memory_bytes, bytes),
  numberColumn("Idle", client => client.idle_s, wholeSeconds),
  numberColumn("Age", client => client.age_s, wholeSeconds),
]);

function clientSummary({ clients, total, silent_nodes: silent }) {
  const shown = filtered(clients, client => [client.name, client.address, client.node, client.principal,
    client.library, client.command, `id ${client.id}`, clientStates(client)]);
  const flagged = flag => count(shown.filter(client => client.flags.includes(flag)).length);
  return [
    silenceNotice(silent, "clients"),
    !may("admin", "node") && lacksGrant("the clients of other principals", "admin node:*"),
    limitNotice(clients, total, "client", "commands"),
    definitions("tiles", [
      ["Clients", count(shown.length)], ["Blocked", flagged("b")], ["Subscribers", flagged("P")],
      ["Memory", bytes(sum(shown, client => client.memory_bytes))],
    ]),
    card("Redis connections", clientTable.render(shown)),
  ];
}

const clientsView = clusterListView("Clients", clientList, "Name, address or command", clientSummary);
