# SPDX-License-Identifier: Apache-2.0
"""The report has a summary, a chart and a table for each load, and what a reader needs to judge them."""

import itertools
import statistics

from .chart import chart
from .document import Document
from .loads import BODY, LOADS, PREFETCH, READ_KEYS, WRITTEN_KEYS
from .results import GENERATOR_LIMIT, Results, Series, figure

LEGEND = ("A ratio is the median of the rounds' ratios, and one above 1 means that Syncline is faster. The sign ≈ says "
          "that the rounds of the two overlap, so the difference may be noise. A server that promises less than three "
          "syncing nodes has the reason in parentheses and a dashed bar. The sign ≥ marks a rate that the generator "
          f"may have limited, because it was busy for more than {GENERATOR_LIMIT:.0%} of the time, and the ratio then "
          "has a question mark.")
METHOD = [
    "One generator drives all servers in their own protocols, without TLS. Its connections are spread evenly over the "
    "nodes, leaders or not, and a lone client uses another node in each round. Messages and values have "
    f"{len(BODY)} bytes, GET reads {READ_KEYS:,} keys, SET chooses among {WRITTEN_KEYS:,}, and {PREFETCH} messages "
    "may be in flight for each consumer.",
    "Within a round, the servers take turns under each load, and another one begins in each round. The others stay "
    "up, and get a few seconds to become idle first. Any refusal makes a measurement fail, and after a load that only "
    "publishes or counts, the queues or the hot key must hold exactly what the generator counted.",
    "A client sends its next request when it has an answer, so latencies are those of this many clients and not of a "
    "fixed rate. Where there are consumers, the rate counts deliveries, and the latency is that of a publish. "
    "Server CPU is the processor time of all nodes for one operation.",
    "Nodes on one machine compete for its cores and disk, also with the generator, and no real network lies between "
    "them. Short rounds show little of compaction and large backlogs. The ratios may differ on separate machines.",
]


def ratio(own: Series, peer: Series) -> str:
    """Divides Syncline's rate by a peer's, and marks the doubts that the legend explains."""
    if not (ratios := own.ratios(peer)):
        return "–"
    overlap = own.rates[0] <= peer.rates[-1] and peer.rates[0] <= own.rates[-1]
    is_limited = max(own.median.generator_busy, peer.median.generator_busy) > GENERATOR_LIMIT
    return f"{'≈ ' * overlap}{figure(float(f'{statistics.median(ratios):.2g}'))} ×{' ?' * is_limited}"


def add_summary(document: Document, results: Results) -> None:
    """Adds a row for each load and a column for each peer."""
    peers = {name: row.label for rows in results.loads.values() for name, row in rows.items() if name != "Syncline"}
    table = []
    for load in LOADS:
        rows = results.loads.get(load.name, {})
        if own := rows.get("Syncline"):
            ratios = [ratio(own, rows[name]) if name in rows else "" for name in peers]
            table.append([load.title, own.rate_text, *ratios])
    document.table(["Load", "Syncline, per second", *(f"Ratio to {label}" for label in peers.values())], table)
    document.paragraphs(LEGEND)


def details(row: Series) -> list[str]:
    """Returns the cells of one server under one load."""
    median = row.median
    return [row.label, row.rate_text, f"{figure(row.rates[0])} – {figure(row.rates[-1])}",
            f"{figure(median.p50_ms)} ms", f"{figure(median.p99_ms)} ms", f"{figure(median.server_us)} µs",
            f"{median.generator_busy:.0%}"]


def text_table(results: Results) -> str:
    """Returns the medians for a terminal, with Syncline's ratio to each peer and its lowest and highest round."""
    layout = "{:19}{:14}{:>12}{:>9}{:>9}{:>9}  {}"
    lines = [layout.format("Load", "Server", "Per second", "CPU µs", "p50 ms", "p99 ms", "Syncline's ratio")]
    for load, rows in results.loads.items():
        own = rows.get("Syncline")
        for name, row in rows.items():
            median, ratios = row.median, own.ratios(row) if own and row is not own else []
            spread = ratios and f"{figure(statistics.median(ratios))} ({figure(ratios[0])} to {figure(ratios[-1])})"
            costs = map(figure, (median.server_us, median.p50_ms, median.p99_ms))
            lines.append(layout.format(load, name, row.rate_text, *costs, spread or "").rstrip())
        lines.append("")
    return "\n".join(lines)


def report(results: Results) -> Document:
    """Returns the whole report."""
    document = Document("Syncline beside its peers")
    rounds = f"the median of {results.rounds} rounds" if results.rounds > 1 else "from a single round"
    document.paragraphs(f"{results.machine} Each figure is {rounds} of {results.seconds:g} s, after a warm-up of "
                        f"{results.warmup:g} s. The lines in the charts span the lowest and the highest round.")
    add_summary(document, results)
    if results.missing or results.failures:
        document.heading(2, "What was not measured")
        document.paragraphs(*(f"{name} is not installed." for name in results.missing), *results.failures)
    measured = [load for load in LOADS if results.loads.get(load.name)]
    for bench, loads in itertools.groupby(measured, lambda load: load.bench):
        document.heading(2, bench.capitalize().replace("-", " "))
        for load in loads:
            rows = list(results.loads[load.name].values())
            document.heading(3, load.title)
            document.picture(load.name, load.title, chart(load.title, rows))
            document.table(["Server", "Per second", "Range", "p50", "p99", "Server CPU", "Generator busy"],
                           list(map(details, rows)))
    document.heading(2, "How the servers differ")
    document.table(["Server", "Set-up"], list(results.setups.items()), figures=False)
    document.heading(2, "Method")
    document.paragraphs(*METHOD)
    return document
