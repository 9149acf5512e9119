// SPDX-License-Identifier: Apache-2.0
// This lists a queue's messages in one state, a page at a time, without taking them.

const MESSAGE_PAGE_SIZE = 20;
/** A page comes with its whole bodies, so one of large messages is refreshed less often. */
const MESSAGE_BYTES_PER_MS = 250;
const chosenState = () => Object.values(DEPTHS).find(state => state === parameter("state")) ?? "ready";
const chosenList = () => `${chosenState()} ${parameter("name")}`;

/** `cursors` has the last id of each earlier page. Every turn is a new object, which makes the source load it. */
let messageTurn = {};

function wantedMessages() {
  if (messageTurn.list !== chosenList()) {
    messageTurn = { list: chosenList(), name: parameter("name"), state: chosenState(), cursors: [] };
  }
  return messageTurn;
}

async function loadMessages(turn) {
  const { name, state, cursors } = turn;
  // The node refuses to continue after a message that has left the state.
  const peek = (after, limit) => get("v1/queues/_/messages", { name, state, limit, ...(after && { after }) })
    .then(answer => answer.messages, error => (after && error.status === 400 ? [] : Promise.reject(error)));
  const messages = await peek(cursors.at(-1), MESSAGE_PAGE_SIZE);
  if (!messages.length && cursors.pop()) return loadMessages(turn);
  // A short page need not be the last, because an answer is limited in bytes too.
  const next = messages.length ? await peek(messages.at(-1).id, 1) : [];
  const size = sum([...messages, ...next], message => message.bytes);
  messagePage.interval = Math.max(REFRESH_MS, size / MESSAGE_BYTES_PER_MS);
  return { ...turn, messages, hasMore: next.length > 0 };
}

const messagePage = new Source(loadMessages);

const letterColumn = (label, show) => ({
  label, style: "wrap", show: ({ dead_letter: letter }) => letter && show(letter),
  isShown: messages => messages.some(message => message.dead_letter),
});

// No column sorts, because that would order only one page.
const messageTable = new Table("Messages", {
  key: message => message.id, empty: "No message is in this state.", pageSize: MESSAGE_PAGE_SIZE,
}, [
  { label: "Id", style: "wrap", show: message => message.id },
  { label: "Body", style: "wrap",
    show: message => [binaryBadge(message.body_base64), bodyText(message, SHOWN_CHARACTERS.row)] },
  letterColumn("Died in", letter => queueLink(originQueue(letter))),
  letterColumn("Cause", letter => badge("bad", DEATH_CAUSES[letter.cause])),
  letterColumn("Reason", letter => excerpt(letter.reason, SHOWN_CHARACTERS.row) || "–"),
  { label: "Deliveries", style: "numeric", show: message => count(message.deliveries) },
  { label: "Age", style: "numeric", show: message => duration(message.age_ms) },
  { label: "Size", style: "numeric", show: message => bytes(message.bytes) },
  actionColumn(message => messageButtons(messagePage.data.name, message)),
]);

function messageList({ list, cursors, messages, hasMore }) {
  if (list !== chosenList()) return hint("The data is loading…");
  const turn = (text, isPossible, wanted) => button(text, () => {
    if (isPossible) messageTurn = { ...messageTurn, cursors: wanted };
  }, { "aria-disabled": !isPossible });
  return [
    messageTable.render(messages),
    (hasMore || cursors.length > 0) && box("row end", hint(`Page ${count(cursors.length + 1)}`),
      turn("Previous", cursors.length > 0, cursors.slice(0, -1)),
      turn("Next", hasMore, [...cursors, messages.at(-1).id])),
  ];
}

const messagesCard = ({ settings: { dead_letter: target } }) => card("Messages",
  box("row", Object.entries(DEPTHS).map(([label, state]) =>
    button(label, () => setParameters({ state }), { "aria-pressed": String(state === chosenState()) })),
  target && hint(["Its dead letters move to ", queueLink(target), "."])),
  messagePage.show(messageList));
