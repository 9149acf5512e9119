# SPDX-License-Identifier: Apache-2.0
"""Runs Schemathesis against the OpenAPI document of a node that is started for it."""

import os
import sys
from pathlib import Path

from harness import DEADLINE, HOST, ROOT, Cluster, eventually, same, spawn

# Two of Schemathesis' checks do not fit. A schema cannot say all that makes a request valid, such as a receipt that
# was really delivered. And `Allow` rightly names GET for /v1/cache/clear, because `clear` may also be a key.
CHECKS = ["not_a_server_error", "status_code_conformance", "content_type_conformance", "response_headers_conformance",
          "response_schema_conformance", "negative_data_rejection"]
# The answer of this route never ends.
STREAM = "/v1/events"


def search(*options: str) -> None:
    """The options go to Schemathesis."""
    with Cluster(2, flags=["--cache-sealed", "sealed:"]) as cluster:
        cluster.use_admin_token()
        cluster.env["SYNCLINE_CACHE_KEYS_FILE"] = cluster.write("keys", os.urandom(32).hex())
        cluster.env["SYNCLINE_SQS_KEY_FILE"] = cluster.write("sqs-key", os.urandom(32).hex())
        cluster.start()
        # One node is left. Telling the other to go again is the only leave or removal that can succeed then.
        node, former = cluster
        former.in_service = False
        eventually("one copy is enough", lambda: node.http("PATCH", "/v1/cluster", {"replicas": 1}).status == 202)
        same(node.http("POST", f"/v1/cluster/nodes/{former.name}/leave").status, 202)
        same(former.process.wait(DEADLINE), 0)
        url = f"http://{HOST}:{node.http_port}"
        # Schemathesis would not take 413 or 414 for a refusal.
        cluster.write("schemathesis.toml",
                      "checks.negative_data_rejection.expected-statuses = [400, 404, 405, 409, 413, 414]")
        process = spawn(
            sys.executable, "-c", "from schemathesis.cli import schemathesis; schemathesis()", "run",
            f"{url}/openapi.json", "--header", f"Authorization: Bearer {cluster.token}",
            "--checks", ",".join(CHECKS), "--exclude-path", STREAM, "--phases", "coverage,fuzzing", "--seed", 1,
            "--max-examples", 5, "--no-shrink", "--request-timeout", 30, "--suppress-health-check", "all",
            "--warnings", "off", *options,
            cwd=cluster.folder, env={"SCHEMATHESIS_HOOKS": "support.api_hooks", "PYTHONPATH": ROOT / "Tests/EndToEnd",
                                     "NODE_URL": url, "NODE_TOKEN": cluster.token})
        try:
            same(process.wait(), 0)
        finally:
            process.kill()

        # A route that was only ever refused has not shown that its answer conforms. Schemathesis skips the document.
        paths = node.http("GET", "/openapi.json").json["paths"]
        routes = {f"{method.upper()} {path}" for path in paths if path != STREAM for method in paths[path]}
        missed = routes - {"GET /openapi.json"} - set(Path(cluster.path("succeeded")).read_text().splitlines())
    assert not missed, f"these routes never succeeded, so api_hooks.py must prepare what they need: {sorted(missed)}"
