#!/usr/bin/python3
"""The settings and the users' rules of the newest Redis and Valkey are accepted."""
import grp
import os
import re
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

LINES = """backupdirname "backupdir"
backup-sealed-ttl 0
hash-min-template-entries 4
hash-max-template-entries 0
hash-rdb-load-min-template-entries 0
repl-compression no
repl-compression-level 1
bgsave-default-method fork
forkless-options-supported no
preload-file ""
rdbcompression lzf
rdbcompression zstd
repl-diskless-load flushdb
cluster-slot-stats-enabled cpu
cluster-bus-port-protected-mode no
shutdown-on-sigterm failover
tls-expected-peer-name ""
off-cpu-tracking yes
bitmap-default-roaring no
stream-stats no
json-auto-create-deep-paths no
json-legacy-rdb-depth-limit no
tls-groups ""
tls-alt-cert-file ""
forkless-infrastructure-enabled yes
forkless-policy prefer-forkless
hotkeys-top-k 16
hotkeys-sampling-percentage 1
hotkeys-window-seconds 1
repl-throttling-enabled yes
priority-subnets "10.0.0.0/8 127.0.0.1/32"
priority-preemptive-poll-interval-us 2000
maxclients-reserved 8
maxmemory-scripts 10mb
cluster-replica-priority 1
"""
# To pass over these would change data or access.
REFUSED = ("json-auto-create-deep-paths yes", "tls-groups X25519", "tls-alt-cert-file other.crt",
           "tls-alt-key-file other.key", "role readers ~* +@read")


def run(*words):
    return subprocess.run(words, text=True, check=False, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=harness.START_S)


def lines(folder):
    with open(folder + "/redis.conf", "w", encoding="ascii") as f:
        f.write(LINES)
    done = run(harness.KVSTASH, "-t", f.name, "--rdbcompression", "lz4")
    assert done.returncode == 0 and "backup" not in done.stdout, done.stdout
    assert "hash-min-template-entries" in done.stdout, done.stdout
    for line in REFUSED:
        with open(folder + "/redis.conf", "w", encoding="ascii") as f:
            f.write(line + "\n")
        done = run(harness.KVSTASH, "-t", f.name)
        assert done.returncode == 1 and line.split()[0] + " is not supported" in done.stdout, line


def socket_group(folder):
    groups = [g for g in grp.getgrall() if g.gr_gid != os.getegid()
              and (os.geteuid() == 0 or g.gr_gid in os.getgroups())]
    group = groups[0] if groups else grp.getgrgid(os.getegid())
    path = folder + "/socket"
    options = ["--unixsocket", path, "--unixsocketperm", "770", "--unixsocketgroup"]
    with harness.Kvstash(*options, group.gr_name):
        assert (os.stat(path).st_gid, os.stat(path).st_mode & 0o777) == (group.gr_gid, 0o770)
    server = harness.Kvstash()
    server.port = harness.free_port()
    done = run(*server.arguments(), *options, "kvstash-none")
    server.discard()
    assert done.returncode == 1 and "'kvstash-none': no such group" in done.stdout, done.stdout
    assert not os.path.exists(path)


def rules_name_missing_commands():
    """The manual's list is true: none is served, and each command's error says so."""
    with open(harness.TOP + "/docs/reference/commands.md", encoding="utf-8") as f:
        names = re.findall(r"`([^`]+)`", f.read().split("## Missing commands")[1])
    assert len(names) > 20, names
    with harness.Kvstash() as server, server.connect() as c:
        served = c.command("COMMAND", "LIST")
        for name in names:
            rule = name.lower().replace(" ", "|")
            assert rule.encode() not in served, name
            assert c.command("ACL", "SETUSER", "u", "+" + rule, "-" + rule) == "OK", rule
            kind = "subcommand" if " " in name else "command"
            expected = "ERR unknown %s '%s': it is not supported" % (kind, name.split()[-1])
            assert c.command(*name.split()).text.startswith(expected), name
        for other in "flushslo", "info" + "x" * 200:
            assert c.command("CLUSTER", other).text.endswith("Try CLUSTER HELP."), other


def no_parameter_is_listed_as_foreign():
    with open(harness.TOP + "/master/settings/tbl_foreign.h", encoding="utf-8") as f:
        foreign = re.findall(r'^FOREIGN\("([^"]+)"', f.read(), re.M)
    with harness.Kvstash() as server:
        own = {name.decode() for name in server.command("CONFIG", "GET", "*")[::2]}
    assert len(foreign) > 20 and not own & set(foreign), own & set(foreign)


def main():
    no_parameter_is_listed_as_foreign()
    with tempfile.TemporaryDirectory() as folder:
        lines(folder)
        socket_group(folder)
    rules_name_missing_commands()


harness.run(main)
