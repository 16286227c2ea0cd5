#!/usr/bin/python3
"""The status page in an open tab: its figures are right, a reader can select text and log in, and
alerts that stay the same are not rewritten."""
import json
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import browser  # noqa: E402
import exporting  # noqa: E402
import harness  # noqa: E402
import sample_values  # noqa: E402
import seeds  # noqa: E402

MB = 1 << 20


def status(server):
    return json.loads(server.ask("/status")[2])


def expect_exact_sizes(server, keys):
    """The ten largest keys, and the sum of all, are those of MEMORY USAGE without sampling."""
    def agree():
        sizes = [server.command("MEMORY", "USAGE", key, "SAMPLES", 0) for key in keys]
        told = status(server)
        return (sorted(sizes, reverse=True)[:10] == [k["bytes"] for k in told["big"]["keys"]] and
                sum(sizes) == sum(p["bytes"] for p in told["big"]["prefixes"]) ==
                told["databases"][0]["bytes"])
    harness.wait_for("exact sizes", agree)


def one_large_element_among_many(tab, server):
    tab.shows("#big", "no keys")
    ways = {"hash": lambda i, v: ("HSET", "hash", i, v),
            "list": lambda _, v: ("RPUSH", "list", v),
            "set": lambda i, v: ("SADD", "set", "%d%s" % (i, v)),
            "zset": lambda i, v: ("ZADD", "zset", i, "%d%s" % (i, v)),
            "stream": lambda _, v: ("XADD", "stream", "*", "f", v)}
    with server.connect() as c:
        c.command("SET", "string", "x" * MB)
        for n, add in enumerate(ways.values()):
            c.pipeline([add(i, "x" * (2 + n) * MB if i == 7777 else "short") for i in range(20000)])
    expect_exact_sizes(server, ["string", *ways])
    assert status(server)["big"]["keys"][-1]["key"] == "string"
    tab.shows("#big-age", "as scanned in the last ")
    server.command("FLUSHALL")


def values_of_all_types(_, server):
    with server.connect() as c:
        for commands in sample_values.generate(seeds.generator(), 200000).values():
            c.pipeline(commands)
        expect_exact_sizes(server, c.command("KEYS", "*"))
    server.command("FLUSHALL")


def collections_change_during_the_scan(_, server):
    """They shrink, grow, go and change their type, and the scan still comes to its end."""
    draw = seeds.generator()

    def change(connection, _):
        key, many = "k%d" % draw.randrange(3), range(draw.choice((2, 40000)))
        connection.pipeline(draw.choice((
            [("DEL", key), ("RPUSH", key, *many)], [("DEL", key), ("HSET", key, *many)],
            [("DEL", key), ("ZADD", key, *many)], [("LTRIM", key, 9000, -1)], [("DEL", key)],
            [("RPUSH", key, *many)], [("SET", key, 1)])))

    with harness.Beside(server, change):
        for n in range(3):
            server.command("SET", "mark%d" % n, "x")
            harness.wait_for("a whole scan", lambda n=n: "mark%d" % n in [
                k["key"] for k in status(server)["big"]["keys"]])
    server.command("FLUSHALL")


def long_keys_with_one_beginning(_, server):
    def ask(connection, turn):
        connection.pipeline([("GET", "hot")] + [
            ("GET", "u" * 200 + "%09d" % (9 * turn + i)) for i in range(9)])
        time.sleep(0.01)

    with harness.Beside(server, ask):
        harness.wait_for("a hot key", lambda: "hot" in [k["key"] for k in status(server)["hot"]])
        assert not [k for k in status(server)["hot"] if k["key"].startswith("u")]


def one_slow_command(tab, server):
    dot = """[...document.querySelectorAll('.chart')].filter((c) => c.innerText.includes('Latency'))
        .flatMap((c) => [...c.querySelectorAll('.dot')])
        .some((d) => getComputedStyle(d).strokeLinecap === 'round')"""
    with server.connect() as c:
        time.sleep(2.5)  # the seconds around it have no command
        c.command("DEBUG", "SLEEP", 0.05)
        harness.wait_for("a dot in the chart", lambda: tab.value(dot))


def texts_of_clients(tab, server):
    with server.connect() as c:
        c.pipeline([("SET", "two  blanks", 1), ("SET", "", 1), ("CLIENT", "SETNAME", "n" * 5000)])
        tab.shows("#big", "two  blanks")
        tab.shows("#big", "(empty)")
        tab.shows("#clients", "n…")
        tab.expect_to_fit_a_telephone()
        tab.resize(browser.WIDE)
    server.command("FLUSHALL")


def a_selection_stays(tab, server):
    """Also while its row changes its number and its place."""
    server.command("MSET", "chosen", "x" * 100, "first", "x" * 1000, "last", "x")
    tab.shows("#big", "chosen")
    tab.value("""getSelection().selectAllChildren(
        [...document.querySelectorAll('#big bdi')].find((b) => b.innerText === 'chosen'))""")
    for size, row in (5000, "first"), (0, "last"):
        server.command("MSET", "chosen", "x" * size, "last", "x" * 500)
        tab.shows("#big tbody tr:%s-child" % row, "chosen")
        assert tab.value("getSelection().toString()") == "chosen"


def alerts_are_not_rewritten(tab, server):
    server.command("REPLICAOF", "127.0.0.1", harness.silent_port())
    server.command("CONFIG", "SET", "replica-serve-stale-data", "no")
    tab.shows("#alarms", "the link to the primary has been down")
    assert tab.count_changes("#alarms", 3) == 0 == tab.count_changes("#state", 2)
    assert tab.count_changes("#about", 3) > 0, "the page is not drawn at all"
    tab.value("void (window.kept = document.querySelector('#alarms li:last-child'))")
    server.command("CONFIG", "SET", "replica-serve-stale-data", "yes")
    tab.expect_headline("serving", True)
    assert tab.value("kept.isConnected")
    server.command("REPLICAOF", "NO", "ONE")


def a_login_in_an_open_tab(tab, server):
    tab.hold_logins()
    with server.connect() as c:
        c.command("ACL", "SETUSER", "watcher", "on", ">secret", "+slowlog|get")
        c.command("CONFIG", "SET", "requirepass", "word")
        tab.expect_headline("login required")
        tab.count_changes("#state", 8)  # somebody types slowly
        assert len(tab.logins) == 1, "the page has closed the dialog, and opened another"
        tab.answer_login("watcher", "secret")
        tab.expect_headline("serving", True)
        tab.shows("#clients", "may not run CLIENT LIST")
        c.command("ACL", "SETUSER", "watcher", "resetpass", ">another")
        tab.expect_headline("login required")
        tab.answer_login()
        tab.expect_headline("reload the page to log in")
        tab.count_changes("#state", 3)
        assert len(tab.logins) == 2, "the dialog returns after Cancel"
        c.command("CONFIG", "SET", "requirepass", "")
        tab.expect_headline("serving", True)


def main():
    with browser.Tab() as tab, exporting.Exporting() as server:
        tab.open(server.metrics_port)
        for case in (one_slow_command, one_large_element_among_many, values_of_all_types,
                     collections_change_during_the_scan, long_keys_with_one_beginning,
                     texts_of_clients, a_selection_stays, alerts_are_not_rewritten,
                     a_login_in_an_open_tab):
            print(case.__name__, flush=True)
            case(tab, server)


harness.run(main)
