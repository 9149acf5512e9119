// SPDX-License-Identifier: Apache-2.0
// The keys view finds keys by pattern, and lists the hottest, biggest and longest of the cluster.

/** A search stops after this many pages or new keys, so that a rare pattern does not walk a whole large database. */
const KEY_SEARCH = { pageSize: 1000, pages: 200, keys: 1000 };

/** Every stretch of a search is a new object, which makes the source load it. */
let searchStretch = {};

function wantedSearch() {
  const [match, db] = [parameter("match"), chosenDatabase()];
  if (searchStretch.match !== match || searchStretch.db !== db) {
    searchStretch = { match, db, cursor: "0", found: new Map() };
    foundTable.page = 0;
  }
  return searchStretch;
}

const keySearch = new Source(async ({ match, db, cursor, found: earlier }) => {
  // A scan may return a key twice.
  const found = new Map(earlier);
  for (let pages = 0; pages < KEY_SEARCH.pages && found.size - earlier.size < KEY_SEARCH.keys; pages++) {
    const answer = await get("v1/keys", { match, db, cursor, limit: KEY_SEARCH.pageSize });
    for (const key of answer.keys) found.set(keyId({ key, db }), { key, db });
    cursor = answer.cursor;
    if (cursor === "0") break;
  }
  const sorted = [...found].sort(([one], [other]) => collator.compare(one, other));
  return { match, db, cursor, found: new Map(sorted) };
}, Infinity);

const keyColumn = bytesColumn("Key", row => row.key, keyLink);
const foundTable = new Table("Found keys", { key: keyId, pageSize: 10 }, [keyColumn]);

function foundKeys(search) {
  const [isComplete, found] = [search.cursor === "0", plural(search.found.size, "key")];
  return [
    box("row spread",
      hint(isComplete ? `The search found ${found} at ${clock(keySearch.time)}.`
        : `The search has found ${found} so far, and has not reached the end of the database.`),
      !isComplete && button("Search further", () => (searchStretch = search),
        { "aria-disabled": searchStretch === search })),
    search.found.size > 0 && foundTable.render([...search.found.values()]),
  ];
}

/** What was found stays while the search goes further, and so does the focus. */
const searchResult = () =>
  (keySearch.data === wantedSearch() ? foundKeys(keySearch.data) : keySearch.showFor(wantedSearch(), foundKeys));
const maySearch = () => may("read", "cache", undefined, chosenDatabase());

function startSearch({ match, db }) {
  searchStretch = {};
  setParameters({ match: match || "*", db });
}

const searchCard = () => card("Keys by pattern",
  form("row", startSearch, keyFields("Pattern", { name: "match", value: parameter("match"), placeholder: "user:*" }),
    h("button", { class: "primary" }, "Find")),
  !parameter("match") ? hint("A pattern may have *, ? and [a-z], as in SCAN.")
    : maySearch() ? searchResult() : lacksGrant(`database ${chosenDatabase()}`, cacheGrant(chosenDatabase(), "*")));

const notableKeys = new Source(() => get("v1/cluster/keys"));
const databaseColumn = numberColumn("Database", row => row.db);

const hotClient = ({ id, node, address, name, principal, rate }) => h("li", {},
  `${compact(rate)}/s from `, name && [userText(name), " at "], address || "a hidden address",
  h("span", { class: "muted" }, " ", flatten([id === null ? "HTTP" : `id ${id}`, node, principal]).join(" · ")));

const hotTable = new Table("Hot keys", { key: keyId, empty: "No key is being asked for.", pageSize: 5 }, [
  keyColumn,
  databaseColumn,
  numberColumn("Requests/s", row => row.rate, compact),
  numberColumn("Share", row => row.rate / notableKeys.data.request_rate, percent),
  textColumn("Busiest clients", null, row => h("ul", {}, row.clients.map(hotClient))),
]);

const sizeTable = (label, empty) => new Table(label, { key: keyId, empty, pageSize: 10 }, [
  keyColumn,
  databaseColumn,
  textColumn("Type", row => typeWord(row.type)),
  numberColumn("Members", row => row.members),
  numberColumn("Size", row => row.bytes, bytes),
]);
const bigTable = sizeTable("Big keys", "There is no big key.");
const longTable = sizeTable("Longest lists and streams", "There is no long list or stream.");

const notableCards = ({ hot, big, long, request_rate: rate, silent_nodes: silent }) => [
  silenceNotice(silent, "keys and requests"),
  card(hotTable.label, hotTable.render(hot),
    hint(`The rates are estimated from a sample. All keys together get ${compact(rate)} requests a second.`)),
  box("halves", card(bigTable.label, bigTable.render(big)), card(longTable.label, longTable.render(long))),
];

const keysView = {
  title: "Keys",
  service: "cache",
  sources: () => [
    ...(parameter("match") && maySearch() ? [[keySearch, wantedSearch()]] : []),
    ...(may("read", "node") ? [[notableKeys]] : []),
  ],
  render: () => (!may("read", "cache") ? lacksGrant("keys", "read cache/*:*") : [
    searchCard(),
    may("read", "node") ? notableKeys.show(notableCards) : lacksGrant("hot and big keys", "read node:*"),
  ]),
};
