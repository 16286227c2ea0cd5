#!/usr/bin/python3
"""test_leader_port.py - the tests of a single server also pass through a group's leader-port.

The first server of such a test becomes a group of one member, without etcd, and the test gets the
leader-port in place of the server's port.

    test_leader_port.py                 a few short programs
    test_leader_port.py all             the programs on commands, clients, scripts and search
    test_leader_port.py PROGRAM [WORD ...]
"""
import glob
import os
import runpy
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

TESTS = os.path.join(harness.TOP, "tests", "server")
FEW = "search/quick_commands.py", "command/quick_throttle.py"
FOLDERS = "clients", "command", "lua", "search"
# A server with one of these has another role, or another way in, than a group's primary.
STAYS_SINGLE = {"--replicaof", "--cluster-enabled", "--quorum-members", "--tls-port", "--port"}
COUNTS_CLIENTS = "the sentinel's connections are clients too"
REPLICATES = "it makes the primary a replica of a server outside the group"
# Functions whose expectations do not hold for a group, with the reasons.
LEFT_OUT = {
    "quick_json_cbor.py": {"check_full_copy": REPLICATES},
    "quick_later_admin.py": {"least_recently_modified": "used_memory includes the backlog"},
    "quick_newer_options.py": {
        "replies_are_as_expected": COUNTS_CLIENTS,
        "clients_are_counted": COUNTS_CLIENTS,
        "replicas_send_clients_on": REPLICATES,
    },
    "quick_server.py": dict.fromkeys(
        ["monitor_shows_all_workers", "statistics_of_all_workers"], COUNTS_CLIENTS
    ),
    "test_clients.py": dict.fromkeys(
        ["clients_of_all_workers", "monitor_order", "death_of_a_worker"], COUNTS_CLIENTS
    ),
    "test_trouble.py": {
        "changes_in_full_region": "the replicas' copy of its 1.8 MB DEL may exceed the headroom"
    },
    "test_types_page.py": {"main": "it builds its own server, without a sentinel"},
    "test_pubsub.py": dict.fromkeys(
        ["one_client_is_equal", "workers_share_channels"], "PUBSUB lists the sentinel's channel"
    ),
}


class GroupOfOne(harness.Kvstash):
    own_port = None  # stays over restarts, because the group stores its list of members

    def is_single(self):
        """A second server mostly becomes a replica of the first, which another group may not."""
        is_second = not self.own_port and any(
            isinstance(s, GroupOfOne) and s.own_port and s.process and s.is_running()
            for s in harness.servers
        )
        return is_second or self.program or STAYS_SINGLE & set(self.options)

    def arguments(self):
        words = super().arguments()
        if self.is_single():
            return words
        self.own_port = self.own_port or harness.free_port()
        words[words.index("--port") + 1] = str(self.own_port)
        return [
            *words,
            *("--group", "one", "--quorum-members", "127.0.0.1:%d" % self.own_port),
            *("--leader-port", str(self.port), "--sentinel-port", str(harness.free_port())),
            *("--sentinel-engine", "http://127.0.0.1:%d" % harness.silent_port()),
            *("--sentinel-down-after-milliseconds", "600000"),
        ]


def run_without_left_out(main, run=harness.run):
    for name, reason in LEFT_OUT.get(os.path.basename(sys.argv[0]), {}).items():
        assert name in main.__globals__, name
        print("left out: %s, because %s" % (name, reason))
        main.__globals__[name] = lambda *_: None
    run(main.__globals__.get(main.__name__, main))


def run_programs(names):
    failed = []
    for name in names:
        command = [sys.executable, __file__, os.path.join(TESTS, name)]
        print("---- " + name, flush=True)
        if subprocess.run(command, check=False).returncode != 0:
            failed.append(name)
    assert not failed, failed


def all_programs():
    patterns = ["%s/%s_*.py" % (folder, kind) for folder in FOLDERS for kind in ("quick", "test")]
    return sorted(name for pattern in patterns for name in glob.glob(pattern, root_dir=TESTS))


if sys.argv[1:] in ([], ["all"]):
    harness.run(lambda: run_programs(all_programs() if sys.argv[1:] else FEW))
harness.Kvstash, harness.run = GroupOfOne, run_without_left_out
del sys.argv[0]
sys.path.insert(0, os.path.dirname(os.path.abspath(sys.argv[0])))
runpy.run_path(os.path.abspath(sys.argv[0]), run_name="__main__")
