"""node.py - a host with a server, a sentinel or both, of kv-stash or of Redis."""
import contextlib
import glob
import json
import os
import pathlib
import re
import signal
import socket
import struct

import cluster_etcd
import harness
import promises
from host import Host

PORT, SENTINEL_PORT, HTTP_PORT = 6379, 26379, 9121
REPLY_S = 4


class Node(Host):
    """program: the path of a server; kv-stash's sentinel and the tools lie beside it."""

    def __init__(self, network, number, program):
        super().__init__(network, number)
        self.is_redis = "kvstash" not in os.path.basename(program)
        self.lines = {}  # {"server" or "sentinel": the configuration that a new disk gets}
        self.processes = {}  # with the same keys
        self.should_run = False
        os.mkdir(self.folder + "/bin")
        self.install(program)

    def install(self, program):
        family = os.path.basename(program).split("-")[0]
        for path in glob.glob(os.path.join(glob.escape(os.path.dirname(program)), family + "*")):
            os.symlink(path, self.folder + "/link")
            os.rename(self.folder + "/link", self.folder + "/bin/" + os.path.basename(path))
        self.program = os.path.basename(program)

    def setting(self, name):
        """The first argument of the server's last line with this name, or None."""
        return (promises.words(self.lines.get("server", []), name) or [None])[0]

    # ---- processes ----

    def _configure(self):
        for part, lines in self.lines.items():
            folder = pathlib.Path(self.disk.path, part)
            folder.mkdir()
            folder.with_suffix(".conf").write_text("\n".join(["dir %s" % folder, *lines, ""]))
        self.disk.sync()

    def runs(self, part="server"):
        process = self.processes.get(part)
        return process is not None and process.poll() is None

    def start(self):
        """Starts what does not run. It first waits for a server that is shutting down."""
        if self.runs() and not self.should_run:
            self.thaw()
            self.processes["server"].wait(harness.STOP_S)
        if not self.place and self.boot():
            self._configure()
        for part in self.lines:
            if part not in self.processes or (part == "server" and not self.should_run):
                self._start(part)
        self.should_run = True

    def _start(self, part):
        program, options = self.program, []
        if part == "sentinel" and self.is_redis:  # Debian's redis-server has no redis-sentinel
            options = ["--sentinel"]
        elif part == "sentinel":
            program = "kvstash-sentinel"
        self.processes[part] = self.spawn("%s/bin/%s" % (self.folder, program),
                                          "%s/%s.conf" % (self.disk.path, part), *options)

    def stop(self):
        """Sends SIGTERM to the server, and does not wait."""
        if self.should_run:
            self.should_run = False
            self.processes["server"].terminate()

    def kill(self):
        self.should_run = False
        super().kill()
        while self.processes:
            self.processes.popitem()[1].wait(harness.STOP_S)

    def upgrade(self, program):
        """In place if the server answers, and otherwise with its next start."""
        self.install(program)
        if self.should_run and self.ask("PING") == "PONG":
            self.processes["server"].send_signal(signal.SIGUSR2)
            if self.runs("sentinel"):
                self.processes["sentinel"].terminate()
                self.processes["sentinel"].wait(harness.STOP_S)
                self._start("sentinel")

    def exits(self):
        """A line for each program that has ended although nobody stopped it."""
        return ["the %s of %s exited with status %d" % (part, self, process.returncode)
                for part, process in self.processes.items()
                if self.should_run and process.poll() is not None]

    # ---- questions ----

    def connect(self, port=PORT, timeout=REPLY_S):
        c = harness.Connection(port, address=self.address, timeout=1)
        c.sock.settimeout(timeout)
        # The kernel must not deliver a request after the client has given it up.
        c.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        if port == PORT and (password := self.setting("requirepass")):
            c.command("AUTH", password)
        return c

    def pipeline(self, *commands, **how):
        """The replies, on a new connection. If one does not come, all are errors."""
        try:
            with self.connect(**how) as c:
                return c.pipeline(commands)
        except (OSError, EOFError) as e:
            return [harness.Error("no reply: %s" % e)] * len(commands)

    def ask(self, *words, **how):
        return self.pipeline(words, **how)[0]

    def text(self, *words):
        """A bulk reply; empty after an error."""
        reply = self.ask(*words)
        return reply.decode(errors="replace") if isinstance(reply, bytes) else ""

    def replication(self):
        return dict(re.findall(r"^(\w+):(.*)\r", self.text("INFO", "replication"), re.M))

    def readiness(self):
        """The reply to GET /ready; empty if none comes."""
        with contextlib.suppress(OSError), self.connect(HTTP_PORT) as c:
            c.send_raw(b"GET /ready HTTP/1.0\r\n\r\n")
            return c.sock.recv(4096).decode(errors="replace")
        return ""

    def is_ready(self):
        return self.ask("PING") == "PONG" if self.is_redis else " 200 " in self.readiness()[:16]

    def leads_etcd(self):
        """Asks its own member, if it runs one. The other sockets in that folder are relays."""
        for file in pathlib.Path(self.disk.path).glob("*/*/engine.json"):
            own = file.with_name(json.loads(file.read_text())["name"] + ":2")
            with contextlib.suppress(FileNotFoundError, ConnectionRefusedError), contextlib.closing(
                    cluster_etcd.Local(str(own), REPLY_S)) as c:
                status = cluster_etcd.post(c, "/v3/maintenance/status", {})
                return status.get("leader") == status["header"]["member_id"]
        return False

    def kept_files(self):
        """{path: bytes} of the data that the server has set aside for its operator."""
        found = {}
        for path in glob.glob(self.disk.path + "/server/**", recursive=True):
            if re.search(r"\.kept|/lost-", path):
                with contextlib.suppress(IsADirectoryError, FileNotFoundError):
                    found[path] = pathlib.Path(path).read_bytes()
        return found
