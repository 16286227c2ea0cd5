"""cases_restarts.py - the map outlives workers and upgrades, and no start: who
has been away does not know what has become of its slots. A region serves only with the setting of
cluster-enabled with which it was made."""
import os
import signal

from cluster_agent import error

UNSERVED = "CLUSTERDOWN Hash slot not served"


def deaths(cluster):
    """A client does not notice that its worker has died."""
    cluster.deal(cluster.nodes[0])
    cluster.tell()
    server = cluster.nodes[0].server
    with server.connect() as c:
        for i in range(20):
            assert c.command("SET", i, i) == "OK"
            worker = server.worker_of(c)
            said = server.info("processes")["worker%d" % worker]
            os.kill(int(said.split("pid=")[1].split(",")[0]), signal.SIGKILL)
            assert c.command("GET", i) == str(i).encode()


def upgrade(cluster):
    """The same, while the whole program is another one."""
    server = cluster.nodes[0].server
    with server.connect() as c:
        for _ in range(3):
            since = len(server.read_log())
            server.process.send_signal(signal.SIGUSR2)
            while "took over from the program before" not in (log := server.read_log()[since:]):
                assert "does not take over" not in log, log
                assert c.command("GET", 7) == b"7"
            assert c.command("GET", 7) == b"7"
        assert c.command("CLUSTER", "COUNTKEYSINSLOT", c.command("CLUSTER", "KEYSLOT", 7)) == 1


def start_with(server, enabled):
    """What the server says that does not start."""
    server.options[1] = enabled
    try:
        server.start()
    except AssertionError:
        return server.read_log()[server.begun:]
    raise AssertionError("the server started with cluster-enabled %s" % enabled)


def starts(cluster):
    node = cluster.nodes[0]
    server = node.server
    server.kill_everything()
    assert "was made with cluster-enabled yes" in start_with(server, "no")
    server.options[1] = "yes"
    server.start()
    error(server.command("GET", 7), UNSERVED)
    cluster.tell()
    assert server.command("GET", 7) == b"7"
    # an end in order saves, and the next start loads the keys in their new order
    server.options += ["--save", "3600 1"]
    server.command("CONFIG", "SET", "save", "3600 1")
    server.stop()
    server.options[1] = "no"
    server.start()
    assert server.command("GET", 7) == b"7" and server.command("DBSIZE") == 20
    server.kill_everything()
    assert "was made with cluster-enabled no" in start_with(server, "yes")
    server.options[1] = "no"
    server.start()


CASES = deaths, upgrade, starts
NODES = 1
