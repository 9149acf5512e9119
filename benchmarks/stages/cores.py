# SPDX-License-Identifier: Apache-2.0
"""The program stage-bench runs the cores and codecs of three nodes, and marks their stages itself."""

import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .callgrind import CALLGRIND, DETERMINISTIC, Profile, without_debug_information
from .costs import Cost, Costs, Table

TABLE = Table("Cores and codecs")
WORKLOADS = {"SET": "set", "publish": "publish", "lock request": "lock"}
TOGETHER = [1, 16, 256]
COUNT = 2048


def measure_cell(program: Path, operation: str, together: int) -> dict[str, Cost]:
    """Runs the program once under callgrind, and once to let it count its retains and allocations."""
    def run(*words: str) -> str:
        return subprocess.run(words, env=os.environ | DETERMINISTIC, check=True, capture_output=True, text=True).stdout

    command = [str(program), WORKLOADS[operation], str(together), str(COUNT)]
    file, profile = program.with_name(f"{WORKLOADS[operation]}-{together}"), Profile()
    run(*CALLGRIND, f"--callgrind-out-file={file}", *command)
    profile.add(file.read_text().splitlines())
    rows = (line.split("\t") for line in run(*command, "counts").splitlines())
    return {text: Cost(profile.inclusive[f"stage_{stage}"] / COUNT, int(retains) / COUNT, int(mallocs) / COUNT)
            for stage, retains, mallocs, text in rows}


def measure(program: Path, folder: Path) -> Costs:
    """Measures the cells side by side."""
    stripped = without_debug_information(program, folder)
    cells = [(operation, together) for operation in WORKLOADS for together in TOGETHER]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        return dict(zip(cells, pool.map(lambda cell: measure_cell(stripped, *cell), cells)))
