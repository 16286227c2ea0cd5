#!/usr/bin/python3
"""test_chart.py - the Helm chart passes helm lint and renders for each shape, without a script,
Job, sidecar or right at the API, and as Pod Security "restricted" wants it. The server accepts each
configuration, and wrong values get a message. It needs helm; scripts/kubernetes runs the chart in a
real cluster, which enforces "restricted"."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap

sys.path.insert(0, os.path.abspath(__file__ + "/../../lib"))
import harness  # noqa: E402
import moving  # noqa: E402

CHART = os.path.join(harness.TOP, "packaging", "helm")
PLAIN = "auth.password=secret"
PROBES = "prometheus-listen *:9121"  # IPv4 and IPv6
EVERYTHING = (
    "auth.existingSecret=login,tls.existingSecret=certificates,persistence.enabled=false,"
    "metrics.serviceMonitor=true,metrics.alerts=true,backup.schedule=@daily,"
    "backup.existingClaim=backups,settings.maxmemory=100000000,settings.appendonly=false,"
    "settings.save={900 1,60 1000},settings.notify-keyspace-events="
)
# No Job, no Role and no ServiceAccount.
KINDS = set(
    "ConfigMap CronJob PodDisruptionBudget PrometheusRule Secret Service ServiceMonitor "
    "StatefulSet".split()
)
# Each pod has these once.
CONFINED = (
    "automountServiceAccountToken: false",
    "runAsNonRoot: true",
    "type: RuntimeDefault",
    "allowPrivilegeEscalation: false",
    "readOnlyRootFilesystem: true",
    "drop: [ALL]",
)
FORBIDDEN = r"initContainers|helm.sh/hook|serviceAccountName|exec:|host(Path|Network|PID|IPC|Port)"


def run(*command, ok=True, **more):
    done = subprocess.run(command, capture_output=True, text=True, timeout=harness.WAIT_S, **more)
    assert (done.returncode == 0) == ok, "%s: %s%s" % (command, done.stdout, done.stderr)
    return done.stdout if ok else done.stderr


def helm(verb, values, *more, ok=True, chart=CHART):
    """Neither verb talks to a cluster; the empty kubeconfig makes sure."""
    return run("helm", verb, chart, "--kubeconfig", os.devnull, "--set", values, *more, ok=ok)


def check_configuration(manifests, folder):
    """With the pod's arguments, and with `folder` in the place of its volumes."""
    config = textwrap.dedent(re.search(r"kvstash.conf: \|\n((?:    .*\n)+)", manifests)[1])
    with open(folder + "/kvstash.conf", "w", encoding="utf-8") as f:
        f.write(config.replace(" /tls/", " %s/" % folder).replace(" /data", " " + folder))
    arguments = re.search(r"args:\n +- /config/kvstash.conf\n((?: +- .*\n)*)", manifests)[1]
    arguments = arguments.replace("$(POD_NAME)", "release-name-kvstash-0")
    arguments = re.findall(r"- (.*)", arguments.replace("$(NODE_NAME)", "machine.example"))
    environment = {**os.environ, "KVSTASH_REQUIREPASS": "secret"}
    run(harness.KVSTASH, folder + "/kvstash.conf", *arguments, "-t", env=environment)
    return config


def each_shape_renders(folder):
    for shape, pods in ("single", 1), ("group", 3), ("cluster", 6):
        helm("lint", "shape=%s,%s" % (shape, EVERYTHING), "--strict")
        for values in PLAIN, EVERYTHING:
            manifests = helm("template", "shape=%s,%s" % (shape, values))
            assert set(re.findall(r"^kind: (.*)", manifests, re.M)) <= KINDS
            assert "\n  replicas: %d\n" % pods in manifests
            assert ("/pod-name: release-name-kvstash-0\n" in manifests) == (shape == "single")
            containers = manifests.count(" image: ")
            assert containers == 1 + (values == EVERYTHING), "a sidecar"
            assert [manifests.count(line) for line in CONFINED] == [containers] * len(CONFINED)
            assert not re.search(FORBIDDEN, manifests)
            commands = re.findall(r" command:(.*)", manifests)
            assert commands == [" [kvstash-cli, snapshot]"] * (containers - 1), "a script"
            config = check_configuration(manifests, folder)
        for line in "maxmemory 100000000", "appendonly no", "save 60 1000", PROBES:
            assert line in config.splitlines(), config
        assert "tls-auto-reload-interval 60" in config.splitlines(), config
        assert "subPath" not in manifests, "Kubernetes would not update the certificates"
        assert "alert: KvstashDown" in manifests


def with_tls_no_password_goes_over_http(folder):
    for shape, endpoints in ("single", 1), ("group", 2), ("cluster", 1):
        for values, tls in (EVERYTHING, True), (PLAIN + ",metrics.serviceMonitor=true", False):
            manifests = helm("template", "shape=%s,%s" % (shape, values))
            lines = check_configuration(manifests, folder).splitlines()
            assert ("prometheus-tls yes" in lines) == tls
            schemes = re.findall(r"httpGet: .*scheme: (\w+)", manifests)
            assert schemes == ["HTTPS" if tls else "HTTP"] * 2, schemes
            assert manifests.count("basicAuth:") == endpoints
            name = "serverName: release-name-kvstash-0.release-name-kvstash-pods.default.svc\n"
            for line in "scheme: https\n", "key: ca.crt}\n", name:
                assert manifests.count(line) == endpoints * tls, line
    login = EVERYTHING + ",shape=group,group.engineSecret=etcd,group.engine="
    helm("template", login + "https://a:2379")
    assert "use https://" in helm("template", login + r"https://a:2379\,http://b:2379", ok=False)


def one_value_keeps_a_cluster_in_sync(folder):
    for value in "true", "false":
        manifests = helm("template", "shape=cluster,cluster.inSync=%s,%s" % (value, PLAIN))
        lines = check_configuration(manifests, folder).splitlines()
        assert ("write-quorum in-sync" in lines) == (value == "true"), lines


def null_removes_a_setting():
    values = "shape=cluster,cluster.inSync=true," + PLAIN
    for name in "mistyped", "port", "write-quorum":
        assert helm("template", "%s,settings.%s=null" % (values, name)) == helm("template", values)


def openshift_can_choose_the_ids():
    ids = "runAsUser", "runAsGroup", "fsGroup"
    without = "".join(",podSecurityContext.%s=null" % i for i in ids)
    manifests = helm("template", EVERYTHING + without)
    assert "runAsNonRoot: true" in manifests and not any(i + ":" in manifests for i in ids)


def only_a_kubernetes_that_can_sleep_is_asked_to():
    for version, sleeps in ("1.29.3", False), ("1.30.1-eks-1", True):
        manifests = helm("template", "shape=group," + PLAIN, "--kube-version", version)
        assert ("preStop" in manifests) == sleeps, version


def wrong_values_are_refused():
    for values, message in (
        ("shape=single", "set either auth.password or auth.existingSecret"),
        (PLAIN + ",auth.existingSecret=login", "set either auth.password"),
        (PLAIN + ",shape=sentinel", "shape"),
        (PLAIN + ",clustre.masters=5", "clustre"),
        (PLAIN + ",group.members=2", "members"),
        (PLAIN + ",resources.limits=null", "limits"),
        (PLAIN + ",settings.port=7000", "settings.port: the chart sets this parameter"),
        (PLAIN + ",settings.failure-domain=a", "the chart sets this parameter"),
        (PLAIN + ",shape=cluster,cluster.masters=501", "1002 nodes"),
        (PLAIN + ",shape=group,cluster.inSync=true", "needs shape=cluster"),
        (PLAIN + ",shape=cluster,cluster.inSync=true,settings.write-quorum=2", "remove settings"),
        (PLAIN + ",settings.maxmemory=1\nport 1", "maxmemory"),
        (PLAIN + ",backup.schedule=@daily", "needs backup.existingClaim"),
    ):
        said = helm("template", values, ok=False)
        assert message in said, said


def a_second_site_runs_the_tool():
    values = EVERYTHING + ",secondSite.from=a:6379,secondSite.existingSecret=first"
    assert "needs secondSite.existingClaim" in helm("template", values, ok=False)
    values += ",secondSite.existingClaim=move,secondSite.options={--from-tls}"
    helm("lint", values, "--strict")
    pod = helm("template", values, "--show-only", "templates/second-site.yaml")
    assert all(line in pod for line in CONFINED) and not re.search(FORBIDDEN, pod)
    arguments = re.findall(r'^ +- "?(--[^"\n]*)', pod, re.M)
    assert arguments[:2] == ["--from=a:6379", "--to=release-name-kvstash:6379"], arguments
    run(moving.CLI, "move", *arguments, "--help")
    assert "options" in helm("template", values.replace("--from-tls", "--replace"), ok=False)


def a_second_site_follows(folder):
    """Runs the pod's command line and variables, with servers in the place of the two sites."""
    values = PLAIN + r",secondSite.from=down:6379\,up:6379,secondSite.existingSecret=first"
    values += ",secondSite.existingClaim=move"
    pod = helm("template", values, "--show-only", "templates/second-site.yaml")
    assert "command: [kvstash-cli, move]" in pod
    with moving.single() as first, moving.single() as second:
        line = " ".join(re.findall(r'^ +- "?(--[^"\n]*)', pod, re.M)).replace("/work", folder)
        line = line.replace("down:6379", "127.0.0.1:%d" % harness.silent_port())
        line = line.replace("up:6379", first.at).replace("release-name-kvstash:6379", second.at)
        passwords = {name: name.lower() for name in re.findall(r"name: (KVSTASHCLI_\w+)", pod)}
        moving.expect_service([moving.CLI, "move", *line.split()], passwords, first, second, folder)


def only_a_whole_backup_is_uploaded(folder):
    """Runs the job's script, as Kubernetes hands it to bash."""
    values = PLAIN + ",backup.schedule=@daily,backup.existingClaim=b,backup.image=own:1"
    values += ",backup.existingSecret=s,backup.upload=cp $BACKUP_FILE $(echo uploaded)"
    job = helm("template", values, "--show-only", "templates/backup.yaml")
    assert "image: own:1" in job and "readOnlyRootFilesystem: true" in job
    script = json.loads(re.search(r"- -c\n +- (.*)", job)[1]).replace("$$", "$")
    path = os.path.dirname(harness.KVSTASH) + ":" + os.environ["PATH"]
    environment = {**os.environ, "PATH": path, "BACKUP_FILE": "b.rdb"}
    with harness.Kvstash() as server:
        for port, ok in (harness.silent_port(), False), (server.port, True):
            line = "bash", "-euo", "pipefail", "-c", script, "backup", "-p", str(port), "b.rdb"
            run(*line, ok=ok, cwd=folder, env=environment)
            assert os.path.exists(folder + "/uploaded") == ok


def wrong_names_are_refused():
    for name, message in ("my.cache", "no dots"), ("1st", "a letter"), ("n" * 37, "1023 bytes"):
        place = "--name-template", name, "--namespace", "s" * 30
        said = helm("template", PLAIN + ",shape=group,group.members=9", *place, ok=False)
        assert message in said, said


def it_can_be_a_dependency(folder):
    shutil.copytree(CHART, folder + "/charts/kvstash")
    needs = {"name": "kvstash", "version": "*", "condition": "kvstash.enabled"}
    parent = {"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": [needs]}
    pathlib.Path(folder, "Chart.yaml").write_text(json.dumps(parent), "utf-8")
    assert "StatefulSet" in helm("template", "kvstash.enabled=true,kvstash." + PLAIN, chart=folder)


def an_upgrade_stops_one_pod_at_a_time(folder):
    """In this copy of the chart a value stands in for the running StatefulSet."""
    shutil.copytree(CHART, folder)
    template = pathlib.Path(folder, "templates/statefulset.yaml")
    text = re.sub(r"lookup .* \$name", ".Values.global", template.read_text("utf-8"))
    template.write_text(text, "utf-8")
    four = PLAIN + ",shape=group,image.tag=a,group.members=4"
    checksum = re.search('kvstash/config: "(.*)"', helm("template", four))[1]
    pod = {
        "metadata": {"annotations": {"kvstash/config": checksum}},
        "spec": {"containers": [{"image": "kvstash:a"}]},
    }
    for ready, change, ok, expected in (
        (4, "image.tag=b", True, "kvstash:b"),
        (3, "image.tag=b", False, "only 3 of 4 pods are ready"),
        (3, "image.tag=b,allowUnready=true", True, "kvstash:b"),
        (4, "group.members=3", True, checksum),
        (4, "group.members=3,image.tag=b", False, "group.members=4 first"),
        (4, "group.members=3,settings.timeout=5", False, "group.members=4 first"),
    ):
        running = {"spec": {"replicas": 4, "template": pod}, "status": {"readyReplicas": ready}}
        state = "--set-json", "global=" + json.dumps(running)
        said = helm("template", four + "," + change, *state, ok=ok, chart=folder)
        assert expected in said, said
    ten = PLAIN + ",shape=cluster,cluster.masters=5,cluster.allowShrink=true"
    checksum = re.search('kvstash/config: "(.*)"', helm("template", ten))[1]
    pod["metadata"]["annotations"]["kvstash/config"] = checksum
    running = {"spec": {"replicas": 10, "template": pod}, "status": {"readyReplicas": 10}}
    for change, restarts in (
        ("cluster.masters=3", False),
        ("cluster.replicas=0", False),
        ("cluster.masters=3,settings.timeout=5", True),
    ):
        state = "--set-json", "global=" + json.dumps(running)
        said = helm("template", ten + "," + change, *state, chart=folder)
        assert (checksum not in said) == restarts, change


def main():
    if not shutil.which("helm"):
        raise harness.Skip("helm is not installed, and Debian has no package of it")
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        run(
            *"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes".split(),
            *("-subj", "/CN=test", "-keyout", folder + "/tls.key", "-out", folder + "/tls.crt"),
        )
        shutil.copy(folder + "/tls.crt", folder + "/ca.crt")
        harness.case(each_shape_renders, folder)
        harness.case(with_tls_no_password_goes_over_http, folder)
        harness.case(one_value_keeps_a_cluster_in_sync, folder)
        harness.case(it_can_be_a_dependency, folder + "/parent")
        harness.case(an_upgrade_stops_one_pod_at_a_time, folder + "/copy")
        harness.case(only_a_whole_backup_is_uploaded, folder)
        harness.case(a_second_site_follows, folder)
    harness.case(a_second_site_runs_the_tool)
    harness.case(openshift_can_choose_the_ids)
    harness.case(null_removes_a_setting)
    harness.case(wrong_names_are_refused)
    harness.case(only_a_kubernetes_that_can_sleep_is_asked_to)
    harness.case(wrong_values_are_refused)


harness.run(main)
