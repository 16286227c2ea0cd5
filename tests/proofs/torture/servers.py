"""servers.py - the servers of a run: one alone, a primary and a replica, or two nodes of a cluster.

A server keeps its port through restarts, and runs a link to its program, which an upgrade replaces.
"""
import contextlib
import os
import re
import signal
import subprocess

import cluster
import cluster_nodes
import connection
import crashes
import harness
import log_disk
import plan as plans
import successor
import tap

# A server has found its data damaged, or has not been able to repeat a logged command.
VERDICT = re.compile(r"(damage|faults|failed with an error|switched off|CRITICAL).*")
ROUTINE = re.compile(r"(.* \* admin command: .*\n)*")
HELPERS = ("PERSISTER", "REPLICATOR", "COOLER")  # processes with crash points, beside the workers
# Logs stay until a moment replaces them, and streams forget no ids while they are compared.
OWN = {"bind": "127.0.0.1", "auto-aof-rewrite-percentage": 0, "stop-writes-on-bgsave-error": "no",
       "aof-keep-max-size": 0, "stream-idmp-duration": 86400}


class Redis(harness.Redis):
    def open_connection(self, **more):
        return connection.Connection(self.port, **more)


class Server(harness.Kvstash):
    def __init__(self, name, settings, workers, region_bytes, program=harness.KVSTASH):
        super().__init__(workers=workers, region_size=region_bytes, check=False)
        self.name, self.announced, self.settings = name, None, dict(settings)
        os.rename(self.dir, folder := os.path.join(os.path.dirname(self.dir), name))
        self.dir, self.log_path = folder, folder + "/log"
        self.port = harness.free_port()
        self.program = os.path.join(self.dir, "kvstash")
        self.install(program)
        self.log_read = 0  # characters that check_log has looked at
        self.tap = None  # of a server whose disk may be slow
        self.log_disk = None  # of one that may have the default log

    @property
    def has_default_log(self):
        """It may be paused."""
        return self.settings["appendonly"] == "auto" and self.log_disk is not None

    @property
    def has_log(self):
        return self.settings["appendonly"] == "yes" or self.has_default_log

    def install(self, program):
        """A node of a cluster runs the other two, and looks for them beside its own."""
        for ending in "", "-sentinel", "-cli":
            os.symlink(os.path.abspath(program) + ending, self.program + ".new")
            os.rename(self.program + ".new", self.program + ending)

    def open_connection(self, **more):
        return connection.Connection(self.port, **more)

    def launch(self):
        self.begun = len(self.read_log())
        settings = {**OWN, **self.settings}
        if settings.get("appendonly") == "auto":  # the last release does not know this word
            del settings["appendonly"]
        words = [*self.arguments(), *map(str, plans.options(settings))]
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=subprocess.STDOUT, cwd=self.dir,
                                            env=self.tap and self.tap.environment(self.dir))

    def await_start(self):
        assert self._wait_ready(), "%s does not start: %s" % (self.name, self.read_log()[-600:])

    def start(self):
        self.launch()
        self.await_start()

    def ask(self, *words, db=0):
        """Sends the command again if its connection ends, or if the server cannot run it yet."""
        def is_answered():
            assert self.is_running(), "%s has ended: %s" % (self.name, self.read_log()[-600:])
            with contextlib.suppress(ConnectionError, EOFError), self.connect(greets=False) as c:
                assert not db or c.command("SELECT", db) == "OK"
                replies.append(c.command(*words))
            return replies

        replies = []
        harness.wait_for("%s answers %s" % (self.name, words[0]), is_answered)
        return replies[-1]

    def must(self, *words, db=0):
        reply = self.ask(*words, db=db)
        assert not isinstance(reply, harness.Error), "%s: %s: %s" % (self.name, words, reply.text)
        return reply

    def info(self, *sections):
        lines = self.must("INFO", *sections).decode(errors="replace").split("\r\n")
        return dict(line.split(":", 1) for line in lines if ":" in line)

    def configure(self, settings):
        """Also for its later starts. Returns whether the server has taken the settings."""
        taken = self.ask("CONFIG", "SET", *(w for item in settings.items() for w in item)) == "OK"
        self.settings.update(settings if taken else {})
        return taken

    def set_disk_rate(self, bytes_per_s):
        """For snapshots; 0: no limit."""
        if self.tap:
            self.tap.set_write_rate(bytes_per_s)

    def hurry(self):
        """Its snapshots are no longer drawn out."""
        self.set_disk_rate(0)
        self.must("CONFIG", "SET", "rdb-key-save-delay", 0)

    def spare_helpers(self):
        """Disarms their crash points, before a save or an upgrade that must succeed."""
        for helper in HELPERS:
            self.ask("DEBUG", "CRASH-POINT", 2**62, helper)

    def upgrade(self, begins):
        """To the program under test. begins(server, goes_on) is called after the signal."""
        self.spare_helpers()
        self.install(harness.KVSTASH)
        since = len(self.read_log())
        self.process.send_signal(signal.SIGUSR2)
        begins(self, lambda: successor.TOOK_OVER not in self.read_log()[since:])
        answer = re.compile(successor.TOOK_OVER + "|does not take over: (.*)")
        harness.wait_for("the answer to SIGUSR2", lambda: answer.search(self.read_log(), since))
        if refusal := answer.search(self.read_log(), since)[1]:
            # Only a replica that loads a full sync may refuse (docs/upgrades.md).
            assert "is incomplete" in refusal and self.info()["role"] == "slave", refusal
            harness.wait_for("its full sync", lambda: self.info()["master_link_status"] == "up")
            self.process.send_signal(signal.SIGUSR2)
            self.expect_logged(successor.TOOK_OVER, since)

    def check_log(self):
        text = self.read_log()
        news, self.log_read = text[self.log_read:], len(text)
        if ROUTINE.fullmatch(news):
            return
        super().check_log()
        verdict = VERDICT.search(news)
        assert not verdict, "%s logs: ... %s" % (self.name, verdict[0])
        assert not crashes.undeclared(), "undeclared crash: %s" % crashes.undeclared()[0]

    def save_evidence(self):
        """After a failure: where its processes wait, its figures and its data, as far as it still
        answers."""
        with contextlib.suppress(OSError), open(self.dir + "/processes", "wb") as processes:
            for pid in self.process.pid, *harness.children_of(self.process.pid):
                for name in "stat", "wchan", "syscall", "stack":
                    with contextlib.suppress(OSError), open("/proc/%d/%s" % (pid, name), "rb") as f:
                        processes.write(f.read() + b"\n")
        with contextlib.suppress(OSError, EOFError), self.connect(timeout=10) as c, \
                open(self.dir + "/info", "wb") as info:
            for reply in c.pipeline([["INFO", "everything"], ["CLIENT", "LIST"]]):
                info.write(reply if isinstance(reply, bytes) else b"%a" % reply)
            c.command("CONFIG", "SET", "rdb-key-save-delay", 0)
            if not os.path.exists(self.dir + "/dump.rdb"):
                c.command("SAVE")

    def discard(self):
        """Leaves the folder, which the run removes if it passes."""
        if self.process and self.is_running():
            self.kill_everything()
        self.log = self.read_log()
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.region)


class Single:
    tag = b""  # in front of each key
    databases = 4
    replica = None

    def __init__(self, plan, program):
        self.plan, self.program, self.servers = plan, program, []
        self.primary = self.add("primary")

    def add(self, name, **more):
        plan = self.plan
        server = Server(name, {**plan.settings, **plan.limits, **more}, plan.workers,
                        plan.region_bytes, self.program)
        server.tap = tap.Tap(server.dir) if plan.has_slow_disk or plan.has_default_log else None
        if plan.has_default_log:
            server.log_disk = log_disk.LogDisk(server.dir, server.tap)
        self.servers.append(server)
        server.start()
        return server

    def settle(self):
        """Waits until the servers have found each other again."""


class Pair(Single):
    def __init__(self, plan, program):
        super().__init__(plan, program)
        self.replica = self.add("replica", replicaof="127.0.0.1 %d" % self.primary.port)
        self.catch_up()

    def catch_up(self):
        self.primary.hurry()
        self.replica.set_disk_rate(0)
        harness.wait_for("the replica has all writes", self._has_caught_up)

    def _has_caught_up(self):
        offset = int(self.primary.info("replication")["master_repl_offset"])
        link = self.replica.info("replication")
        return link.get("master_link_status") == "up" and int(link["slave_repl_offset"]) >= offset

    def swap(self):
        self.primary, self.replica = self.replica, self.primary
        if self.replica.log_disk:  # a full sync may replace its data
            self.replica.log_disk.note_promise({})
        self.primary.must("REPLICAOF", "NO", "ONE")
        self.replica.must("REPLICAOF", "127.0.0.1", self.primary.port)
        del self.primary.settings["replicaof"]
        self.replica.settings["replicaof"] = "127.0.0.1 %d" % self.primary.port


class Cluster(Single):
    """All keys have one slot. The node that has it is the primary."""
    tag = b"{t}"
    databases = 1
    slot = cluster.slot_of("t")

    def __init__(self, plan, program):
        super().__init__(plan, program)
        self.other = self.add("other")
        cluster_nodes.meet(self.other, self.primary)
        # Each node keeps a slot that never moves, or it would become a replica.
        for node, first, last in (self.other, 0, 0), (self.primary, 1, cluster.SLOTS - 1):
            harness.wait_for("it takes slots", lambda: node.ask(
                "CLUSTER", "ADDSLOTSRANGE", first, last) == "OK" or self.has(node, first))
        self.settle()

    def add(self, name):
        return super().add(name, **{"cluster-enabled": "yes", "cluster-port": cluster.agent_port()})

    def has(self, node, slot):
        ranges = node.ask("CLUSTER", "SLOTS")
        return isinstance(ranges, list) and any(
            first <= slot <= last and owner[1] == node.port for first, last, owner, *_ in ranges)

    def settle(self):
        harness.wait_for("the cluster serves", lambda: all(
            b"cluster_state:ok" in node.must("CLUSTER", "INFO") for node in self.servers) and
            isinstance(self.primary.ask("EXISTS", self.tag), int))


SHAPES = {"single": Single, "pair": Pair, "cluster": Cluster}
