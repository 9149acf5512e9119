# SPDX-License-Identifier: Apache-2.0
"""This ranks the loads of a sweep."""

import statistics

from ..compare.results import Results, Series, figure
from ..compare.servers.majority import Majority
from ..compare.servers.resp import OldSyncline, Syncline

LAYOUT = "{:>7}{:>9}{:>11}{:>11}{:>11}{:>11}  {}"
HEAD = LAYOUT.format("Ratio", "Old", "Per second", "Peer", "CPU µs", "Peer", "Load")


def ratio(series: dict[str, Series], name: str = Syncline.name) -> float:
    """Returns the median of the rounds' ratios to the peer."""
    return statistics.median(series[name].ratios(series[Majority.name]))


def text_line(title: str, series: dict[str, Series]) -> str:
    """Returns the figures of one load, in the order of `HEAD`."""
    both = series[Syncline.name], series[Majority.name]
    old = figure(ratio(series, OldSyncline.name)) if OldSyncline.name in series else "–"
    return LAYOUT.format(figure(ratio(series)), old, *(each.rate_text for each in both),
                         *(figure(each.median.server_us) for each in both), title)


def ranking(results: Results, left_out: list[str]) -> str:
    """Returns the table with the worst ratios first, and a summary."""
    loads = sorted(results.loads.items(), key=lambda load: ratio(load[1]))
    lines = [results.machine, "", HEAD, *(text_line(*load) for load in loads), ""]
    if loads:
        ratios = [ratio(series) for _, series in loads]
        lines.append(f"Over {len(loads)} loads, the median ratio is {figure(statistics.median(ratios))} and the worst "
                     f"is {figure(ratios[0])}.")
    if left_out:
        lines.append(f"The peer does not take repeated calls of {', '.join(left_out)} in these shapes.")
    return "\n".join(lines) + "\n"
