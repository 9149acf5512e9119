# SPDX-License-Identifier: Apache-2.0
"""Programs that were written against a released Swift client compile unchanged."""

import pytest

from harness import ROOT
from support.client_api import BUILD, LIST, declarations, graph

pytestmark = pytest.mark.skipif(not (BUILD / "debug/Modules").exists(), reason="make test-build has not been run")


@pytest.fixture(scope="module")
def found():
    return graph()


def test_every_released_declaration_is_unchanged_and_no_enum_has_grown(found):
    released, present = set(LIST.read_text().splitlines()), declarations(found)
    assert len(released) > 500 and not sorted(released - present)
    # A new case would break every exhaustive switch.
    enums = {line.partition(":")[0] for line in released if ": enum " in line}
    new_cases = [line.partition(": case ")[0] for line in present - released if ": case " in line]
    assert not [case for case in new_cases if case.rpartition(".")[0] in enums]


def test_the_documentation_lists_every_public_type(found):
    page = (ROOT / "Sources/Client/SynclineClient/Documentation.docc/SynclineClient.md").read_text()
    types = [symbol for symbol in found["symbols"] if len(symbol["pathComponents"]) == 1]
    assert types and not [each["pathComponents"] for each in types
                          if f"{each['pathComponents'][0]}``\n" not in page or "docComment" not in each]
