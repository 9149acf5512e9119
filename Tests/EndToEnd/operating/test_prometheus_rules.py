# SPDX-License-Identifier: Apache-2.0
"""Checks deploy/monitoring with a real Prometheus, which scrapes a protected cluster as MONITORING.md says."""

import contextlib
import http.client
import json
import re
import urllib.parse
from pathlib import Path

import pytest
import yaml

from harness import HOST, ROOT, Cluster, eventually, find, free_port, run, same, spawn
from support.certificates import linked, protect

FOLDER = ROOT / "deploy/monitoring"
needs_promtool, needs_prometheus = pytest.mark.needs("promtool"), pytest.mark.needs("prometheus")


def rules():
    return [rule for group in yaml.safe_load((FOLDER / "alerts.yml").read_text())["groups"] for rule in group["rules"]]


def grafana_dashboard():
    return json.loads((FOLDER / "grafana-dashboard.json").read_text())


def configure(cluster):
    config = yaml.safe_load(re.search(r"```yaml\n(.*?)```", (ROOT / "docs/MONITORING.md").read_text(), re.S)[1])
    config["global"] = {"scrape_interval": "1s", "evaluation_interval": "1s"}
    cluster.write("alerts.yml", (FOLDER / "alerts.yml").read_text())
    for job, grant in zip(config["scrape_configs"], ["read node:*", "read queue:*", "read cache:*"], strict=True):
        job["static_configs"] = [{"targets": [f"{HOST}:{node.http_port}" for node in cluster]}]
        cluster.write(job["tls_config"]["ca_file"], Path(cluster.ca).read_text())
        cluster.write(job["authorization"]["credentials_file"], cluster[0].create_token(job["job_name"], grant))
    return cluster.write("prometheus.yml", yaml.safe_dump(config))


class Prometheus:
    def __init__(self, cluster):
        self.cluster, self.port = cluster, free_port()

    def query(self, expression):
        for variable, value in {"$__rate_interval": "1m", "$job": "syncline", "$instance": ".*"}.items():
            expression = expression.replace(variable, value)
        return self.api("query", query=expression)["result"]

    def api(self, path, **fields):
        with contextlib.closing(http.client.HTTPConnection(HOST, self.port, timeout=30)) as connection:
            connection.request("GET", f"/api/v1/{path}?{urllib.parse.urlencode(fields)}")
            answer = connection.getresponse()
            if answer.status == 503:
                raise ConnectionError("Prometheus is starting")
            assert answer.status == 200, f"{fields}: {answer.read()}"
            return json.load(answer)["data"]

    def unknown(self, expression, text=""):
        """Returns the series, labels and label values that a query or the text for its results names in vain."""
        missing, labels = [], set()
        for name, matchers in re.findall(r"\b(syncline_\w+|up\b)(\{.*?\})?", expression):
            choices = [f'{name}{{{label}="{value}"}}'
                       for label, values in re.findall(r'(\w+)=~"([\w|]+)"', matchers) for value in values.split("|")]
            missing += [selector for selector in [name + matchers, *choices] if not self.query(selector)]
            labels.update(*(series["metric"] for series in self.query(name)))
        named = re.findall(r"by \((.*?)\)", expression) + re.findall(r"\{\{ ?(?:\$labels\.)?(\w+)", text)
        return missing + [label for group in named for label in group.split(", ") if label not in labels]


def work(client):
    session = client.must("SESSION.OPEN")
    client.must("LOCK.ACQUIRE", session, "SESSION", session, "WAIT", 5000)
    client.must("SESSION.CLOSE", session)
    client.must("QUEUE.PUBLISH", 'odd "näme\\', "body")
    client.must("GET", session)
    client("NO.SUCH.COMMAND")


@contextlib.contextmanager
def scraped_cluster():
    with Cluster(3, flags=["--shards", 2]) as cluster:
        protect(cluster)
        cluster.start()
        linked(cluster)
        work(cluster[0].resp())
        prometheus = Prometheus(cluster)
        server = spawn(find("prometheus"), f"--config.file={configure(cluster)}", "--log.level=error",
                       f"--storage.tsdb.path={cluster.path('tsdb')}", f"--web.listen-address={HOST}:{prometheus.port}")
        try:
            eventually("all targets are scraped", lambda: prometheus.query("sum(up) == 9"))
            yield prometheus
        finally:
            server.kill()
            server.wait()


@pytest.fixture(scope="module")
def prometheus():
    with scraped_cluster() as prometheus:
        yield prometheus


@needs_promtool
def test_the_rules_pass_the_linter():
    run(find("promtool"), "check", "rules", "--lint-fatal", FOLDER / "alerts.yml")


@needs_promtool
@pytest.mark.parametrize("path", sorted(FOLDER.glob("tests/*.yml")), ids=lambda path: path.stem)
def test_the_rules_pass_their_own_tests(path):
    run(find("promtool"), "test", "rules", path)


def test_each_rule_is_tested_both_firing_and_silent():
    cases = {(case["alertname"], bool(case["exp_alerts"])) for path in FOLDER.glob("tests/*.yml")
             for test in yaml.safe_load(path.read_text())["tests"] for case in test["alert_rule_test"]}
    same(cases, {(rule["alert"], fires) for rule in rules() for fires in (True, False)})


def test_the_operating_page_lists_each_alert_with_its_severity():
    page = (ROOT / "docs/OPERATING.md").read_text()
    rows = re.findall(r"^\| `(Syncline\w+)` \| (\w+) \| .+\. \| .+\. \|$", page, re.M)
    same(rows, [(rule["alert"], rule["labels"]["severity"]) for rule in rules()])


@needs_promtool
@needs_prometheus
@pytest.mark.parametrize("path", ["/metrics", "/metrics/queues", "/metrics/keys?key=a&key=b"])
def test_the_metrics_pass_the_linter(prometheus, path):
    run(find("promtool"), "check", "metrics", input=prometheus.cluster[0].http("GET", path).text)


@needs_prometheus
def test_an_unknown_series_label_or_value_would_be_noticed(prometheus):
    wrong = 'sum by (none) (syncline_none + syncline_connections{transport=~"tls|none"})'
    same(len(prometheus.unknown(wrong, "{{none}}")), 4)


@needs_prometheus
def test_the_rules_name_only_what_the_nodes_expose(prometheus):
    for rule in rules():
        same(prometheus.unknown(rule["expr"], rule["annotations"]["summary"]), [])


@needs_prometheus
def test_the_variables_of_the_grafana_dashboard_have_values(prometheus):
    for variable in grafana_dashboard()["templating"]["list"][1:]:
        selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]).groups()
        assert label in prometheus.query(selector)[0]["metric"]


@needs_prometheus
def test_each_query_of_the_grafana_dashboard_has_a_number(prometheus):
    def has_number(expression):
        return any(series["value"][1] != "NaN" for series in prometheus.query(expression)) or work(client)

    client = prometheus.cluster[0].resp()
    for target in (target for panel in grafana_dashboard()["panels"] for target in panel.get("targets", [])):
        same(prometheus.unknown(target["expr"], target.get("legendFormat", "")), [])
        eventually(f"{target['expr']} has a number", lambda target=target: has_number(target["expr"]))


@needs_prometheus
def test_the_alerts_notice_an_outage():
    def active():
        return expected & {alert["labels"]["alertname"] for alert in prometheus.api("alerts")["alerts"]}

    def healths():
        return {rule["health"] for group in prometheus.api("rules")["groups"] for rule in group["rules"]}

    def evaluations():
        return [group["lastEvaluation"] for group in prometheus.api("rules")["groups"]]

    expected = {"SynclineNodeDown", "SynclinePeerDisconnected", "SynclineNoLeader"}
    with scraped_cluster() as prometheus:
        eventually("every rule is evaluated", lambda: healths() == {"ok"})
        # The first evaluation may have begun before all nodes were scraped.
        for _ in range(2):
            before = evaluations()
            eventually("the rules are evaluated again", lambda: not set(evaluations()) & set(before))
        eventually("no alert tells of an outage", lambda: not active())
        for node in prometheus.cluster[1:]:
            node.kill()
        eventually("the alerts notice the outage", lambda: active() == expected)
