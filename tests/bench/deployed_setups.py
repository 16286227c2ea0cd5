"""deployed_setups.py - the set-ups of `scripts/bench deployed`, for kv-stash and for a peer.

Primaries have one core, and all other servers share the other one with the load. Left to the
kernel, the placement alone changes a server's time 1.6-fold."""
import contextlib
import dataclasses
import enum
import os
import signal
import subprocess
import typing

import cluster
import default_log
import harness
import report
import sentinels
import servers
import starts
import tls_parts

OURS = "kv-stash"
PRIMARY_CORE, OTHER_CORE = "0", "1"
NO_REWRITE = ("--auto-aof-rewrite-percentage", "0")
LOG = ("--appendonly", "yes", *NO_REWRITE)
# Any save point switches the default log on. This one begins no save during a measurement.
DEFAULT_LOG = ("--save", "86400 1", *NO_REWRITE)
GROUP = "bench"
SENTINELS, SHARDS = 3, 3
USER, PASSWORD = "app", "secret"
RULES = "on >secret %R~shared:* ~jobs:* ~cache:*:v2 ~key:* &app:* +@all -@dangerous +info".split()


class Shape(enum.Enum):
    PLAIN = enum.auto()  # nothing manages the servers
    SENTINELS = enum.auto()
    GROUP = enum.auto()  # members that vote, and start their sentinels; a peer has SENTINELS
    CLUSTER = enum.auto()


class Setup(typing.NamedTuple):
    name: str
    loads: tuple[str, ...]  # names in deployed_loads.LOADS, IDLE or FILES
    options: tuple[str, ...] = ()
    own_options: tuple[str, ...] = ()  # only kv-stash gets these
    peer_options: tuple[str, ...] = ()
    shape: Shape = Shape.PLAIN
    replicas: int = 0  # of each primary
    confirms: bool = False  # kv-stash replies when a replica has the write
    peers_wait: bool = False  # clients of a peer send WAIT with each write
    has_tls: bool = False
    has_user: bool = False
    hears_events: bool = False


def without_and_with_wait(setup: Setup) -> tuple[Setup, Setup]:
    return (setup._replace(name=setup.name + ", no WAIT", confirms=True),
            setup._replace(name=setup.name + ", WAIT", confirms=True, peers_wait=True))


IDLE, FILES = "idle", "files"
WRITES = "one writer", "50 writers"
LOGGED = "sessions", "pages", "bulk SET"
SETUPS = (
    Setup("no log", (IDLE, "sessions", "pages", "expiring", "limiter", "queue", "fan-out",
                     "bulk SET", "bulk GET")),
    Setup("default log, peers without", LOGGED, own_options=DEFAULT_LOG),
    Setup("default log, peers with", LOGGED, own_options=DEFAULT_LOG, peer_options=LOG),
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
    *without_and_with_wait(
        Setup("quorum 2", WRITES, own_options=("--write-quorum", "2"), replicas=1)),
    *without_and_with_wait(Setup("sentinels", (*WRITES, "bulk SET"), own_options=DEFAULT_LOG,
                                 shape=Shape.SENTINELS, replicas=1)),
    *without_and_with_wait(Setup("cluster", WRITES, shape=Shape.CLUSTER, replicas=1)),
    Setup("group", (IDLE, "sessions", *WRITES), LOG, shape=Shape.GROUP, replicas=2, confirms=True,
          peers_wait=True),
    Setup("mixed types", (FILES,), LOG),
)


@dataclasses.dataclass
class Deployment:
    """One set-up of one program."""
    setup: Setup
    program: str  # a peer, or OURS
    authority: tls_parts.Authority
    tls_port: int = dataclasses.field(default_factory=harness.free_port)
    nodes: list[harness.Server] = dataclasses.field(default_factory=list)  # primaries first
    # The last slot of each primary, in the order of `nodes`.
    last_slots: list[int] = dataclasses.field(default_factory=lambda: [cluster.SLOTS - 1])

    def __post_init__(self) -> None:
        self.is_ours = self.program == OURS
        self.name = OURS if self.is_ours else report.name_of(self.program)
        self.sends_wait = self.setup.peers_wait and not self.is_ours

    @property
    def primary(self) -> harness.Server:
        return self.nodes[0]

    @property
    def primaries(self) -> list[harness.Server]:
        return self.nodes[:len(self.last_slots)]

    def sides(self) -> list[list[harness.Server]]:
        """The servers whose costs make a row, in the order of sides_of."""
        return [self.nodes] if len(sides_of(self.setup)) == 1 else [[node] for node in self.nodes]

    def client_options(self) -> tuple:
        """How kvstash-benchmark connects."""
        if self.setup.has_tls:
            return "-p", self.tls_port, "--tls", "--cacert", self.authority.path("ca.crt")
        return ("--user", USER, "--pass", PASSWORD) if self.setup.has_user else ()

    def waits(self) -> bool:
        """Whether a write waits for a replica now. A replica that lags leaves kv-stash's list."""
        if not (self.is_ours and self.setup.confirms):
            return self.sends_wait
        return all(node.info("replication").get("write_quorum_state", "ok") == "ok"
                   for node in self.primaries)

    def log_state(self) -> tuple[bool, int]:
        """Whether the primary writes a log now, and how often that has paused."""
        info = self.primary.info("persistence")
        return info["aof_enabled"] == "1", int(info.get("kvstash_aof_pauses", 0))

    def await_promises(self) -> None:
        """Until kv-stash logs and waits as the set-up says, which a start or a fill delays."""
        if self.is_ours and self.setup.own_options == DEFAULT_LOG:
            harness.wait_for("the default log", lambda: default_log.runs(self.primary))
        if self.is_ours and self.setup.confirms:
            harness.wait_for("replicas that are in sync", self.waits)


def sides_of(setup: Setup) -> tuple[str, ...]:
    """The ends of the names of a load's rows."""
    is_split = setup.replicas and not setup.confirms
    return (", on the primary", ", on the replica") if is_split else ("",)


class Sentinel(servers.Redis):
    def __init__(self, d: Deployment):
        super().__init__(cores=OTHER_CORE)
        self.options, file = [], os.path.join(self.dir, "sentinel.conf")
        lines = ["bind 127.0.0.1", f"sentinel monitor {GROUP} 127.0.0.1 {d.primary.port} 2"]
        if d.is_ours:
            lines.append(f"engine-port {sentinels.etcd_port()}")
            self.words = [os.path.join(os.path.dirname(harness.KVSTASH), "kvstash-sentinel"), file]
        else:
            self.words = [d.program, file, "--sentinel"]
        with open(file, "w", encoding="ascii") as f:
            print(*lines, sep="\n", file=f)

    def arguments(self) -> list[str]:
        return servers.pinned(self.cores, [*self.words, "--port", str(self.port)])


def create(d: Deployment, *more: object) -> harness.Server:
    setup, cores = d.setup, OTHER_CORE if d.nodes else PRIMARY_CORE
    options = [*setup.options, *(setup.own_options if d.is_ours else setup.peer_options), *more]
    if setup.has_tls:
        options += [*d.authority.options(d.tls_port), "--tls-auth-clients", "no"]
    if d.is_ours:
        return servers.Kvstash(*options, cores=cores, region_size=2 << 30)
    server = servers.Redis(*options, "--repl-diskless-sync-delay", 0, cores=cores)
    server.program = d.program
    return server


def threads_of(pid: int) -> list[int]:
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return [int(task) for task in os.listdir(f"/proc/{pid}/task")]
    return []


def pin(server: harness.Server, core: str) -> None:
    """Only an election or redis-cli decides which servers become primaries."""
    for pid in server.processes() if servers.TWO_CORES else ():
        for thread in threads_of(pid):
            with contextlib.suppress(ProcessLookupError):
                os.sched_setaffinity(thread, {int(core)})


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


def launch(stack: contextlib.ExitStack, d: Deployment, server: harness.Server,
           port: int = 0) -> int:
    """Adds the server to the nodes, and returns its port."""
    stack.callback(kill, server)
    starts.begin(server, port)
    harness.wait_for(f"the start of {server.name}", lambda: answers(server.port, "INFO", "server"),
                     harness.START_S)
    d.nodes.append(server)
    return server.port


def is_replicated(nodes: list[harness.Server]) -> bool:
    """Puts the primary first. A member closes its clients when its role changes."""
    with contextlib.suppress(OSError, EOFError):
        nodes.sort(key=lambda node: node.info("replication").get("role") != "master")
        with nodes[0].connect() as c:
            replicas = len(nodes) - 1
            return c.pipeline([("SET", "a", 1), ("WAIT", replicas, 100)]) == ["OK", replicas]
    return False


def await_sentinels(ports: list[int]) -> None:
    harness.wait_for("the sentinels", lambda: all(
        answers(port, "SENTINEL", "CKQUORUM", GROUP) for port in ports))


def start_plain(stack: contextlib.ExitStack, d: Deployment) -> None:
    port = launch(stack, d, create(d))
    for _ in range(d.setup.replicas):
        launch(stack, d, create(d, "--replicaof", "127.0.0.1", port))
    harness.wait_for("a primary with its replicas", lambda: is_replicated(d.nodes))


def start_sentinels(stack: contextlib.ExitStack, d: Deployment) -> None:
    start_plain(stack, d)
    await_sentinels([launch(stack, d, Sentinel(d)) for _ in range(SENTINELS)])


def start_group(stack: contextlib.ExitStack, d: Deployment) -> None:
    if not d.is_ours:
        start_sentinels(stack, d)
        return
    ports = {harness.free_port(): sentinels.etcd_port() for _ in range(1 + d.setup.replicas)}
    members = " ".join(f"127.0.0.1:{port}" for port in ports)
    for port, sentinel_port in ports.items():
        launch(stack, d, create(d, "--group", GROUP, "--sentinel-port", sentinel_port,
                                "--quorum-members", members), port)
    harness.wait_for("a primary with its replicas", lambda: is_replicated(d.nodes))
    await_sentinels(list(ports.values()))


def serves_with_replicas(d: Deployment) -> bool:
    with contextlib.suppress(OSError, EOFError):
        return all(node.command("CLUSTER", "INFO").startswith(b"cluster_state:ok") and
                   node.command("INFO", "replication").count(b"state=online") == d.setup.replicas
                   for node in d.primaries)
    return False


def start_cluster(stack: contextlib.ExitStack, d: Deployment) -> None:
    ports = [launch(stack, d, create(d, "--cluster-enabled", "yes", "--bind", "127.0.0.1",
                                     "--cluster-port", cluster.agent_port()))
             for _ in range(SHARDS * (1 + d.setup.replicas))]
    done = subprocess.run(
        ["redis-cli", "--cluster", "create", *(f"127.0.0.1:{port}" for port in ports),
         "--cluster-replicas", str(d.setup.replicas), "--cluster-yes"],
        capture_output=True, text=True, timeout=harness.WAIT_S, check=False)
    assert done.returncode == 0, f"no cluster of {d.name}: {done.stdout}{done.stderr}"
    ranges = d.primary.command("CLUSTER", "SLOTS")
    last_slots = {port: last for _, last, (_, port, *_), *_ in ranges}
    d.nodes.sort(key=lambda node: last_slots.get(node.port, cluster.SLOTS))
    d.last_slots = sorted(last_slots.values())
    harness.wait_for("a cluster with its replicas", lambda: serves_with_replicas(d))


STARTS = {Shape.PLAIN: start_plain, Shape.SENTINELS: start_sentinels, Shape.GROUP: start_group,
          Shape.CLUSTER: start_cluster}


def deploy(stack: contextlib.ExitStack, setup: Setup, program: str,
           authority: tls_parts.Authority) -> Deployment:
    """program: a peer, or OURS. The servers serve on return, and end with the stack."""
    d = Deployment(setup, program, authority)
    STARTS[setup.shape](stack, d)
    d.await_promises()
    for node in d.nodes:
        pin(node, PRIMARY_CORE if node in d.primaries else OTHER_CORE)
    if setup.has_user:
        assert d.primary.command("ACL", "SETUSER", USER, *RULES) == "OK"
    return d
