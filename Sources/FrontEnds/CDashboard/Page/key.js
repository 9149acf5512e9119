// SPDX-License-Identifier: Apache-2.0
// This view shows one key. Throughout the page, `{ key, db }` names a key, and `key` is a text or `{ base64 }`.

const DATABASES = [...Array(16).keys()];
const ENTRY_BYTES = 1000;
/** These are the headings for the name and the value of an entry. */
const ENTRY_LABELS = {
  string: [null, "Value"], hash: ["Field", "Value"], set: ["Member"], zset: ["Member", "Score"], list: ["Element"],
  stream: ["Id", "Fields"],
};
const typeWord = type => (type === "zset" ? "sorted set" : type);
const chosenDatabase = () => DATABASES.find(db => String(db) === parameter("db")) ?? 0;

function chosenKey() {
  const [base64, db] = [parameter("base64"), chosenDatabase()];
  try {
    return { key: atob(base64) ? { base64 } : parameter("key"), db };
  } catch {
    // The address was cut or mistyped, so it names no key.
    return { key: "", db };
  }
}

const keyId = ({ key, db }) => JSON.stringify({ key, db });
const keyAddress = ({ key, db }) => (key.base64 ? { ...key, db } : { key, db });
/** HTTP cannot name the empty key. */
const keyLink = ({ key, db }) => (key ? link("key", keyAddress({ key, db }), userText(key)) : userText(key));
const cacheGrant = (db, pattern) => `read cache${db ? `/${db}` : ""}:${pattern}`;
const lacksKeyGrant = ({ key, db }) => lacksGrant("this key", cacheGrant(db, byteText(key)));

function mayReadKey({ key, db }) {
  return key !== "" && may("read", "cache", key.base64 ? new TextDecoder().decode(decodeBase64(key.base64)) : key, db);
}

const keyFields = (label, input) => [
  h("label", { class: "row" }, label, h("input", { size: 30, spellcheck: "false", ...input })),
  h("label", { class: "row" }, "Database",
    h("select", { name: "db", value: String(chosenDatabase()) }, DATABASES.map(db => h("option", {}, db)))),
];

/** A read gives the node a cached copy and counts as a request for the key, so it is made once for each visit. */
const keyInfo = new Source(async () => ({
  info: await get("v1/cache/_/info", chosenKey()).catch(error => (error.status === 404 ? null : Promise.reject(error))),
}), Infinity);

function entryTable(type) {
  const column = (label, part) => label && textColumn(label, null, entry => userText(entry[part], Infinity));
  const [name, value] = ENTRY_LABELS[type];
  return new Table("Contents", { key: () => "entry", empty: "It has no members." },
    flatten([column(name, "name"), column(value, "value")]));
}

function keyDetails({ info }) {
  if (!info) return notice("plain", `There was no such key at ${clock(keyInfo.time)}.`);
  const { type, members, ttl_ms: ttl, first } = info;
  return [
    definitions("tiles", [
      ["Type", typeWord(type)], ["Size", bytes(info.bytes)], ["Members", count(members)],
      ["Time to live", ttl === null ? "no expiry" : duration(ttl)],
    ]),
    card(members > first.length ? `First ${plural(first.length, "member")}` : "Contents",
      entryTable(type).render(first),
      hint(`The key was read at ${clock(keyInfo.time)}. Names and values are cut at ${count(ENTRY_BYTES)} bytes.`)),
  ];
}

const keyView = {
  title: "Key",
  get parent() {
    return keysView;
  },
  service: "cache",
  sources: () => (mayReadKey(chosenKey()) ? [[keyInfo, page.visit]] : []),
  render() {
    const chosen = chosenKey();
    if (!chosen.key) return notice("warn", "This address names no key.");
    if (!mayReadKey(chosen)) return lacksKeyGrant(chosen);
    return [
      box("row spread", h("h2", {}, userText(chosen.key, Infinity), " ", badge("plain", `database ${chosen.db}`)),
        box("row", link("cache", keyAddress(chosen), "Cached copies"), button("Read again", () => page.visit++))),
      keyInfo.showFor(page.visit, keyDetails),
    ];
  },
};
