# SPDX-License-Identifier: Apache-2.0
"""A document is written in Markdown and HTML at once, so that the two cannot differ."""

import re
from collections.abc import Sequence
from html import escape
from pathlib import Path

HEAD = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<style>
:root { color-scheme: light dark }
body { font: 15px/1.5 system-ui, sans-serif; max-width: 900px; margin: 2rem auto; padding: 0 1rem }
h2, h3 { margin: 2rem 0 .6rem }
div { overflow-x: auto } svg { min-width: 680px }
table { border-collapse: collapse; width: 100%; font-size: 13.5px; font-variant-numeric: tabular-nums }
th, td { padding: .3rem .5rem; border-bottom: 1px solid #8885; text-align: left; vertical-align: top }
.figures :is(th, td):not(:first-child) { text-align: right } .figures td + td { white-space: nowrap }
</style>"""


def plain(text: str) -> str:
    """Keeps text, such as a server's error, from being read as Markdown."""
    return re.sub(r"([\\`*|<\[])", r"\\\1", " ".join(text.split()))


class Document:
    """The HTML contains its charts, and the Markdown refers to files beside it."""

    def __init__(self, title: str) -> None:
        self.markdown: list[str] = []
        self.html = [HEAD, f"<title>{escape(title)}</title>"]
        self.pictures: dict[str, str] = {}
        self.heading(1, title)

    def heading(self, level: int, text: str) -> None:
        """Adds a heading."""
        self.markdown.append(f"{'#' * level} {plain(text)}")
        self.html.append(f"<h{level}>{escape(text)}</h{level}>")

    def paragraphs(self, *texts: str) -> None:
        """Adds a paragraph for each text."""
        self.markdown += map(plain, texts)
        self.html += (f"<p>{escape(text)}</p>" for text in texts)

    def table(self, head: Sequence[str], rows: Sequence[Sequence[str]], figures: bool = True) -> None:
        """Adds a table. Figures are aligned on the right."""
        rule = ["---"] + ["--:" if figures else "---"] * (len(head) - 1)
        self.markdown.append("\n".join(f"| {' | '.join(map(plain, row))} |" for row in [head, rule, *rows]))
        self.html.append('<div><table class="figures">' if figures else "<div><table>")
        for tag, row in [("th", head), *(("td", row) for row in rows)]:
            self.html.append("<tr>" + "".join(f"<{tag}>{escape(cell)}</{tag}>" for cell in row) + "</tr>")
        self.html.append("</table></div>")

    def picture(self, name: str, title: str, svg: str) -> None:
        """Adds a picture."""
        self.pictures[f"{name}.svg"] = svg
        self.markdown.append(f"![{plain(title)}]({name}.svg)")
        self.html.append(f"<div>{svg}</div>")

    def save(self, folder: Path) -> None:
        """Writes report.md, its pictures and report.html."""
        pages = {"report.md": "\n\n".join(self.markdown) + "\n", "report.html": "\n".join(self.html) + "\n"}
        for name, content in (pages | self.pictures).items():
            (folder / name).write_text(content, "utf-8")
