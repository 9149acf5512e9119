// SPDX-License-Identifier: Apache-2.0
// A table sorts all of its rows and shows one page of them, so thousands of rows stay quick.

const collator = new Intl.Collator("en", { numeric: true });

// A column shows `show(row)`, and it can be sorted if it has a `value`. `isShown(rows)` may hide it.
const textColumn = (label, value, show = value) => ({ label, value, show, style: "wrap" });
const numberColumn = (label, value, format = count) =>
  ({ label, value, show: row => format(value(row)), style: "numeric" });
const bytesColumn = (label, read, show = row => userText(read(row))) =>
  textColumn(label, row => byteText(read(row)), show);
const nodeColumn = textColumn("Node", row => row.node);
const principalColumn =
  { ...textColumn("Principal", row => row.principal || "–"), isShown: rows => rows.some(row => row.principal) };
const actionColumn = show => ({ label: "Actions", show, style: "numeric" });

class Table {
  page = 0;

  /** `key` identifies a row, and `empty` is shown when there is none. */
  constructor(label, { key, empty, pageSize = 25 }, columns) {
    Object.assign(this, { label, key, empty, pageSize, columns });
  }

  render(rows) {
    if (!rows.length) return hint(this.empty);
    if (this.filter !== parameter("filter")) Object.assign(this, { filter: parameter("filter"), page: 0 });
    const lastPage = Math.ceil(rows.length / this.pageSize) - 1;
    this.page = Math.max(0, Math.min(this.page, lastPage));
    const first = this.page * this.pageSize;
    const shown = this.sorted(rows).slice(first, first + this.pageSize);
    const columns = this.columns.filter(column => column.isShown?.(rows) ?? true);
    const turn = (text, step, isAtEnd) =>
      button(text, () => this.change({ page: this.page + step }), { "aria-disabled": isAtEnd });
    return [
      scroller(this.label, h("table", { "aria-label": this.label },
        h("thead", {}, h("tr", {}, columns.map(column => this.heading(column)))),
        h("tbody", {}, shown.map(row => this.row(row, columns))))),
      lastPage > 0 && box("row end",
        hint(`${count(first + 1)}–${count(first + shown.length)} of ${count(rows.length)}`),
        turn("Previous", -1, this.page === 0), turn("Next", 1, this.page === lastPage)),
    ];
  }

  change(state) {
    Object.assign(this, state);
    render();
  }

  sorted(rows) {
    if (!this.order) return rows;
    const compare = (a, b) => (typeof a === "string" ? collator.compare(a, b) : (a || 0) - (b || 0));
    return rows.toSorted((one, other) => this.direction * compare(this.order.value(one), this.order.value(other)));
  }

  heading(column) {
    const isSorted = this.order === column;
    const direction = isSorted ? -this.direction : column.style === "numeric" ? -1 : 1;
    const sorting = isSorted && (this.direction > 0 ? "ascending" : "descending");
    return h("th", { scope: "col", class: column.style, "aria-sort": sorting },
      column.value ? button(column.label, () => this.change({ order: column, direction, page: 0 })) : column.label);
  }

  row(row, columns) {
    return h("tr", { "data-key": this.key(row) }, columns.map(({ label, style, show }, index) =>
      h(index ? "td" : "th", { class: style, "data-label": label, scope: !index && "row" }, show(row))));
  }
}
