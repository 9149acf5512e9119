// SPDX-License-Identifier: Apache-2.0
// The channels view lists what the clients of all nodes have subscribed to.

const MAX_CHANNELS = 1000;
const CHANNEL_KINDS = { channel: "Channels", pattern: "Patterns", shard_channel: "Shard channels" };
const channelList = new Source(() => get("v1/cluster/channels", { limit: MAX_CHANNELS }));

const channelTable = new Table("Channels", {
  key: ({ kind, name }) => JSON.stringify([kind, name]), empty: "No such channel has a subscriber.",
}, [
  bytesColumn("Name", channel => channel.name),
  textColumn("Kind", channel => channel.kind.replace("_", " ")),
  numberColumn("Subscribers", channel => channel.subscribers),
]);

function channelSummary({ channels, total, silent_nodes: silent }) {
  if (!may("read", "channel")) return lacksGrant("channels", "read channel:*");
  const shown = filtered(channels, channel => [channel.name]);
  const ofKind = kind => shown.filter(channel => channel.kind === kind);
  return [
    silenceNotice(silent, "subscribers"),
    limitNotice(channels, total, "channel", "subscribers"),
    definitions("tiles", [
      ...Object.entries(CHANNEL_KINDS).map(([kind, label]) => [label, count(ofKind(kind).length)]),
      ["Subscriptions", count(sum(shown, channel => channel.subscribers))],
    ]),
    card("Channels and patterns", channelTable.render(shown)),
  ];
}

const channelsView = clusterListView("Channels", channelList, "Part of a name", channelSummary);
