#!/usr/bin/python3
"""quick_setting_values.py - addresses, lists and secrets get the same verdict from every source;
and the names of modules whose commands are built in are accepted."""
import os
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

# A parameter, a value, the exit status of -t, and words of its output.
VERDICTS = [
    ("masterauth", "${HIDDEN}", 0, "not expanded"),
    ("masterauth", "'HIDDEN'", 0, "with quotes"),
    ("masterauth", "HIDDEN ", 0, "a space or line break"),
    ("replica-announce-ip", "10.0.0.1:6379", 0, "neither a host name"),
    ("quorum-members", "a:1;b:2;c:3", 1, "Each member"),
    ("quorum-members", "a_1:1, [::1]:2,c/d:3", 0, "neither a host name"),
    ("prometheus-listen", ":9100", 0, "is good"),
    ("prometheus-listen", "a,b:9100", 1, "address:port"),
    ("ts-compaction-policy", "avg:1w:0", 0, "invalid and ignored"),
    ("search-default-scorer", "HAMMING", 0, "invalid and ignored"),
    ("search-max-search-results", "unlimited", 0, "invalid and ignored"),
    ("search-max-prefix-expansions", "200", 0, "no effect below"),
]
# Parameters that affect security or behaviour in Redis or Valkey, and lack that effect here.
IGNORED = [
    ("bind-source-addr", "127.0.0.3", 0, "only part of its effect in this version: Only the sent"),
    ("propagation-error-behavior", "panic", 0, "'panic', which is kept and shown, but has no eff"),
]
MODULES = {
    "JSON.GET": "rejson.so libjson.so libvalkey_json.so",
    "BF.ADD": "redisbloom.so libvalkey_bloom.so valkey-bloom.so",
    "FT.SEARCH": "redisearch.so libsearch.so valkeysearch.so",
    "TS.ADD": "redistimeseries.so",
    "VADD": "vset.so",
    "CL.THROTTLE": "libredis_cell.so",
}


def check(folder, *options, text="", **variables):
    done = subprocess.run([harness.KVSTASH, "-t", *options, "-"], input=text, text=True, cwd=folder,
                          env=dict(os.environ, **variables), capture_output=True, check=False)
    return done.returncode, done.stdout + done.stderr


def at_the_start(folder):
    for name, value, status, words in VERDICTS + IGNORED:
        forms = '%s "%s"', '%s: "%s"', '%s = "%s"; # no line break follows'
        results = [check(folder, text=form % (name, value)) for form in forms]
        results.append(check(folder, "--" + name, value))
        results.append(check(folder, **{"KVSTASH_" + name.upper().replace("-", "_"): value}))
        for got, said in results:
            assert got == status and words in said and "HIDDEN" not in said, (name, value, said)
    assert "not expanded" in check(folder, text="user ann on >${HIDDEN}")[1]
    for line in "ts-compaction-policy a b", "loadmodule redistimeseries.so COMPACTION_POLICY a":
        status, said = check(folder, text=line)
        assert status == 0 and "invalid and ignored" in said, said
    assert "is a list" in check(folder, text="timeout: [5]")[1]
    assert check(folder, text='server.listen_addr: "[::*]:7000"')[0] == 0
    assert "expanded" not in check(folder, "--requirepass", "$x{y", text="requirepass ${A}")[1]


def config_set(server):
    for name, value, _, words in VERDICTS[:4] + IGNORED:
        assert server.command("CONFIG", "SET", name, value) == "OK"
        server.expect_logged(words)
    assert "HIDDEN" not in server.read_log()
    assert "Each member" in server.command("CONFIG", "SET", *VERDICTS[4][:2]).text
    for name, value in ("bind", "127.0.0.1, 127.0.0.2"), ("rdb-skip-modules", "bf,search,"):
        assert server.command("CONFIG", "SET", name, value) == "OK"
        items = value.replace(",", " ").split()
        assert server.command("CONFIG", "GET", name)[1].decode() == " ".join(items)


def modules(server, folder):
    assert server.command("CONFIG", "GET", "bf-initial-size")[1] == b"7"
    assert None not in server.command("COMMAND", "INFO", *MODULES)
    lines = ["loadmodule /lib/" + name for names in MODULES.values() for name in names.split()]
    status, said = check(folder, text="\n".join([*lines, "json.max-path-limit 9", "search.x 1"]))
    assert status == 0 and said.count("has no effect") == 2, said


def rewrite_outside_groups(folder):
    path = os.path.join(folder, "kvstash.conf")
    with open(path, "w", encoding="ascii") as f:
        f.write("timeout = 600;\n# no line break follows")
    for before in b"600", b"700":
        with harness.Kvstash("-c", path, workers=1) as server:
            assert server.command("CONFIG", "GET", "timeout")[1] == before
            assert server.command("CONFIG", "SET", "timeout", 700) == "OK"
            assert server.command("CONFIG", "REWRITE") == "OK"


def main():
    with tempfile.TemporaryDirectory(prefix="kvstash-test-") as folder:
        harness.case(at_the_start, folder)
        harness.case(rewrite_outside_groups, folder)
        with harness.Kvstash("--bf.bloom-capacity", 7, workers=1) as server:
            harness.case(config_set, server)
            harness.case(modules, server, folder)


harness.run(main)
