"""A real API server and StatefulSet controller make the chart's pods, and the tests run them in place of a kubelet."""

import base64
import json
import re
import shutil
import signal
import ssl
import subprocess
import time

import pytest
import yaml
from containers import DEPLOY, KEYED, RECORDS, VALUES, run
from harness.cli import OTTLA
from harness.node import get
from harness.waiting import eventually

CHART = DEPLOY / "chart"
SERVER = "https://127.0.0.1:6443"


@pytest.fixture(scope="module")
def kubernetes(network, tmp_path_factory):
    folder = tmp_path_factory.mktemp("kubernetes")
    run("openssl", "genrsa", "-out", folder / "key", "2048")
    (folder / "tokens").write_text("token,admin,1,system:masters\n")
    config = {
        "clusters": [{"name": "test", "cluster": {"server": SERVER, "insecure-skip-tls-verify": True}}],
        "users": [{"name": "test", "user": {"token": "token"}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "current-context": "test",
    }
    (folder / "config").write_text(json.dumps(config))
    processes = []

    def start(command):
        with open(folder / "log", "a") as log:
            processes.append(subprocess.Popen(command.split(), cwd=folder, stdout=log, stderr=log))

    def is_ready():
        return get(f"{SERVER}/readyz", ssl._create_unverified_context(), {"Authorization": "Bearer token"})[0] == 200

    try:
        start("etcd --unsafe-no-fsync")
        start(
            "kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=127.0.0.1 --advertise-address=10.9.0.1 "
            "--cert-dir=. --token-auth-file=tokens --service-cluster-ip-range=10.10.0.0/24 "
            "--service-account-issuer=test --service-account-key-file=key --service-account-signing-key-file=key"
        )
        eventually(is_ready, lambda: (folder / "log").read_text()[-3000:], seconds=180)
        start(
            "kube-controller-manager --kubeconfig=config --secure-port=0 --leader-elect=false "
            "--controllers=statefulset-controller,serviceaccount-controller"
        )
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("KUBECONFIG", str(folder / "config"))
            patch.setenv("KUBECACHEDIR", str(folder / "cache"))
            yield
    finally:
        for process in processes:
            process.kill(), process.wait()


def values(assignments):
    return [word for each in assignments for word in ("--set", each)]


class Release:
    """In a namespace that enforces the restricted level of Pod Security."""

    def __init__(self, engine, namespace, name="ottla"):
        self.engine, self.namespace, self.name, self.pods = engine, namespace, name, []
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        made = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace, "labels": labels}}
        self.kubectl("create", "-f", "-", input=json.dumps(made))

    def kubectl(self, *words, **options):
        return run("kubectl", "-n", self.namespace, *words, **options)

    def read(self, *words):
        return json.loads(self.kubectl("get", *words, "-o", "json"))

    def helm(self, *assignments, **options):
        return run(
            "helm", "upgrade", "--install", "-n", self.namespace, self.name, CHART, *values(assignments), **options
        )

    def secret(self, name):
        return {key: base64.b64decode(value).decode() for key, value in self.read("secret", name)["data"].items()}

    def start_new_pods(self, count):
        eventually(lambda: len(self.read("pods")["items"]) == count, lambda: self.kubectl("get", "events"))
        for pod in self.read("pods")["items"][len(self.pods) :]:
            self.pods.append(self.container(pod).start())
        for pod in self.pods:
            await_ready(pod)
        return self.pods

    def update(self):
        """Replaces the pods as a rolling update does: from the highest ordinal down, each when the last is ready."""
        for pod in reversed(self.pods):
            assert pod.stop() == 0
            self.kubectl("delete", "pod", pod.hostname, "--wait=false", "--ignore-not-found")
            new = eventually(lambda: self.kubectl("get", "pod", pod.hostname, "-o", "json", check=False).stdout)
            await_ready(self.container(json.loads(new), pod).start())

    def container(self, pod, before=None):
        metadata, spec = pod["metadata"], pod["spec"]
        [container] = spec["containers"]
        service = self.read("service", spec["subdomain"])["spec"]
        # Only such a Service gives a name to a pod that is not ready.
        assert service["clusterIP"] == "None" and service["publishNotReadyAddresses"]
        assert service["selector"].items() <= metadata["labels"].items()
        fields = {f"metadata.labels['{name}']": value for name, value in metadata["labels"].items()}
        fields["metadata.name"] = metadata["name"]
        environment = {}

        def expand(text):
            return re.sub(r"\$\((\w+)\)", lambda found: environment.get(found[1], found[0]), text)

        for each in container["env"]:
            is_field = "valueFrom" in each
            environment[each["name"]] = (
                fields[each["valueFrom"]["fieldRef"]["fieldPath"]] if is_field else expand(each["value"])
            )
        made = before or self.engine.create(
            f"{spec['hostname']}.{spec['subdomain']}.{self.namespace}.svc.cluster.local",
            hostname=spec["hostname"],
            user="{runAsUser}:{runAsGroup}".format_map(spec["securityContext"]),
        )
        made.environment, made.arguments = environment, [expand(each) for each in container["args"]]
        volumes = {volume["name"]: volume for volume in spec["volumes"]}
        for mount in container["volumeMounts"]:
            volume, path = volumes[mount["name"]], mount["mountPath"]
            if "configMap" in volume:
                made.mount_files(path, self.read("configmap", volume["configMap"]["name"])["data"])
            elif "secret" in volume:
                made.mount_files(path, self.secret(volume["secret"]["secretName"]))
            else:  # a new file system, as fsGroup leaves it
                made.data = made.volume(path) / "data"
                shutil.chown(made.data.parent, 0, spec["securityContext"]["fsGroup"])
                made.data.parent.chmod(0o2775)
        made.spec, made.ports = container, {port["name"]: port["containerPort"] for port in container["ports"]}
        return made


def passes(pod, probe):
    request = pod.spec[probe]["httpGet"]
    return pod.get(pod.ports[request["port"]], request["path"])[0] == 200


def await_ready(pod):
    eventually(lambda: passes(pod, "readinessProbe"), pod.log)


def ottla(pod, *words, **options):
    """As kubectl exec runs it."""
    return pod.exec("ottla", *words, **options)


def is_whole(pod, count):
    shown = ottla(pod, "cluster", check=False).stdout
    return "Nothing is wrong" in shown and shown.count(" up ") == count and shown.count("broker, voter") == 2


def cluster_id(pod):
    return re.search(r"cluster\.id=(\S+)", (pod.data / "meta.properties").read_text())[1]


@pytest.mark.parametrize("secure", ["true", "false"])
def test_the_pods_form_one_cluster_and_keep_it(kubernetes, engine, secure):
    release = Release(engine, f"a-namespace-with-a-long-name-{secure}", "payments-of-europe")
    release.helm(f"secure.enabled={secure}")
    first, second, third = pods = release.start_new_pods(3)
    eventually(lambda: is_whole(third, 3), lambda: ottla(third, "cluster"))
    ottla(first, "produce", "orders", input="tea\n")
    before = cluster_id(first)

    addresses = {pod.address for pod in pods}
    release.update()
    assert addresses.isdisjoint(pod.address for pod in pods)
    eventually(lambda: is_whole(second, 3))

    # Number 0 has an empty volume, while nobody can tell it of the cluster.
    for pod in pods:
        pod.stop(signal.SIGKILL)
    shutil.rmtree(first.data)
    first.start()
    eventually(lambda: passes(first, "livenessProbe"))
    time.sleep(5)
    assert not passes(first, "readinessProbe") and not (first.data / "meta.properties").exists()
    second.start(), third.start()
    for pod in pods:
        await_ready(pod)
    assert [cluster_id(pod) for pod in pods] == [before] * 3
    eventually(lambda: is_whole(first, 3))
    assert ottla(first, "consume", "orders") == "tea\n"

    release.helm(f"secure.enabled={secure}", "replicas=4")
    assert cluster_id(release.start_new_pods(4)[3]) == before
    eventually(lambda: is_whole(first, 4))


@pytest.mark.parametrize("secure", ["true", "false"])
def test_one_node_grows_to_three(kubernetes, engine, secure):
    release = Release(engine, f"grows-{secure}")
    release.helm(f"secure.enabled={secure}", "replicas=1")
    [first] = release.start_new_pods(1)
    ottla(first, "produce", "orders", input="tea\n")
    release.helm(f"secure.enabled={secure}")
    pods = release.start_new_pods(3)
    release.update()
    eventually(lambda: is_whole(first, 3))
    assert ottla(pods[2], "consume", "orders") == "tea\n"


def test_a_user_connects_from_outside_and_prometheus_from_inside(kubernetes, engine, tmp_path):
    release = Release(engine, "outside")
    release.helm("replicas=4")
    pods = release.start_new_pods(4)
    # The certificates lack this address so far. The fourth pod is no voter, and so cannot make its own.
    addresses = ",".join(f"10.9.0.1:{30000 + ordinal}" for ordinal in range(4))
    release.helm("replicas=4", "external.type=NodePort", f"external.addresses={{{addresses}}}")
    release.update()
    for pod in pods:
        service = release.read("service", f"{pod.hostname}-external")["spec"]
        assert service["selector"] == {"statefulset.kubernetes.io/pod-name": pod.hostname}
        [port] = service["ports"]
        engine.publish_port(port["nodePort"], pod, pod.ports[port["targetPort"]], "10.9.0.1")
    ottla(pods[0], "topic", "create", "orders", "--partitions", "4")
    rights = ["--read", "orders", "--write", "orders"]
    config = ottla(pods[1], "user", "add", "billing", *rights, "--at", "SASL_SSL://10.9.0.1:30003", "--file", "-")
    (tmp_path / "billing.properties").write_text(config)
    as_user = ["--command-config", tmp_path / "billing.properties"]
    run(OTTLA, "produce", "orders", *KEYED, *as_user, input=RECORDS)
    assert run(OTTLA, "consume", "orders", *as_user) == VALUES

    # Prometheus finds the pods by their addresses, and expects the name of the Service in each certificate.
    (tmp_path / "ca.pem").write_text(re.search(r"ssl.truststore.certificates=(.*)", config)[1].replace("\\n", "\n"))
    login = "admin:" + release.secret("ottla")["admin-password"]
    name = "ottla.outside.svc"
    for pod in pods:
        curl = ["curl", "-sSf", "--noproxy", "*", "--cacert", tmp_path / "ca.pem", "-u", login]
        curl += ["--connect-to", f"::{pod.address}:"]
        assert "ottla_node_ready 1" in run(*curl, f"https://{name}:9404/metrics")
        assert run(*curl, f"https://{name}:8081/subjects") == "[]"


def test_the_mirror_and_the_backup_get_restricted_pods_that_no_service_leads_to(kubernetes):
    release = Release(None, "copiers")
    own = ["mirror.from=kafka:9092", "mirror.existingSecret=a", "backup.archive=s3://b/c", "backup.existingSecret=b"]
    release.helm(*own)
    release.helm(*own, "mirror.args={--topics=orders}")  # a Job cannot be changed
    [job], [deployment] = (release.read(kind)["items"] for kind in ("jobs", "deployments"))
    selector = release.read("service", "ottla")["spec"]["selector"]
    for name, template in {"mirror": job["spec"]["template"], "backup": deployment["spec"]["template"]}.items():
        assert not selector.items() <= template["metadata"]["labels"].items()
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": template["spec"]}
        eventually(lambda: not release.kubectl("create", "-f", "-", input=json.dumps(pod), check=False).returncode)
        arguments = [each.replace("0.0.0.0", "127.0.0.1") for each in template["spec"]["containers"][0]["args"]]
        done = run(OTTLA, *arguments, "--bootstrap-server", "127.0.0.1:1", check=False)
        assert done.returncode == 1 and ("kafka:9092" if name == "mirror" else "127.0.0.1:1") in done.stderr


def test_an_upgrade_keeps_the_secrets_and_refuses_what_would_break_the_cluster(kubernetes):
    release = Release(None, "upgrades")

    def template():
        return release.read("statefulset", "ottla")["spec"]["template"]

    release.helm()
    secret, before = release.secret("ottla"), template()
    assert len(secret["bootstrap-secret"]) >= 32
    assert release.read("poddisruptionbudget", "ottla")["spec"]["maxUnavailable"] == 1
    release.helm("replicas=5")
    assert template() == before, "more pods restart the others"
    release.helm(r"settings.log\.retention\.hours=1")
    assert template() != before, "a new setting restarts no pod"
    assert "cannot change" in release.helm("secure.enabled=false", check=False).stderr
    assert "lose its majority" in release.helm("replicas=1", check=False).stderr
    run("helm", "uninstall", "-n", "upgrades", "ottla")
    release.helm()
    assert release.secret("ottla") == secret


def test_the_api_server_refuses_a_pod_that_is_not_restricted(kubernetes):
    release = Release(None, "root")
    release.helm("podSecurityContext.runAsUser=0")
    eventually(lambda: "violates PodSecurity" in release.kubectl("get", "events"))
    assert release.read("pods")["items"] == []


def test_the_optional_values_reach_the_pod(kubernetes, tmp_path):
    given = {
        "image": {"repository": "own/ottla", "tag": "1", "pullSecrets": ["login"]},
        "secure": {"existingSecret": "own"},
        "settings": {"log.segment.bytes": 1073741824, "min.insync.replicas": 1, "auto.create.topics.enable": False},
        "storage": {"className": "fast"},
        "external": {"addresses": ["a:9092", "b:9092", "c:9092"], "annotations": {"name": "{host}"}},
        "env": [{"name": "RACK", "value": "a"}],
        "volumes": [{"name": "keys", "secret": {"secretName": "keys"}}],
        "volumeMounts": [{"name": "keys", "mountPath": "/keys"}],
        "podAnnotations": {"team": "data"},
        "nodeSelector": {"disk": "fast"},
        "tolerations": [{"key": "brokers", "operator": "Exists"}],
        "priorityClassName": "high",
    }
    (tmp_path / "values.json").write_text(json.dumps(given))
    release = Release(None, "options")
    run("helm", "lint", "--strict", CHART, "--values", tmp_path / "values.json")
    run("helm", "install", "-n", "options", "ottla", CHART, "--values", tmp_path / "values.json")
    lines = release.read("configmap", "ottla")["data"]["node.properties"].splitlines()
    assert {"log.segment.bytes=1073741824", "min.insync.replicas=1", "auto.create.topics.enable=false"} <= set(lines)
    assert release.read("service", "ottla-1-external")["metadata"]["annotations"]["name"] == "b"
    assert release.kubectl("get", "secret", "ottla", check=False).returncode == 1
    spec = json.dumps(release.read("statefulset", "ottla")["spec"])
    wanted = ["own/ottla:1", "login", "own", "RACK", "/keys", "team", "disk", "brokers", "high", "storageClassName"]
    assert [word for word in wanted if f'"{word}"' not in spec] == []


@pytest.mark.parametrize(
    "assignments, reason",
    [
        ("replicas=0", "replicas"),
        ("replicas=2", "expects 1, or at least 3"),
        ("replica=3", "replica"),
        ("storage.size=10", "size"),
        ("mirror.from=kafka:9092", "mirror.existingSecret: a secure cluster needs credentials"),
        ("backup.archive=/backups", "archive"),
        ("secure.enabled=false secure.existingSecret=own", "expects secure.enabled"),
        (r"settings.node\.id=1", "the chart decides node.id"),
        (r"settings.controller\.quorum\.voters=1@a:1", "the chart decides"),
        ("settings.log.retention.hours=1", "write the dots"),
        (r"settings.min\.insync\.replicas=4", "expects at most"),
        (r"replicas=1 settings.offsets\.topic\.replication\.factor=3", "expects at most"),
        ("external.addresses={a:1}", "one for each of the 3 pods"),
        ("external.addresses={a,b,c}", "addresses"),
        ("external.addresses={a:1,b:1,c:70000}", "up to 65535"),
        ("external.addresses={a:1,b:1,c:1} secure.enabled=false", "external.allowPlaintext"),
        ("external.addresses={a:30001,b:30002,c:30001} external.type=NodePort", "a node port of its own"),
        ("external.addresses={a:1,b:2,c:3} external.type=NodePort", "from 30000 to 32767"),
    ],
)
def test_a_value_that_cannot_work_fails_at_helm_template(assignments, reason):
    done = run("helm", "template", "ottla", CHART, *values(assignments.split()), check=False)
    assert done.returncode != 0 and reason in done.stderr, done.stderr


@pytest.mark.parametrize("name", ["a.b", "1st", "a" * 45])
def test_a_name_that_pods_cannot_have_fails_at_helm_template(name):
    assert "the release's name" in run("helm", "template", name, CHART, check=False).stderr


def rendered(kind, *assignments):
    objects = yaml.safe_load_all(run("helm", "template", "ottla", CHART, *values(assignments)))
    return next((each["spec"] for each in objects if each and each["kind"] == kind), None)


def test_a_pod_has_a_memory_limit():
    [container] = rendered("StatefulSet")["template"]["spec"]["containers"]
    assert container["resources"]["limits"] == {"memory": "2Gi"}


def test_the_network_policy_opens_only_the_ports_of_clients():
    def admitted(*assignments):
        policy, pods = rendered("NetworkPolicy", *assignments), rendered("StatefulSet")["selector"]
        own, *others = policy["ingress"]
        assert (policy["podSelector"], own) == (pods, {"from": [{"podSelector": pods}]})
        return {port["port"]: rule.get("from", "all") for rule in others for port in rule["ports"]}

    assert admitted("external.addresses={a:1,b:1,c:1}") == dict.fromkeys([9092, 8081, 9404, 9094], "all")
    assert admitted("secure.enabled=false") == dict.fromkeys([9092, 8081, 9404], [{"podSelector": {}}])
    shop = [{"podSelector": {"matchLabels": {"app": "shop"}}}]
    assert admitted("networkPolicy.clients[0].podSelector.matchLabels.app=shop") == {
        9092: shop,
        8081: shop,
        9404: "all",
    }
    assert admitted("networkPolicy.metrics[0].podSelector.matchLabels.app=shop")[9404] == shop
    assert rendered("NetworkPolicy", "networkPolicy.enabled=false") is None
