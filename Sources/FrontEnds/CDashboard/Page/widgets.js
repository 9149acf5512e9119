// SPDX-License-Identifier: Apache-2.0
// All views are made of these small parts. A tone is one of the colour classes in theme.css.

const box = (classes, ...children) => h("div", { class: classes, "data-key": classes }, children);
const badge = (tone, text) => h("span", { class: `badge ${tone}` }, text);
const swatch = (tone, ...text) => h("span", { class: `swatch ${tone}` }, text);
const notice = (tone, text) => h("p", { class: `notice ${tone}` }, text);
const hint = text => h("p", { class: "muted" }, text);
const button = (text, onclick, more) => h("button", { type: "button", onclick, "data-key": text, ...more }, text);
const card = (title, ...children) => h("section", { class: "card", "data-key": title }, h("h2", {}, title), children);
const field = (label, input) => h("label", { class: "stack" }, label, input);
const link = (view, query, text) => h("a", { href: `#${view}?${new URLSearchParams(query)}` }, text);
const scroller = (label, child) =>
  h("div", { class: "scroll", role: "region", "aria-label": label, tabindex: 0, "data-key": label }, child);

const binaryBadge = base64 => base64 && [badge("plain", "binary"), " "];
const userText = (value, most = SHOWN_CHARACTERS.row) => [binaryBadge(value.base64), excerpt(byteText(value), most)];
const silenceNotice = (nodes, what) =>
  nodes.length > 0 && notice("warn", `No answer came from ${nodes.join(", ")}, so ${what} may be missing.`);
const limitNotice = (loaded, total, noun, measure) => total > loaded.length
  && notice("plain", `Of ${plural(total, noun)}, the ${count(loaded.length)} with most ${measure} are loaded.`);

/** Each entry is a label, a value and optionally a tone. */
const definitions = (classes, entries) => h("dl", { class: classes },
  entries.map(([label, value, tone]) => h("div", { class: tone }, h("dt", {}, label), h("dd", {}, value))));

function form(classes, submit, ...children) {
  const onsubmit = event => {
    event.preventDefault();
    submit(Object.fromEntries(new FormData(event.target)));
  };
  return h("form", { class: classes, onsubmit }, children);
}

function filterField(placeholder) {
  const oninput = event => setParameters({ filter: event.target.value });
  return h("label", { class: "row" }, "Filter",
    h("input", { type: "search", size: 30, placeholder, value: parameter("filter"), oninput, spellcheck: "false" }));
}

/** Keeps the rows of which one of the `texts` contains the filter. */
function filtered(rows, texts) {
  const filter = parameter("filter");
  return rows.filter(row => !filter || flatten(texts(row)).some(text => byteText(text).includes(filter)));
}

/** Makes the view of a list that all nodes contribute to. */
const clusterListView = (title, source, placeholder, summary) => ({
  title,
  service: "node",
  sources: () => [[source]],
  render: () =>
    (may("read", "node") ? [filterField(placeholder), source.show(summary)] : lacksGrant("this list", "read node:*")),
});
