#!/usr/bin/python3
"""A cluster's etcd stays small and clears its alarm. A joining node denies no search index."""
import base64
import contextlib
import os
import shutil
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import cluster  # noqa: E402
import cluster_etcd  # noqa: E402
import cluster_nodes  # noqa: E402
import harness  # noqa: E402

OPTIONS = "--cluster-node-timeout", 60000, "--shutdown-timeout", 0
QUOTA_BYTES = 8 << 20
LARGE = ["%040d" % i for i in range(900)]


def ask_etcd(node, path, **question):
    url = cluster_nodes.etcd(node)["urls"].split(",")[0]
    return cluster_etcd.ask(cluster_nodes.directory(node), url, "/v3/" + path, question)


def stored(node):
    """{(key, revision): bytes} of the catalog, which lies between these two keys."""
    first, end = (base64.b64encode(b"/kvstash/" + k).decode() for k in (b"catalog", b"e"))
    items = ask_etcd(node, "kv/range", key=first, range_end=end)["kvs"]
    return {(x["key"], x["mod_revision"]): len(x["value"]) for x in items}


def add_synonyms(node, name, *words):
    assert node.ask("FT.SYNUPDATE", "i", name, name, *words) == "OK"


def wait_for_one_catalog(*nodes):
    words = "KVSTASH", "CATALOG"
    harness.wait_for("one catalog", lambda: len({n.ask(*words)[0] for n in nodes}) == 1)


def a_joining_node_says_tryagain(first, second):
    for words in ("FT.SEARCH", "i", "*"), ("FT.INFO", "i"), ("FT._LIST",):
        assert second.command(*words).text.startswith("TRYAGAIN "), words

    def has_index():
        reply = second.command("FT.SYNDUMP", "i")
        assert reply == [] or reply.text.startswith("TRYAGAIN "), reply
        return reply == []

    with harness.Beside(second, lambda *_: has_index()):
        cluster_nodes.meet(second, first)
        harness.wait_for("the index", has_index)
    harness.wait_for(
        "the usual error", lambda: "no such index" in second.command("FT.SEARCH", "x", "*").text
    )


def a_change_costs_its_own_size(first, second):
    add_synonyms(first, "large", *LARGE)
    before = stored(first)
    add_synonyms(second, "small")
    assert sum(size for key, size in stored(first).items() if key not in before) < 1000
    wait_for_one_catalog(first, second)


def old_changes_are_deleted(first, second):
    second.stop()
    for _ in range(26):  # more than 1 MiB
        words = "FT._CREATEIFNX", "gone", "STOPWORDS", len(LARGE), *LARGE, "SCHEMA", "t", "TEXT"
        assert first.ask(*words) == "OK"
        assert first.ask("FT._DROPINDEXIFX", "gone") == "OK"
    assert sum(stored(first).values()) < 500000
    add_synonyms(first, "missed")
    second.start()
    wait_for_one_catalog(first, second)


def wait_for_no_alarm(node):
    harness.wait_for("no alarm", lambda: not ask_etcd(node, "maintenance/alarm").get("alarms"))


def a_full_etcd_recovers(first, _):
    junk = {"key": "AAAA", "value": "A" * (1 << 19)}
    harness.wait_for("etcd is full", lambda: "exceeded" in str(ask_etcd(first, "kv/put", **junk)))
    first.expect_logged("cleared a NOSPACE alarm")
    wait_for_no_alarm(first)
    assert int(ask_etcd(first, "maintenance/status")["dbSize"]) < QUOTA_BYTES / 2
    add_synonyms(first, "again")


def the_alarm_of_a_former_member_is_cleared(first, _):
    alarm = {"action": "ACTIVATE", "memberID": "1234", "alarm": "NOSPACE"}
    assert ask_etcd(first, "maintenance/alarm", **alarm)["alarms"]
    wait_for_no_alarm(first)


def lower_quota(folder):
    """Nodes find etcd by PATH."""
    line = 'exec %s --quota-backend-bytes=%d "$@"' % (shutil.which("etcd"), QUOTA_BYTES)
    with open(folder + "/etcd", "w", encoding="utf-8") as f:
        f.write("#!/bin/sh\n%s\n" % line)
    os.chmod(folder + "/etcd", 0o755)
    os.environ["PATH"] = folder + os.pathsep + os.environ["PATH"]


def main():
    if not shutil.which("etcd"):
        raise harness.Skip("etcd is not installed")
    with contextlib.ExitStack() as stack:
        lower_quota(stack.enter_context(tempfile.TemporaryDirectory()))
        absent = " ".join("127.0.0.1@%d" % harness.silent_port() for _ in range(2))
        first = stack.enter_context(cluster.Node(*OPTIONS))
        second = stack.enter_context(cluster.Node(*OPTIONS, "--cluster-members", absent))
        assert first.ask("CLUSTER", "ADDSLOTSRANGE", 0, cluster.SLOTS - 1) == "OK"
        assert first.ask("FT._CREATEIFNX", "i", "SCHEMA", "t", "TEXT") == "OK"
        with cluster.Node(*OPTIONS) as third:  # so that etcd exists, and has the catalog
            cluster_nodes.meet(third, first)
            wait_for_one_catalog(first, third)
            assert third.ask("CLUSTER", "RESET") == "OK"
        harness.case(a_joining_node_says_tryagain, first, second)
        harness.case(a_change_costs_its_own_size, first, second)
        harness.case(a_full_etcd_recovers, first, second)
        harness.case(the_alarm_of_a_former_member_is_cleared, first, second)
        harness.case(old_changes_are_deleted, first, second)


harness.run(main)
