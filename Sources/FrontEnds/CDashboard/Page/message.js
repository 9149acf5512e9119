// SPDX-License-Identifier: Apache-2.0
// This shows one message as text, and redrives or deletes it.

const DEATH_CAUSES = { attempts: "out of attempts", rejected: "rejected" };
/** A letter names the lane in which it died. */
const originQueue = letter => letter.origin.split("#")[0];

/** Takes a text, or the `{ base64 }` of bytes that are none, of which it decodes only enough to fill `most`. */
function printable(value, most) {
  if (typeof value === "string") return excerpt(value, most);
  const first = atob(value.base64.slice(0, most - most % 4));
  return excerpt(Array.from(first, hex).join(" "), most);
}

const bodyText = (message, most) => printable(message.body ?? { base64: message.body_base64 ?? "" }, most);

function messageFacts(message) {
  const letter = message.dead_letter;
  return [
    ["Size", bytes(message.bytes)], ["Published", moment(message.published_at)],
    [message.state === "in_flight" ? "Lease ends" : "Due", message.due_at && moment(message.due_at)],
    ["Expires", message.expires_at && moment(message.expires_at)],
    ["Key", message.key], ["Tenant", message.tenant], ["Consumer", message.consumer],
    ["Priority", count(message.priority)], ["Deliveries", count(message.deliveries)],
    ["Failed attempts", count(letter?.attempts ?? message.failures)],
    ...(letter ? [["Died", moment(letter.died_at)], ["Died in", originQueue(letter)],
      ["Cause", DEATH_CAUSES[letter.cause]]] : []),
  ].filter(([, value]) => value);
}

/** Line breaks stay, and other control characters are spelled out as everywhere. */
const textBlock = (label, text) => [h("h3", {}, label),
  scroller(label, h("pre", {}, text.split("\n").map((line, index) => [index > 0 && h("br", {}), line])))];

/** A dialog keeps the message readable after a consumer has taken it. */
function showMessage(name, message) {
  const dialog = byId("dialog");
  const body = bodyText(message, SHOWN_CHARACTERS.body);
  const headers = Object.entries(message.headers ?? {}).flatMap(([header, values]) =>
    [values].flat().map(value => [header, [binaryBadge(value.base64), printable(value, SHOWN_CHARACTERS.header)]]));
  patch(dialog, []);
  patch(dialog, box("stack message",
    box("row spread", h("h2", { id: "question" }, `Message ${message.id}`), button("Close", () => dialog.close())),
    h("p", { id: "consequence" }, `It was ${message.state.replace("_", " ")} in ${name} when the list was loaded.`),
    definitions("facts", messageFacts(message)),
    message.dead_letter?.reason && textBlock("Reason", message.dead_letter.reason),
    headers.length > 0 && [h("h3", {}, "Headers"), definitions("facts", headers)],
    body ? textBlock(message.body_base64 ? "Body, in hexadecimal" : "Body", body) : hint("There is no body to show."),
    body.length > SHOWN_CHARACTERS.body && hint("This is only the beginning. QUEUE.GET returns the whole body.")));
  dialog.showModal();
}

const redriveOneButton = (name, id, origin) => actionButton("Redrive", `message ${id}`, ["queue", name], {
  consequence: `It returns to ${origin}, and is delivered again.`,
  tone: "tone-0",
  async run() {
    const { moved, left } = await post("v1/queues/_/redrive", { name }, { id });
    if (moved) return `Message ${id} has returned to ${origin}.`;
    if (left) return `Message ${id} is on its way to ${origin}. It stays here if that queue is full or gone.`;
    throw new Error(`Message ${id} was not moved. Either it no longer waits here, or ${origin} is full or gone.`);
  },
});

const deleteOneButton = (name, id) => actionButton("Delete", `message ${id}`, ["queue", name], {
  consequence: `It is removed from ${name} for good.`,
  async run() {
    await request(`v1/queues/_/messages/${id}?${new URLSearchParams({ name })}`, { method: "DELETE" });
    return `Message ${id} was deleted from ${name}.`;
  },
});

/** A message in flight belongs to its consumer. */
function messageButtons(name, message) {
  const { id, state, dead_letter: letter } = message;
  return [
    button("Show", () => showMessage(name, message), { "aria-label": `Show message ${id}` }),
    letter && ["ready", "dead"].includes(state) && redriveOneButton(name, id, originQueue(letter)),
    state !== "in_flight" && deleteOneButton(name, id),
  ];
}
