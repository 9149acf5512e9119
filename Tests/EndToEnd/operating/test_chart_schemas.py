# SPDX-License-Identifier: Apache-2.0
"""The chart's objects fit the schemas of Kubernetes and each other, and wrong values are refused."""

import base64
import json
import ssl

import kubernetes_validate
import pytest
import yaml

from harness import program, run, same
from support.chart import CHART, EVERYTHING, PLAIN, helm, render, selects

pytestmark = pytest.mark.needs("helm")
OLDEST, NEWEST = "1.30", "1.37"


def admits(objects, labels, port):
    return any({"port": port} in rule["ports"] and any(selects(peer["podSelector"], labels) for peer in rule["from"])
               for rule in objects["NetworkPolicy", "syncline"]["spec"]["ingress"])


def template(objects):
    return objects["StatefulSet", "syncline"]["spec"]["template"]


def variables(objects):
    return {entry["name"]: entry for entry in template(objects)["spec"]["containers"][0]["env"]}


@pytest.fixture(scope="module")
def usual():
    return render()


@pytest.fixture(scope="module")
def closed():
    return render(EVERYTHING)


@pytest.fixture
def labels(usual):
    return {"stranger": {}, "node": template(usual)["metadata"]["labels"],
            "test": usual["Pod", "syncline-test"]["metadata"]["labels"]}


def test_the_chart_passes_the_linter():
    helm("lint", "--strict")


def test_the_chart_has_the_version_of_the_program():
    same(yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"], run(program(), "version").stdout.split()[1])


@pytest.mark.parametrize("values, version", [
    ({}, OLDEST), (EVERYTHING, NEWEST), (PLAIN | {"maintenance": True}, NEWEST),
], ids=["usual", "everything", "maintenance"])
def test_the_objects_fit_the_schemas_of_kubernetes(values, version):
    for each in render(values).values():
        kubernetes_validate.validate(each, version, strict=True)


@pytest.mark.parametrize("kind, field", [
    ("StatefulSet", "selector"), ("PodDisruptionBudget", "selector"), ("NetworkPolicy", "podSelector")])
def test_a_selector_takes_the_nodes_but_not_the_test_pod(usual, labels, kind, field):
    same([selects(usual[kind, "syncline"]["spec"][field], labels[pod]) for pod in ("node", "test")], [True, False])


@pytest.mark.parametrize("policy, pod, ports", [
    ("usual", "stranger", [7700, 7701]), ("closed", "stranger", []), ("closed", "test", [7700, 7701]),
    ("closed", "node", [7700, 7701, 7702])])
def test_the_network_policy_admits_a_pod_only_to_its_ports(request, labels, policy, pod, ports):
    objects = request.getfixturevalue(policy)
    same([port for port in (7700, 7701, 7702) if admits(objects, labels[pod], port)], ports)


def test_a_changed_setting_restarts_the_nodes_and_reaches_no_pod_that_is_there(usual):
    changed = render({"settings": {"log-level": "debug"}, "cacheKeysSecret": "own-keys"})
    assert template(render({"settings": {"log-level": "debug"}})) != template(usual)
    same(*({key: each for key, each in objects.items() if key[0] == "ConfigMap"} for objects in (changed, usual)))


def test_a_zone_and_a_certificate_for_clients_are_passed_only_on_request(usual):
    asked = render({"zoneLabel": "example.com/rack", "tls": {"serverSecret": "public"}})
    added = {name: entry for name, entry in variables(asked).items() if name not in variables(usual)}
    same(added.pop("SYNCLINE_ZONE")["valueFrom"]["fieldRef"]["fieldPath"], "metadata.labels['example.com/rack']")
    same({name: entry["value"] for name, entry in added.items()},
         {"SYNCLINE_TLS_SERVER_CERT": "/etc/syncline/tls-server/tls.crt",
          "SYNCLINE_TLS_SERVER_KEY": "/etc/syncline/tls-server/tls.key"})


def test_no_revision_holds_a_secret_that_a_rollback_could_write_back(usual):
    same([each["metadata"]["annotations"]["helm.sh/hook"] for (kind, _), each in usual.items() if kind == "Secret"],
         ["pre-install,pre-upgrade"] * 4)


@pytest.mark.parametrize("values, secret", [
    ({"sqs": None}, "syncline-sqs"),
    ({"sqs": {"existingSecret": "own"}}, "own"),
    ({"sqs": {"enabled": False}}, None),
    ({"auth": {"existingSecret": "own"}}, None),
    ({"image": {"repository": "syncline", "tag": "0.10.0"}}, "syncline-sqs"),
    (PLAIN, None),
])
def test_the_nodes_get_an_sqs_key_only_if_it_lasts_and_they_can_use_it(values, secret):
    objects = render(values)
    mounted = {each["name"]: each.get("secret", {}).get("secretName") for each in template(objects)["spec"]["volumes"]}
    same((mounted.get("sqs"), "SYNCLINE_SQS_KEY_FILE" in variables(objects)), (secret, bool(secret)))
    same(("Secret", "syncline-sqs") in objects, secret == "syncline-sqs")


def test_the_certificate_lasts_at_most_825_days(usual):
    text = base64.b64decode(usual["Secret", "syncline-tls"]["data"]["tls.crt"]).decode()
    dates = run("openssl", "x509", "-noout", "-dates", input=text).stdout.splitlines()
    start, end = (ssl.cert_time_to_seconds(line.split("=")[1]) for line in dates)
    assert 800 * 86_400 < end - start < 825 * 86_400


def test_a_node_that_hangs_is_killed_without_the_delay_of_a_deleted_pod(usual):
    pod = template(usual)["spec"]
    (container,) = pod["containers"]
    assert container["livenessProbe"]["terminationGracePeriodSeconds"] < 60
    assert pod["terminationGracePeriodSeconds"] > 60 + int(container["lifecycle"]["preStop"]["exec"]["command"][-2])


def test_a_rebuild_restarts_no_node(usual):
    same(template(render({"rebuild": "syncline-1"})), template(usual))


@pytest.mark.parametrize("listed", [0, 3])
def test_scaling_restarts_no_node_and_gives_the_new_ones_seeds(listed):
    small, large = (render({"nodes": count, "listedNodes": listed}) for count in (3, 5))
    same(template(small), template(large))
    files = [json.loads(text) for text in large["ConfigMap", "syncline-nodes"]["data"].values()]
    same([("peers" in file, "seeds" in file) for file in files],
         [(True, False)] * listed + [(False, True)] * (5 - listed))


def test_backups_are_taken_only_with_a_disk_and_by_a_pod_that_is_no_node(usual, closed):
    assert ("CronJob", "syncline-backup") not in usual
    pod = closed["CronJob", "syncline-backup"]["spec"]["jobTemplate"]["spec"]["template"]
    same([port for port in (7701, 7702) if admits(closed, pod["metadata"]["labels"], port)], [7701])
    (container,) = pod["spec"]["containers"]
    same((container["image"], container["command"][-1]), ("tools", "--upload=rclone copy {} s3:$$(date +%F)"))
    assert render({"backup": {"claim": "saved"}, "maintenance": True})["CronJob", "syncline-backup"]["spec"]["suspend"]


@pytest.mark.parametrize("given, zone", [({}, "Etc/UTC"), ({"timeZone": None}, "Etc/UTC"),
                                         ({"timeZone": "Asia/Tokyo"}, "Asia/Tokyo")])
def test_the_time_of_backups_has_a_zone(given, zone):
    same(render({"backup": {"claim": "saved"} | given})["CronJob", "syncline-backup"]["spec"]["timeZone"], zone)


def test_no_secret_is_made_beside_those_of_the_operator(closed):
    assert not any(kind == "Secret" for kind, _ in closed)


@pytest.mark.parametrize("values, message", [
    ({"image": {}}, "Set image.repository"),
    ({"replicaCount": 5}, "replicaCount"),
    ({"settings": {"cache-sealed": ["card:", "user:"]}}, "cache-sealed"),
    ({"nodes": 0}, "nodes"),
    ({"backup": {"keep": 0}}, "keep"),
    ({"backup": {"upload": "rclone copy"}}, "upload"),
    ({"tls": {"enabled": False}}, "needs settings.insecure"),
    ({"settings": {"http.port": 80}}, "manages settings.http.port"),
    ({"settings": {"accept-data-loss": True}}, "manages settings.accept-data-loss"),
    ({"settings": {"bootstrap.expect": 1}}, "manages settings.bootstrap.expect"),
    ({"settings": {"NODE_ID": "a"}}, "manages settings.NODE_ID"),
    ({"settings": {"zone": "a"}, "zoneLabel": "rack"}, "manages settings.zone"),
    (PLAIN | {"tls": {"enabled": False, "serverSecret": "public"}}, "needs tls.enabled"),
    ({"rebuild": "syncline-3"}, "must be one of syncline-0, syncline-1, syncline-2"),
    ({"serviceMonitor": {"enabled": True}}, "needs serviceMonitor.tokenSecret"),
])
def test_wrong_values_are_refused(values, message):
    assert message in helm("template", "syncline", values=values, status=1).stderr


def test_each_node_advertises_the_address_of_its_own_service(usual, closed):
    for number in range(EVERYTHING["nodes"]):
        node, port = f"syncline-{number}", 30700 + number
        service = closed["Service", f"{node}-external"]["spec"]
        same(service["selector"], {"statefulset.kubernetes.io/pod-name": node})
        same(service["ports"][0]["nodePort"], port)
        settings = json.loads(closed["ConfigMap", "syncline-nodes"]["data"][f"{node}.json"])
        same(settings["advertise-client"], f"edge.test:{port}")
    assert ("Service", "syncline-0-external") not in usual
    too_few = helm("template", "syncline", values={"external": {"addresses": ["a:1"]}}, status=1)
    assert "an address for each of the 3 nodes" in too_few.stderr


def test_the_port_of_replicas_is_opened_all_the_way():
    values = {"replicaPort": True, "external": {"addresses": ["a:1", "b:1", "c:1"], "replicaPorts": [2, 3, 4]}}
    documents = yaml.safe_load_all(helm("template", "syncline", values=values).stdout)
    made = {(each["kind"], each["metadata"]["name"]): each for each in documents if each}
    node = made["StatefulSet", "syncline"]["spec"]["template"]["spec"]["containers"][0]
    assert {"name": "SYNCLINE_REPLICA_PORT", "value": "7703"} in node["env"]
    assert {"name": "replica", "containerPort": 7703} in node["ports"]
    assert {"port": 7703} in made["NetworkPolicy", "syncline"]["spec"]["ingress"][1]["ports"]
    same(made["Service", "syncline-1-external"]["spec"]["ports"][1],
         {"name": "replica", "port": 3, "targetPort": "replica"})
    same(json.loads(made["ConfigMap", "syncline-nodes"]["data"]["syncline-1.json"])["advertise-replica"], "b:3")
    values["external"]["replicaPorts"] = []
    assert "a port for each of the 3 nodes" in helm("template", "syncline", values=values, status=1).stderr
