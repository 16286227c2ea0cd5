"""deployed_setups.py - the set-ups of `scripts/bench deployed`, for kv-stash and for a peer."""
import contextlib
import dataclasses
import os
import signal
import typing

import harness
import report
import sentinels
import servers
import starts
import tls_parts

OURS = "kv-stash"
CORES = "0,1"  # as in a deployment, the kernel chooses among them
LOG = ("--appendonly", "yes", "--auto-aof-rewrite-percentage", "0")
GROUP = "bench"
USER, PASSWORD = "app", "secret"
RULES = "on >secret %R~shared:* ~jobs:* ~cache:*:v2 ~key:* &app:* +@all -@dangerous +info".split()


class Setup(typing.NamedTuple):
    name: str
    loads: tuple[str, ...]  # names in deployed_loads.LOADS, IDLE or FILES
    options: tuple[str, ...] = ()
    own_options: tuple[str, ...] = ()  # the peers do not get these
    replicas: int = 0
    is_group: bool = False  # with sentinels; clients of a peer send WAIT with each write
    has_tls: bool = False
    has_user: bool = False
    hears_events: bool = False


IDLE, FILES = "idle", "files"
SETUPS = (
    Setup("default", (IDLE, "sessions", "pages", "expiring", "limiter", "queue", "fan-out")),
    Setup("8 workers", (IDLE, "sessions", "queue", "fan-out"), own_options=("--workers", "8")),
    Setup("no io_uring", ("sessions", "queue"), own_options=("--io-uring", "no")),
    Setup("everysec", ("sessions", "pages"), LOG),
    Setup("always", ("sessions", "one writer"), (*LOG, "--appendfsync", "always")),
    Setup("replica", ("sessions", "pages", "limiter"), replicas=1),
    Setup("log and replica", ("sessions", "pages"), LOG, replicas=1),
    Setup("TLS", ("sessions", "pages", "new connections"), has_tls=True),
    Setup("ACL user", ("limiter",), has_user=True),
    Setup("full cache", ("sessions", "pages"),
          ("--maxmemory", "16mb", "--maxmemory-policy", "allkeys-lru")),
    Setup("key events", ("expiring",), ("--notify-keyspace-events", "KEA"), hears_events=True),
    Setup("group", (IDLE, "sessions", "one writer"), LOG, replicas=2, is_group=True),
    Setup("mixed types", (FILES,), LOG),
)


@dataclasses.dataclass
class Deployment:
    """One set-up of one program."""
    setup: Setup
    name: str
    nodes: list[harness.Server]  # the primary comes first, the sentinels of a peer last
    authority: tls_parts.Authority
    tls_port: int

    @property
    def primary(self) -> harness.Server:
        return self.nodes[0]

    def sides(self) -> dict[str, list[harness.Server]]:
        """The servers whose costs make a row, by the end of that row's name."""
        if self.setup.replicas and not self.setup.is_group:
            return {", on the primary": self.nodes[:1], ", on the replica": self.nodes[1:]}
        return {"": self.nodes}

    def client_options(self) -> tuple:
        """How kvstash-benchmark connects."""
        if self.setup.has_tls:
            return "-p", self.tls_port, "--tls", "--cacert", self.authority.path("ca.crt")
        return ("--user", USER, "--pass", PASSWORD) if self.setup.has_user else ()


class PeerSentinel(servers.Redis):
    def __init__(self, program: str, primary: harness.Server):
        super().__init__(cores=CORES)
        self.program, self.options = program, []
        self.file = os.path.join(self.dir, "sentinel.conf")
        with open(self.file, "w", encoding="ascii") as f:
            f.write(f"bind 127.0.0.1\nsentinel monitor {GROUP} 127.0.0.1 {primary.port} 2\n")

    def arguments(self) -> list[str]:
        words = [self.program, self.file, "--sentinel", "--port", str(self.port)]
        return servers.pinned(CORES, words)


def create(program: str, *options) -> harness.Server:
    if program == OURS:
        return servers.Kvstash(*options, cores=CORES, region_size=2 << 30)
    server = servers.Redis(*options, "--repl-diskless-sync-delay", 0, cores=CORES)
    server.program = program
    return server


def kill(server: harness.Server) -> None:
    """A shutdown would let the members of a group wait for each other."""
    if server.process and server.is_running():
        for pid in server.processes():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
    server.discard()


def answers(port: int, *command) -> bool:
    with contextlib.suppress(OSError, EOFError), harness.Connection(port) as c:
        return not isinstance(c.command(*command), harness.Error)
    return False


def launch(stack: contextlib.ExitStack, server: harness.Server, port: int = 0) -> harness.Server:
    stack.callback(kill, server)
    starts.begin(server, port)
    harness.wait_for(f"the start of {server.name}", lambda: answers(server.port, "INFO", "server"),
                     harness.START_S)
    return server


def is_replicated(nodes: list[harness.Server]) -> bool:
    """Puts the primary first. A member closes its clients when its role changes."""
    with contextlib.suppress(OSError, EOFError):
        nodes.sort(key=lambda node: node.info("replication").get("role") != "master")
        with nodes[0].connect() as c:
            replicas = len(nodes) - 1
            return c.pipeline([("SET", "a", 1), ("WAIT", replicas, 100)]) == ["OK", replicas]
    return False


def deploy(stack: contextlib.ExitStack, setup: Setup, program: str,
           authority: tls_parts.Authority) -> Deployment:
    """program: a peer, or OURS. The servers serve on return, and end with the stack."""
    ports = [harness.free_port() for _ in range(1 + setup.replicas)]
    tls_port, votes = harness.free_port(), setup.is_group and program == OURS
    nodes, sentinel_ports = [], []
    for port in ports:
        options = [*setup.options, *(setup.own_options if program == OURS else ())]
        if setup.has_tls:
            options += [*authority.options(tls_port), "--tls-auth-clients", "no"]
        if votes:
            sentinel_ports.append(sentinels.etcd_port())
            options += ["--group", GROUP, "--sentinel-port", sentinel_ports[-1],
                        "--quorum-members", " ".join(f"127.0.0.1:{p}" for p in ports)]
        elif nodes:
            options += ["--replicaof", "127.0.0.1", ports[0]]
        nodes.append(launch(stack, create(program, *options), port))
    harness.wait_for("a primary with its replicas", lambda: is_replicated(nodes))
    if setup.is_group and not votes:
        nodes += [launch(stack, PeerSentinel(program, nodes[0])) for _ in ports]
        sentinel_ports = [node.port for node in nodes[len(ports):]]
    harness.wait_for("the sentinels", lambda: all(
        answers(port, "SENTINEL", "CKQUORUM", GROUP) for port in sentinel_ports))
    if setup.has_user:
        assert nodes[0].command("ACL", "SETUSER", USER, *RULES) == "OK"
    name = OURS if program == OURS else report.name_of(program)
    return Deployment(setup, name, nodes, authority, tls_port)
