#!/usr/bin/python3
"""test_page.py - the page at prometheus-listen: Chromium draws it from what the server tells, wide
and narrow; clients' texts stay texts; who may not read it does not."""
import base64
import html
import json
import os
import random
import re
import shutil
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import exporting  # noqa: E402
import harness  # noqa: E402
import workers  # noqa: E402

FAILED_SAVE = "the last snapshot failed (Is a directory): see the server log"
SCRIPT = '<img src=x onerror="document.title=1"><script>document.title=2</script>'


def ask_status(server, path="/status", **headers):
    status, kind, text = server.ask(path, **headers)
    assert (status, kind) == (200, "application/json"), (status, text)
    return json.loads(text)


def load(server):
    """Keys that are hot, big, slow, and look like markup."""
    with server.connect() as c:
        c.command("CONFIG", "SET", "slowlog-log-slower-than", 0)
        c.command("SET", SCRIPT, "x" * 100000)
        c.command("SET", b"\xff\x00 binary \xe2\x82", "x" * 200000)
        c.command("SET", "\u202egnp.exe", "")
        c.command("CONFIG", "SET", "slowlog-log-slower-than", -1)
        c.command("FT.CREATE", "<img src=x>", "SCHEMA", "t", "TEXT")
        c.command("SELECT", 2)
        c.command("RPUSH", "a list", *range(100))
        c.command("SELECT", 0)
        for _ in range(5):
            c.pipeline([("GET", SCRIPT)] * 100 + [("GET", "k%d" % i) for i in range(50)])


def told(server):
    """What the page is told: all of it, and only what is new."""
    assert server.ask("/health")[0] == 200  # samples count what comes after the exporter's start
    load(server)
    begun = ask_status(server)
    least = max(3, begun["history"]["next"] + 1)
    harness.wait_for("the load's sample", lambda: ask_status(server)["history"]["next"] >= least)
    harness.wait_for("a whole walk over the keys", lambda: ask_status(server)["big"]["complete"])
    harness.wait_for("the indexer's report", lambda: ask_status(server)["indexes"]["listed"] == [
        {"name": "<img src=x>", "db": 0, "documents": 0, "bytes": 0, "built": 1, "failures": 0}])
    now = ask_status(server)
    history = now["history"]
    assert history["begun"] == begun["history"]["begun"]
    assert len(history["samples"]) == history["next"] >= 3
    operations = [s[history["names"].index("operations")] for s in history["samples"]]
    assert 0 < sum(operations) < 100000, operations
    newer = "/status?begun=%d&from=%d" % (history["begun"], history["next"] - 1)
    newer = ask_status(server, newer)["history"]
    assert 1 <= len(newer["samples"]) <= 1 + newer["next"] - history["next"]
    assert server.ask("/status?from=x")[0] == 400 == server.ask("/status?from=-1")[0]
    assert [k["key"] for k in now["hot"]][:1] == [SCRIPT], now["hot"]
    big = [(k["db"], k["key"], k["type"]) for k in now["big"]["keys"]]
    assert big[:2] == [(0, r"\xff\x00 binary \xe2\x82", "string"), (0, SCRIPT, "string")], big
    assert (2, "a list", "list") in big
    assert ["SET", SCRIPT] in [s["args"][:2] for s in now["slow"]], now["slow"]
    assert {d["db"]: d["keys"] for d in now["databases"]} == {0: 3, 2: 1}
    assert 300000 < now["databases"][0]["bytes"] < 400000, now["databases"]
    assert not any(k["key"].startswith("k") for k in now["hot"]), now["hot"]
    server.expect_logged("status page: http://127.0.0.1:%d/" % server.metrics_port)
    disk = now["disk"]
    assert disk["changes"] > 3 and disk["log"] == 0 and disk["save_well"] == 1, disk
    assert now["server"]["ready"] and "exporter" in [p["process"] for p in now["processes"]]


def slowest(server):
    """One slow command is there among thousands of fast ones."""
    with server.connect() as c:
        c.command("DEBUG", "SLEEP", "0.2")
        most = ask_status(server)["history"]["names"].index("most_us")
        harness.wait_for("the slow second", lambda: any(
            s[most] > 150000 for s in ask_status(server)["history"]["samples"]))
    told_now = {c["name"]: c["most_us"] for c in ask_status(server)["commands"]}
    assert told_now["debug"] > 150000 > min(told_now.values()), told_now


def prefixes_and_clients(server):
    """Memory by what keys begin with, however many beginnings there are; and who has most."""
    with server.connect() as c, server.connect() as large:
        c.pipeline([("SET", "user:%d" % i, "x" * 1000) for i in range(3000)])
        c.pipeline([("SET", "%d:x" % i, "") for i in range(3000)])
        c.pipeline([("SET", "<b>:%d" % i, "x" * 500) for i in range(2000)])
        large.command("CLIENT", "SETNAME", "<i>large</i>")
        large.pipeline([("CLIENT", "SETINFO", "LIB-NAME", "a-library"), ("SELECT", 4)])
        large.pipeline([("MULTI",)] + [("SET", "x", "y" * 1000000)] * 5)

        def by_prefix():
            return {p["prefix"]: p for p in ask_status(server)["big"]["prefixes"]}

        def has_all():
            """A walk that began while they came has only a part of them."""
            found = by_prefix()
            return [found.get(p, {}).get("keys") for p in ("user:", "<b>:")] == [3000, 2000]
        harness.wait_for("a walk with the new keys", has_all)
        found = by_prefix()
        assert list(found)[:1] == ["user:"], found
        assert 3000000 < found["user:"]["bytes"] < 5000000, found
        assert found[None]["keys"] >= 2500 and len(found) <= 11, found
        harness.wait_for("the large client", lambda: ask_status(server)["clients"][:1] and
                         ask_status(server)["clients"][0]["name"] == "<i>large</i>")
        first = ask_status(server)["clients"][0]
        assert first["bytes"] > 4000000 and (first["db"], first["library"]) == (4, "a-library")


def refused():
    """Refused writes are counted, and an alarm names the limit that was met and how to raise it."""
    with exporting.Exporting(region_size=64 << 20, check=False) as server, server.connect() as c:
        def told_of(text):
            return [a for a in ask_status(server)["alarms"] if "refused: " + text in a]
        assert c.command("SET", "large", "x" * 2000000) == "OK"
        harness.wait_for("a sample", lambda: ask_status(server)["history"]["next"] > 0)
        assert c.command("CONFIG", "SET", "maxmemory", 1 << 20) == "OK"
        errors = c.pipeline([("SET", "r", "x" * 1000)] * 50)
        assert all(r.text.startswith("OOM ") for r in errors), errors
        harness.wait_for("the alarm",
                         lambda: told_of("maxmemory (1 MB) is reached; raise it"))
        since = ask_status(server)["history"]["next"]
        harness.wait_for("two samples", lambda: ask_status(server)["history"]["next"] > since + 1)
        history = ask_status(server)["history"]
        chart = dict(zip(history["names"], zip(*history["samples"])))
        # 50 divided by the time between two samples, a second if the exporter is not late
        assert 5 < sum(chart["refused"]) < 5000 and chart["refused"][-1] == 0, chart["refused"]
        assert 0.8 < sum(chart["refused"]) / sum(chart["errors"]) < 1.2, chart
        assert ask_status(server)["errors"] == [{"code": "OOM", "count": 50}]
        values, _ = server.metrics()
        assert values["kvstash_refused_writes_total", (("limit", "memory"),)] == 50
        assert values["kvstash_refused_writes_total", (("limit", "disk"),)] == 0
        assert c.command("CONFIG", "SET", "maxmemory", 0) == "OK" and not told_of("")
        keys = iter(range(10000))
        while c.command("SET", "key%d" % next(keys), "x" * 100000) == "OK":
            pass
        harness.wait_for("the alarm", lambda: told_of("the data have reached their limit"))
        assert "larger region-size" in told_of("the data have reached their limit")[0]
        limit = int(server.info("memory")["maxmemory_effective"])
        assert ask_status(server)["server"]["limit"] == limit < 64 << 20
        assert c.command("CONFIG", "SET", "auto-maxmemory", "no") == "OK"
        while c.command("SET", "key%d" % next(keys), "x" * 100000) == "OK":
            pass
        harness.wait_for("the alarm", lambda: told_of("the region ("))
        assert "larger region-size" in told_of("the region (")[0]


def nearly_full():
    """The alarm precedes refusals, also where the headroom is more than a tenth of the region."""
    with exporting.Exporting(region_size=32 << 20) as server, server.connect() as c:
        fitting = next(n for n in range(1000) if c.command("SET", n, "x" * 200000) != "OK")
    with exporting.Exporting(region_size=32 << 20) as server, server.connect() as c:
        def rings():
            return any("of the region is in use" in a for a in ask_status(server)["alarms"])

        for n in range(fitting - 4):
            assert c.command("SET", n, "x" * 200000) == "OK"
            assert n >= 40 or not rings()
        harness.wait_for("the alarm", rings)  # it follows the housekeeper's count of free spans
        assert c.command("SET", "more", "x" * 200000) == "OK"


def reserved_places():
    """The alarm counts the places that applications can get."""
    with exporting.Exporting() as server, server.connect() as c:
        for limit, reserved, subnets, share in (
                (100, 99, "", None), (100, 99, "127.0.0.9", "100"), (100, 98, "127.0.0.9", None),
                (100, 200, "127.0.0.9", "100"), (100, 0, "127.0.0.9", None)):
            assert c.command("CONFIG", "SET", "maxclients", limit, "maxclients-reserved", reserved,
                             "priority-subnets", subnets) == "OK"
            harness.wait_for("the alarm at %s" % share, lambda s=share: [s] * bool(s) == [
                a.split()[0] for a in ask_status(server)["alarms"] if "maxclients" in a])


def alarms(server):
    """What somebody should look at is told, and only that."""
    def told_now():
        return ask_status(server)["alarms"]

    with server.connect() as c:
        assert told_now() == []
        for policy, texts in (("noeviction", [True]), ("allkeys-lru", [])):
            def rings(p=policy):
                used = int(server.info("memory")["used_memory"])
                c.command("CONFIG", "SET", "maxmemory-policy", p, "maxmemory", int(used / 0.95))
                return ["% of the memory for data is in use" in a for a in told_now()]
            harness.wait_for(policy, lambda r=rings, t=texts: r() == t)
        c.command("CONFIG", "SET", "maxmemory", 0)
        os.mkdir(os.path.join(server.dir, "dump.rdb"))
        c.command("BGSAVE")
        harness.wait_for("the save fails", lambda: told_now() == [FAILED_SAVE])
        os.rmdir(os.path.join(server.dir, "dump.rdb"))


def browse(server, who=""):
    """The page as Chromium has it after some seconds; who: "name:password@"."""
    return exporting.browse(server.metrics_port, server.dir, who)


def draws(server):
    """Charts with lines in them, tables with rows; no text has become markup."""
    def restarts():
        history = ask_status(server)["history"]
        return history["samples"][-1][history["names"].index("restarts")]

    with server.connect() as c:
        workers.end(c, 0)
        harness.wait_for("the restart is counted", lambda: restarts() == 1)
        c.command("LPUSH", SCRIPT, "to a string")
        c.pipeline([("GET", SCRIPT)] * 5000)
        page = browse(server)
    assert '<li class="restarted"><b>worker 0</b>up, 1 restart<br>load ' in page
    assert page.index('id="processes"') < page.index('id="charts"') and ">WRONGTYPE<" in page
    assert re.search('id="state" role="status" class="good">serving<', page), page[:1000]
    lines = re.findall('<polyline class="line0" points="([^"]*)"', page)
    assert len(lines) >= 6 and max(len(points.split()) for points in lines) >= 3, lines
    body = page[page.index("<body"):page.index("<template")]
    for table in ("commands", "hot", "big", "slow", "databases", "errors", "clients", "disk",
                  "prefixes", "indexes"):
        rows = re.search('<table id="%s">.*?<tbody>(.*?)</tbody>' % table, body, re.DOTALL).group(1)
        assert rows.count("<td") > 1, (table, rows)
    assert '<section id="compressing" hidden="">' in body and "<h2>Waits</h2>" in body
    assert html.escape(SCRIPT, quote=False) in body
    assert "<img" not in body and "<script" not in body
    assert "<title>(!) kv-stash 127.0.0.1:%d</title>" % server.port in page
    assert "<li>%s</li>" % FAILED_SAVE in body
    assert "gnp.exe" in body and "\u202e" not in page, "a key turns what follows"


def draws_for_a_name_in_the_address(server):
    with server.connect() as c:
        c.command("CONFIG", "SET", "requirepass", "word")
        page = browse(server, "default:word@")
        c.command("CONFIG", "SET", "requirepass", "")
        assert ">serving<" in page, page[:1000]


def draws_compression():
    """The section has the figures of INFO, and stays while compressed values are left."""
    with exporting.Exporting("--cold-compression", "yes", "--cold-after", 0) as server:
        with server.connect() as c:
            c.pipeline([("SET", i, "value %d " % (i % 10) * 128) for i in range(1024)])
            c.command("SET", "noise", random.randbytes(1000))
        harness.wait_for("a pass over all values", lambda: {
            ("values", 1024), ("incompressible", 1)} <= ask_status(server)["compression"].items())
        assert ask_status(server)["compression"]["on"]
        server.command("CONFIG", "SET", "cold-compression", "no")
        page, shown = browse(server), ask_status(server)["compression"]
        assert shown["memory_bytes"] == int(server.info("memory")["cold_memory_bytes"]) < 200000
    assert '<section id="compressing">' in page and ">off<" in page
    assert re.search(r">\d+ KB \(1 MB stored in [\d.]+ KB\)<", page), page
    assert ">1.02 k compressed, 1 did not shrink<" in page


def draws_the_budget(server):
    budget = ask_status(server)["budget"]
    limit = int(server.info("memory")["budget_limit"])
    assert sum(item["bytes"] for item in budget["items"]) == budget["limit"] == limit
    table = browse(server).split('<table id="budget">')[1].split("</table>")[0]
    assert ">page tables<" in table and ">limit<" in table and ">compression<" not in table


def draws_role_policy_and_offload_worker():
    def read_all_keys(connection, _):
        """An offload worker exits when it has had no long command for a while."""
        connection.command("KEYS", "none*")
        time.sleep(0.2)

    with exporting.Exporting("--maxmemory-policy", "allkeys-lfu") as server:
        server.command("DEBUG", "POPULATE", 20000)
        with harness.Beside(server, read_all_keys):
            harness.wait_for("an offload worker", lambda: any(
                p.get("offload") for p in ask_status(server)["processes"]))
            page = browse(server)
        assert re.search('id="about"[^>]*>primary, version [^<]*, policy allkeys-lfu<', page)
        assert "<b>offload worker</b>" in page
        count = int(server.command("CONFIG", "GET", "workers")[1])
        assert re.findall(r"<b>worker (\d+)</b>", page) == [str(n) for n in range(count)]


def names(server):
    """A page of another site, whose name leads here, reads nothing."""
    port = server.metrics_port
    for host in "127.0.0.1:%d" % port, "localhost:%d" % port, "[::1]:%d" % port, "LocalHost":
        assert server.ask("/status", Host=host)[0] == 200, host
    for host in "example.org", "example.org:%d" % port, "127.0.0.1.example.org", "", "x" * 99:
        assert server.ask("/status", Host=host)[0] == 403, host
    assert server.ask("/ready", Host="example.org")[0] == 200


def rights(server):
    """Whoever may run the command may read the page; HTTP brings the name and the password."""
    def with_name(name, password):
        text = base64.b64encode(("%s:%s" % (name, password)).encode()).decode()
        return {"Authorization": "Basic " + text}
    with server.connect() as c:
        c.command("ACL", "SETUSER", "watcher", "on", ">secret", "+info")
        c.command("CONFIG", "SET", "requirepass", "word")
        places = "/", "/status", "/metrics"
        watcher = with_name("watcher", "secret")
        assert [server.ask(p)[0] for p in places] == [401] * 3
        assert [server.ask(p, **with_name("", "word"))[0] for p in places] == [200] * 3
        assert [server.ask(p, **with_name("default", "wrong"))[0] for p in places] == [401] * 3
        assert [server.ask(p, **watcher)[0] for p in places] == [403, 403, 200]
        assert [server.ask(p)[0] for p in ("/health", "/ready")] == [200] * 2
        c.command("CONFIG", "SET", "requirepass", "")
        assert server.ask("/status")[0] == 200


def links(server):
    """Who follows whom; and an alarm once the master has been gone for some seconds."""
    def of(which):
        return [(link["kind"], link["port"], link["state"]) for link in ask_status(which)["links"]]

    def alarm():
        return any("primary has been down" in text for text in ask_status(server)["alarms"])
    assert of(server) == []
    with harness.Kvstash() as master:
        server.command("REPLICAOF", "127.0.0.1", master.port)
        harness.wait_for("the link", lambda: of(server) == [("master", master.port, "connected")])
        assert not alarm()
        assert ask_status(server)["server"]["role"] == "replica"
    harness.wait_for("the alarm", alarm)
    server.command("REPLICAOF", "NO", "ONE")
    assert not alarm()
    with harness.Kvstash() as replica:
        replica.command("REPLICAOF", "127.0.0.1", server.port)
        harness.wait_for("the replica",
                         lambda: of(server) == [("replica", replica.port, "connected")])
        replica.command("REPLICAOF", "NO", "ONE")


def loads_of_workers(server):
    def total(name):
        return sum(p[name] for p in ask_status(server)["processes"] if p["process"] == "worker")

    with server.connect() as c, server.connect():
        harness.wait_for("two clients", lambda: total("clients") == 2)
        harness.wait_for("a load", lambda: c.command("DEBUG", "SLEEP", 0.1) and total("load") > 0.2)


def main():
    with exporting.Exporting() as server:
        told(server)
        loads_of_workers(server)
        names(server)
        rights(server)
        slowest(server)
        prefixes_and_clients(server)
        refused()
        nearly_full()
        reserved_places()
        if not shutil.which("chromium"):
            raise harness.Skip("chromium is not installed")
        alarms(server)
        draws(server)
        draws_the_budget(server)
        draws_for_a_name_in_the_address(server)
        links(server)
    draws_compression()
    draws_role_policy_and_offload_worker()


harness.run(main)
