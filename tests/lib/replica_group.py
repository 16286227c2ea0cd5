"""replica_group.py - servers of one group, each with a port, a configuration file and a directory
that outlive its restarts."""
import contextlib
import os
import shutil
import signal
import socket
import subprocess

import harness  # noqa: E402


SHORT_S = 0.5
ANSWER_S = 15


def is_held(server, *command):
    """True: there is no answer for a while, or the primary says that it may give none."""
    try:
        with server.connect(timeout=SHORT_S) as c:
            got = c.command(*command)
        return isinstance(got, harness.Error) and got.text.startswith("MASTERDOWN")
    except TimeoutError:
        return True


def freeze(server, signal_):
    """All processes of a server are stopped, or go on."""
    for pid in [server.process.pid] + harness.children_of(server.process.pid):
        with contextlib.suppress(ProcessLookupError):  # it has just ended
            os.kill(pid, signal_)


class Member:
    """A server that keeps its port and its configuration file over restarts. place: the machine
    that it is on (machines.py), port: there."""

    def __init__(self, kind, *more, place=None, port=6379):
        self.kind, self.server = kind, harness.Kvstash() if kind == "kvstash" else harness.Redis()
        self.program = harness.KVSTASH if kind == "kvstash" else "redis-server"
        self.place, self.dir = place, self.server.dir
        self.address = place.address if place else "127.0.0.1"
        self.port = port if place else harness.free_port()
        self.at = (self.address, self.port)
        self.file = os.path.join(self.dir, "server.conf")
        lines = [
            "port %d" % self.port,
            "dir %s" % self.dir,
            "save \"\"",
            "enable-debug-command yes",
            "logfile %s/log" % self.dir,
            "repl-ping-replica-period 1",
            "bind %s" % self.address,
            "protected-mode no",
            *more,
        ]
        if kind == "redis-server":
            lines += ["repl-diskless-sync-delay 0"]
        else:
            lines += ["workers 2", "region %s" % self.server.region, "region-size 256mb"]
        self.write(lines)
        self.lines = lines
        self.process, self.password = None, ""

    def append(self, line):
        """To its configuration file, for its next start."""
        self.lines.append(line)
        self.write(self.lines)

    def use_default_files(self):
        """`save` and `appendonly` have their defaults from its next start on."""
        self.lines = [line for line in self.lines if line.split()[0] not in ("save", "appendonly")]
        self.write(self.lines)

    def move(self):
        """It has another address from its next start on."""
        self.port = harness.free_port()
        self.at = (self.address, self.port)
        self.lines[0] = "port %d" % self.port
        self.write(self.lines)

    def forget(self):
        """Its region is lost, as when the power fails."""
        os.unlink(self.server.region)

    def write(self, lines):
        with open(self.file, "w", encoding="utf-8") as f:
            f.write("\n".join(lines) + "\n")

    def spawn(self, *options):
        """Starts it, and does not wait."""
        enter = self.place.enter if self.place else []
        with open(os.path.join(self.dir, "out"), "ab") as out:
            self.process = subprocess.Popen(
                [*enter, self.program, self.file, *options], stdout=out, stderr=out, cwd=self.dir
            )

    def start(self, primary=None, *options):
        follow = ["--replicaof", primary.address, str(primary.port)] if primary else []
        begun = len(self.server.read_log())
        self.spawn(*follow, *options)
        # workers may answer before the replicator has read kvstash.token
        harness.wait_for("it is ready", lambda: harness.READY in self.server.read_log()[begun:])
        harness.wait_for("%s answers" % self.kind, self.answers)

    def connect(self, **more):
        return harness.Connection(self.port, address=self.address, **more)

    def command(self, *args):
        with self.connect(timeout=ANSWER_S) as c:
            if self.password:
                assert c.command("AUTH", self.password) == "OK"
            return c.command(*args)

    def answers(self):
        try:
            got = self.command("PING")
            return got == "PONG" or got.text.startswith("MASTERDOWN")
        except (OSError, EOFError):
            return False

    def everybody(self):
        return [self.process.pid] + harness.children_of(self.process.pid)

    def kill(self):
        pids = self.everybody()
        os.kill(self.process.pid, signal.SIGKILL)
        self.process.wait(harness.STOP_S)
        harness.wait_for("all are dead", lambda: all(harness.is_gone(p) for p in pids))

    def freeze(self, signal_):
        freeze(self, signal_)

    def info(self, section="replication"):
        lines = self.command("INFO", section).decode().split("\r\n")
        return dict(line.split(":", 1) for line in lines if ":" in line)

    def is_held(self, *command):
        return is_held(self, *command)

    def log(self):
        with open(os.path.join(self.dir, "log"), encoding="utf-8") as f:
            return f.read()

    def expect_logged(self, words):
        """By the case that runs (harness.run_cases)."""
        harness.wait_for("%r in the log" % words, lambda: words in self.log()[self.server.earlier:])

    def end(self):
        if self.process and self.process.poll() is None:
            self.freeze(signal.SIGCONT)
            self.process.terminate()
            self.process.wait(harness.STOP_S)
        self.server.discard()


# ---- a group whose members vote who leads (quorum-members) ---------------------------------------


def facts_of(member):
    """{}: it has closed the connection, as it does when its role changes."""
    with contextlib.suppress(EOFError, ConnectionError):
        return member.info()
    return {}


def leads(member):
    return facts_of(member).get("quorum_leads") == "1"


def wipe(server):
    """Its disk is lost. The configuration and the server's log stay."""
    for name in set(os.listdir(server.dir)) - {"server.conf", "log"}:
        path = os.path.join(server.dir, name)
        (shutil.rmtree if os.path.isdir(path) else os.unlink)(path)


def follows(member, primary):
    facts = facts_of(member)
    return (facts.get("master_port"), facts.get("master_link_status")) == (str(primary.port), "up")


def has_list(member, names):
    """Are these the members in force there?"""
    return facts_of(member).get("quorum_list") == names


def is_told(member, *command):
    """False: a primary that is deposed at this moment has closed its clients, perhaps before it
    read the command; or it loads a copy."""
    with contextlib.suppress(EOFError, ConnectionError):
        told = member.command(*command)
        return not (isinstance(told, harness.Error) and told.text.startswith("LOADING"))
    return False


def wait_for_lease(primary):
    """A link is up before its replica has acknowledged anything. A client waits for that for 0.7 s
    only, and then gets MASTERDOWN. A server without quorum-members is not waited for."""
    harness.wait_for("a lease", lambda: facts_of(primary).get("quorum_answers") != "0")


def follow(primary, *members):
    for m in members:
        order = "REPLICAOF", "127.0.0.1", primary.port
        harness.wait_for("%d takes orders" % m.port, lambda m=m, o=order: is_told(m, *o))
        harness.wait_for("%d follows" % m.port, lambda m=m: follows(m, primary))
    wait_for_lease(primary)


def lead(member):
    """On a busy machine the answer comes before the copy of what it lacks; it leads then, too."""

    def takes_order():
        """False: it has stood for election by itself, and loads a copy."""
        told = member.command("REPLICAOF", "NO", "ONE")
        if told != "OK" and told.text.startswith("LOADING"):
            return False
        assert told == "OK" or "unless REPLICAOF names another" in told.text, told
        return True

    harness.wait_for("it takes the order", takes_order)
    harness.wait_for("it leads", lambda: leads(member))


def vote(members, host="127.0.0.1"):
    """From their next start on."""
    names = " ".join("%s:%d" % (host, m.port) for m in members)
    for m in members:
        m.append("quorum-members %s" % names)


def elected(*members):
    """The one that they choose by themselves after their start. Until a majority follows it,
    another candidate may replace it."""

    def answers(member):
        return facts_of(member).get("quorum_answers") == "1"

    found = []
    harness.wait_for("a leader", lambda: found.extend(filter(answers, members)) or found)
    return found[0]


def led(group):
    """Its members, the primary first, whom the others follow."""
    harness.wait_for("a leader", lambda: any(leads(m) for m in group))
    primary = next(m for m in group if leads(m))
    others = [m for m in group if m is not primary]
    follow(primary, *others)
    return [primary, *others]


def make_group(n, *more):
    """So many members; the first one leads, and the others follow it. more: lines of their
    configuration."""
    members = [Member("kvstash", *more) for _ in range(n)]
    vote(members)
    members[0].start()
    for m in members[1:]:
        m.start(members[0])
    harness.wait_for("a leader", lambda: leads(members[0]))
    harness.wait_for("its followers", lambda: all(follows(m, members[0]) for m in members[1:]))
    wait_for_lease(members[0])
    return members


# ---- sentinels that have lost the group ----------------------------------------------------------


def expect_greeting(server, port, wrap=lambda sock: sock):
    """A server of quorum-members tells a sentinel its group, and that it has this port itself.
    wrap: makes the sentinel's connection one over TLS."""
    names = server.command("CONFIG", "GET", "quorum-members")[1].decode()
    own = "127.0.0.1/%d/%s" % (port, server.info("server")["run_id"])
    group_id = "id=" + server.info()["quorum_group_id"]
    expected = harness.encode("SENTINEL", "GREET", own, group_id, "mymaster", *names.split())
    with socket.create_server(("127.0.0.1", 0)) as sentinel:
        at = "127.0.0.1:%d" % sentinel.getsockname()[1]
        assert b"engine:one" in server.command("KVSTASH", "ENGINE", "", "one")
        assert b"leases_ms:4000" in server.command(
            "KVSTASH", "GROUP", "one", names, "", "mymaster", 4000, at
        )
        sentinel.settimeout(harness.REPLY_S)
        with wrap(sentinel.accept()[0]) as greeted:
            greeted.settimeout(harness.REPLY_S)
            said = b""
            while len(said) < len(expected):
                more = greeted.recv(len(expected))
                assert more, said
                said += more
    assert said == expected, said
    assert b"sentinels:\r\n" in server.command("KVSTASH", "ENGINE", "one", "")
