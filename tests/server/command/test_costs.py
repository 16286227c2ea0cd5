#!/usr/bin/python3
"""What becomes long lists in a server's own books (watched keys, channels, users and their rules,
scripts, libraries of functions) costs in proportion: four times as many take four times the
work, not sixteen times.

Callgrind counts the instructions of the commands, and of reading an ACL file. It cannot run a whole
server, so processor time covers what the other processes and the kernel do."""
import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

FACTOR = 8  # between 4, in proportion, and 16, with the square
SPARE_S = 0.1  # what the server does besides, and the first touch of memory
TRIES = 3
COUNTED_FACTOR = 5  # counts have no noise; sorting takes a little more than 4
REQUEST_COST = os.path.join(harness.TOP, "build-check/tests/bench/request_cost")


def cpu_s(server):
    """Processor time of the server's processes so far."""
    total = 0
    for pid in harness.children_of(server.process.pid):
        for path in glob.glob("/proc/%d/task/*/schedstat" % pid):
            with open(path, encoding="ascii") as f:
                total += int(f.read().split()[0])
    return total / 1e9


def names(n, form="n%d"):
    return [form % i for i in range(n)]


def watch(n):
    return [["WATCH", *names(n)], ["UNWATCH"], ["WATCH", *names(n)], ["MULTI"], ["EXEC"]]


def watch_one_by_one(n):
    return [["WATCH", name] for name in names(n)] + [["UNWATCH"]]


def subscribe(n):
    return [["SUBSCRIBE", *names(n)], ["PSUBSCRIBE", *names(n, "p%d*")],
            ["UNSUBSCRIBE"], ["PUNSUBSCRIBE"]]


def prefixes(n):
    words = [w for name in names(n, "n%06d") for w in ("PREFIX", name)]
    return [["CLIENT", "TRACKING", "ON", "BCAST", *words], ["CLIENT", "TRACKING", "OFF"]]


def users(n):
    return [["ACL", "SETUSER", name, "on", "+@all", "~*"] for name in names(n)] + [
        ["ACL", "LIST"], ["ACL", "USERS"], ["ACL", "DELUSER", *names(n)]]


def rules(n):
    given = names(n, "~k%d") + names(n, "&c%d") + names(n, ">p%d")
    return [["ACL", "SETUSER", "many", *given], ["ACL", "GETUSER", "many"],
            ["ACL", "DELUSER", "many"]]


def selectors(n):
    return [["ACL", "SETUSER", "many", *names(n, "(+get ~k%d)")], ["ACL", "DELUSER", "many"]]


def scripts(n):
    return [["SCRIPT", "LOAD", "return %d" % i] for i in range(n)] + [["SCRIPT", "FLUSH"]]


def library(i):
    return "#!lua name=lib%d\nredis.register_function('f%d', function() return 1 end)" % (i, i)


def libraries(n):
    return ([["FUNCTION", "LOAD", library(i)] for i in range(n)] +
            [["FUNCTION", "LIST"], ["FCALL", "f1", "0"]] +
            [["FUNCTION", "DELETE", "lib%d" % i] for i in range(0, n, 2)] + [["FUNCTION", "FLUSH"]])


def restore(n, server):
    """Libraries that come all at once."""
    with server.connect() as c:
        c.pipeline([["FUNCTION", "LOAD", library(i)] for i in range(n)])
        dump = c.command("FUNCTION", "DUMP")
        c.command("FUNCTION", "FLUSH")
    return [["FUNCTION", "RESTORE", dump, how] for how in ("APPEND", "REPLACE", "FLUSH")] + [
        ["FUNCTION", "FLUSH"]]


def users_file(n, server):
    with open(os.path.join(server.dir, "users.acl"), "w", encoding="ascii") as f:
        f.write("".join("user %s on nopass ~* &* +@all\n" % u for u in ["default", *names(n)]))
    return [["ACL", "LOAD"], ["ACL", "LOAD"]]


def functions(n):
    code = ["#!lua name=many", "local function f() end"]
    code += ["redis.register_function('f%d', f)" % i for i in range(n)]
    return [["FUNCTION", "LOAD", "\n".join(code)], ["FUNCTION", "FLUSH"]]


CASES = ((watch, 20000), (watch_one_by_one, 5000), (subscribe, 5000), (users, 500),
         (rules, 4000), (selectors, 500), (scripts, 2000), (libraries, 500), (functions, 4000),
         (prefixes, 4000), (restore, 500), (users_file, 4000))


def run_once(server, case, n):
    with server.connect() as c:
        requests = case(n, server) if case in (restore, users_file) else case(n)
        before = cpu_s(server)
        if case is subscribe:
            c.send_raw(b"".join(harness.encode(*r) for r in requests))
            for _ in range(4 * n):
                c.read()
        else:
            for reply in c.pipeline(requests):
                assert not isinstance(reply, harness.Error), (case.__name__, reply)
        return cpu_s(server) - before


def instructions(*command):
    """The count of a command under callgrind, and its output."""
    done = subprocess.run(["valgrind", "--tool=callgrind", "--callgrind-out-file=/dev/null",
                           *command], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr[-2000:]
    return int(re.search(r"Collected : (\d+)", done.stderr)[1]), done.stdout


def count_once(server, case, n):
    if case is users_file:  # ACL LOAD needs a master, but reads the file as a start does
        users_file(n, server)
        return instructions(harness.KVSTASH, "--test-config", "--aclfile",
                            os.path.join(server.dir, "users.acl"))[0]
    requests = case(n, server) if case is restore else case(n)
    with tempfile.NamedTemporaryFile() as file:
        file.writelines(harness.encode(*r) for r in [["COUNT"], *requests, ["COUNT"]])
        file.flush()
        count, output = instructions("--toggle-collect=run_counted", REQUEST_COST, file.name)
    assert output.endswith("counted: ok\n"), (case.__name__, output[-500:])
    return count


def counts_grow_in_proportion(server):
    if not shutil.which("valgrind") or not os.path.exists(REQUEST_COST):
        print("skipped: counting needs valgrind and %s (.ci/run all has both)" % REQUEST_COST)
        return
    for case, n in CASES:
        if case in (subscribe, prefixes):  # they need a connection, which request_cost lacks
            continue
        fixed = count_once(server, case, 2)  # it would hide a square
        few, many = (count_once(server, case, size) - fixed for size in (n // 4, n))
        print("%-18s %6d: %11d instructions, %6d: %11d" % (case.__name__, n // 4, few, n, many),
              flush=True)
        assert many < COUNTED_FACTOR * few, "%s: faster than its number" % case.__name__


def main():
    server = harness.Kvstash("--aclfile", "users.acl", workers=1)
    users_file(0, server)
    with server:
        counts_grow_in_proportion(server)
        for case, n in CASES:
            run_once(server, case, n)
            for _ in range(TRIES):
                few, many = run_once(server, case, n), run_once(server, case, 4 * n)
                if many < FACTOR * few + SPARE_S:
                    break
            print("%-18s %6d: %4.0f ms, %6d: %5.0f ms"
                  % (case.__name__, n, few * 1e3, 4 * n, many * 1e3), flush=True)
            assert many < FACTOR * few + SPARE_S, "%s: faster than its number" % case.__name__


if os.path.exists("/proc/self/schedstat"):
    harness.run(main)
else:
    print("skipped: the kernel does not tell the processor time of threads (schedstat)")
