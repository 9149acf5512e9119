# SPDX-License-Identifier: Apache-2.0
"""Lists the public declarations of the Swift client, as the compiler sees them in the debug build."""

import json
import tempfile
from pathlib import Path

from harness import RELEASED, ROOT, run

BUILD = ROOT / ".build"
LIST = RELEASED / "client-api.txt"


def graph() -> dict:
    target = json.loads(run("swiftc", "-print-target-info").stdout)["target"]["triple"]
    maps = [*BUILD.glob("checkouts/*/Sources/*/include/module.modulemap"),
            *BUILD.glob("debug/C*.build/module.modulemap")]
    flags = [word for path in maps for word in ("-Xcc", f"-fmodule-map-file={path}")]
    flags += [word for path in BUILD.glob("checkouts/swift-nio*/Sources/*/include") for word in ("-I", path)]
    with tempfile.TemporaryDirectory() as folder:
        run("swift", "symbolgraph-extract", "-module-name", "SynclineClient", "-target", target,
            "-I", BUILD / "debug/Modules", *flags, "-skip-synthesized-members", "-output-dir", folder)
        parts = [json.loads(path.read_text()) for path in Path(folder).iterdir()]
    return {key: [each for part in parts for each in part[key]] for key in ("symbols", "relationships")}


def declarations(found: dict) -> set[str]:
    """Returns a line for each declaration with its whole signature, and one for each conformance."""
    paths = {symbol["identifier"]["precise"]: ".".join(symbol["pathComponents"]) for symbol in found["symbols"]}
    lines = {paths[symbol["identifier"]["precise"]] + ": "
             + "".join(part["spelling"] for part in symbol["declarationFragments"]) for symbol in found["symbols"]}
    return lines | {f"{paths[each['source']]} conforms to {paths.get(each['target']) or each['targetFallback']}"
                    for each in found["relationships"] if each["kind"] == "conformsTo" and each["source"] in paths}
