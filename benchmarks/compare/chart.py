# SPDX-License-Identifier: Apache-2.0
"""This draws the throughput and latency of one load as SVG."""

from collections.abc import Sequence
from html import escape

from .results import Series, figure

WIDTH, TOP, ROW, BAR = 860, 34, 30, 20
RATE_LEFT, RATE_WIDTH, LATENCY_LEFT, LATENCY_WIDTH = 190, 300, 600, 180
# The chart has its own background, because a Markdown viewer's theme need not be that of the system.
STYLE = """
.chart { font: 13px system-ui, sans-serif; --paper: #f6f8fa; --ink: #1f2328; --own: #3b82f6; --peer: #98a2ae }
@media (prefers-color-scheme: dark) { .chart { --paper: #1b2129; --ink: #e6edf3; --peer: #6e7985 } }
.chart text { fill: var(--ink) } .chart path { stroke: var(--ink) } .paper { fill: var(--paper) }
.own { fill: var(--own) } .peer { fill: var(--peer) }
.weaker { fill: none; stroke: var(--peer); stroke-width: 2; stroke-dasharray: 4 2 }
"""


def text(x: float, y: float, content: str, attributes: str = "") -> str:
    """Draws text whose middle is at the height y."""
    return f'<text x="{x:.1f}" y="{y + 4.5}" {attributes}>{escape(content)}</text>'


def bars(rows: Sequence[Series], name: str, left: int, width: int, labels: Sequence[str]) -> list[str]:
    """Draws the medians of one figure from zero, each with a line from its lowest to its highest round."""
    values = [[getattr(sample, name) for sample in row.samples] for row in rows]
    scale = width / (max(map(max, values)) or 1)
    parts = []
    for index, row in enumerate(rows):
        y = TOP + ROW * (index + 0.5)
        low, high = left + min(values[index]) * scale, left + max(values[index]) * scale
        style = "weaker" if row.weaker else "own" if row.server.startswith("Syncline") else "peer"
        length = getattr(row.median, name) * scale
        parts += [f'<rect class="{style}" x="{left}" y="{y - BAR / 2}" width="{length:.1f}" height="{BAR}"/>',
                  f'<path d="M{low:.1f} {y - 4}v8m0 -4H{high:.1f}m0 -4v8"/>', text(high + 8, y, labels[index])]
    return parts


def chart(title: str, rows: Sequence[Series]) -> str:
    """Returns a picture that works both as a file and inside a page."""
    height = TOP + ROW * len(rows) + 10
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" class="chart" role="img" viewBox="0 0 {WIDTH} {height}">',
        f"<title>{escape(title)}</title><style>{STYLE}</style>",
        f'<rect class="paper" width="{WIDTH}" height="{height}" rx="6"/>',
        text(RATE_LEFT, 20, "Per second (more is better)", 'font-weight="600"'),
        text(LATENCY_LEFT, 20, "p99 latency (less is better)", 'font-weight="600"'),
        *(text(RATE_LEFT - 10, TOP + ROW * (at + 0.5), row.label, 'text-anchor="end"') for at, row in enumerate(rows)),
        *bars(rows, "rate", RATE_LEFT, RATE_WIDTH, [row.rate_text for row in rows]),
        *bars(rows, "p99_ms", LATENCY_LEFT, LATENCY_WIDTH, [f"{figure(row.median.p99_ms)} ms" for row in rows]),
        "</svg>\n"])
