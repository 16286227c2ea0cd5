"""cases_tls.py - links over TLS, under writes; links that break or never come up: what is wrong
with certificates or ports is told, what mends it counts at once, and what was cut goes on without
another copy."""
import functools
import os
import random
import signal
import ssl

import harness
import replica_pair as pair
import replica_tls as tls
import tls_parts
from replica_group import expect_greeting, facts_of, is_told, lead, wait_for_lease


CUTS = 6  # of each link


def is_down(replica):
    return replica.info("replication")["master_link_status"] == "down"


def cut_links(s):
    """In the middle of a record of TLS, of a command, of a value; with kv-stash at one end or at
    both."""
    rng = random.Random(CUTS)
    for primary, replica in (s.ours, s.second), (s.ours, s.redis), (s.redis, s.ours):
        s.begin_anew()
        with s.over_tls():
            pair.cut_again_and_again(replica, primary, primary.tls_port, rng, CUTS)


def dead_processes(s):
    """Workers that stand between, and replicators at both ends."""
    primary, replica = s.begin_anew().ours, s.second
    victims = [(primary, "worker"), (primary, "replicator"), (replica, "replicator")]
    tls.follow(replica, primary)
    with pair.Load(primary):
        for server, kind in 5 * victims:
            for name, pid in pair.pids(server).items():
                if name.startswith(kind):
                    os.kill(pid, signal.SIGKILL)
            pair.wait_for_all(replica, primary)
    pair.wait_for_all(replica, primary)
    pair.same_data(primary, replica)
    assert pair.full_copies(primary) == 1, "%d full copies" % pair.full_copies(primary)


def large_copy(s):
    """More than all buffers between hold, to a replica that stands still in the midst of it; the
    primary's clients do not notice, and its worker keeps nothing."""
    primary, replica = s.begin_anew().ours, s.second
    primary.command("DEBUG", "POPULATE", 30000, "key", 3000)
    processes = [replica.process.pid] + harness.children_of(replica.process.pid)
    with pair.Load(primary):
        tls.point(replica, primary)
        harness.wait_for(
            "a copy on its way",
            lambda: int(replica.info("replication").get("master_sync_read_bytes", 0)) > 0,
        )
        for p in processes:
            harness.suspend(p)
        for _ in range(100):
            assert primary.command("PING") == "PONG"
        for p in reversed(processes):
            os.kill(p, signal.SIGCONT)
    pair.wait_for_all(replica, primary)
    pair.same_data(primary, replica)
    assert pair.full_copies(primary) == 1


def killed_client(s):
    """CLIENT KILL reaches the replica by the address at which it is, and the primary at the other
    end."""
    primary, replica = s.begin_anew().ours, s.second
    tls.follow(replica, primary)
    link = tls.links(primary)[0]
    assert primary.command("CLIENT", "KILL", "ADDR", link["addr"]) == 1
    harness.wait_for(
        "another link", lambda: [n["addr"] for n in tls.links(primary)] not in ([], [link["addr"]])
    )
    pair.wait_for_all(replica, primary)
    lines = replica.command("CLIENT", "LIST", "TYPE", "master").decode()
    assert " addr=127.0.0.1:%d " % primary.tls_port in lines, lines
    assert replica.command("CLIENT", "KILL", "TYPE", "master") == 1
    pair.wait_for_all(replica, primary)
    assert pair.full_copies(primary) == 1


def changed_places(s):
    """FAILOVER finds the replica at the port for TLS that it has told; a third server follows the
    second."""
    primary, replica, last = s.begin_anew().ours, s.second, s.redis
    tls.follow(replica, primary)
    tls.point(last, replica)
    pair.wait_for_all(last, primary)
    assert "port=%d," % replica.tls_port in primary.info("replication")["slave0"]
    assert primary.command("FAILOVER") == "OK"
    harness.wait_for("a new leader", lambda: replica.info("replication")["role"] == "master")
    for server in primary, last:
        pair.wait_for_all(server, replica)
        pair.same_data(server, replica)
    assert [pair.full_copies(s) for s in (primary, replica)] == [1, 1]


def voters(s):
    """A group votes over TLS: the member that is told to lead asks the others at their ports for
    TLS, and has what a client was told. It also greets sentinels over TLS."""
    group = s.made.group()
    for primary in group[0], group[1], group[2]:
        lead(primary)  # at first any of them may have been elected
        for other in group:
            if other is not primary:
                order = "REPLICAOF", "127.0.0.1", primary.tls_port
                harness.wait_for("it is told", lambda m=other, o=order: is_told(m, *o))
        harness.wait_for("its followers", lambda of=primary: len(tls.links(of)) == 2)
        wait_for_lease(primary)
        assert primary.command("INCR", "told") == group.index(primary) + 1
    sentinel = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    sentinel.load_cert_chain(s.made.ca.path("server.crt"), s.made.ca.path("server.key"))
    expect_greeting(primary, primary.tls_port, lambda x: sentinel.wrap_socket(x, server_side=True))


class Sentinel(harness.Server):
    """A redis-sentinel that speaks TLS with the servers that it watches."""

    name = "redis-sentinel"
    ready = "+monitor master"

    def __init__(self, made, primary):
        super().__init__()
        options = made.ca.options(0) + made.shows("client") + ["--tls-replication", "yes"]
        self.lines = [
            "sentinel monitor m 127.0.0.1 %d 1" % primary.tls_port,
            *(" ".join(pair)[2:] for pair in zip(options[::2], options[1::2])),
        ]

    def arguments(self):
        path = os.path.join(self.dir, "sentinel.conf")
        with open(path, "w", encoding="utf-8") as f:
            f.write("\n".join(["port %d" % self.port, "bind 127.0.0.1", *self.lines, ""]))
        return ["redis-server", path, "--sentinel"]

    def primary(self):
        return int(self.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "m")[1])


def watched(s):
    """redis-sentinel finds the replica, and exchanges the two, by their ports for TLS."""
    primary, replica = s.begin_anew().ours, s.second
    tls.follow(replica, primary)
    with Sentinel(s.made, primary) as sentinel:
        assert sentinel.primary() == primary.tls_port
        harness.wait_for(
            "a failover", lambda: sentinel.command("SENTINEL", "FAILOVER", "m") == "OK"
        )
        harness.wait_for("a new leader", lambda: sentinel.primary() == replica.tls_port)
        # with that order the sentinel has it close its clients
        harness.wait_for("the old one to follow", lambda: facts_of(primary).get("role") == "slave")
        pair.wait_for_all(primary, replica)


def tools(s):
    """redis-cli copies the data over TLS as a replica that does not stay."""
    primary, made = s.begin_anew().ours, s.made
    primary.command("DEBUG", "POPULATE", 1000)
    path = os.path.join(made.dir, "copy.rdb")
    said = made.ca.cli(primary.tls_port, "--rdb", path)
    assert "Transfer finished with success" in said, said
    with open(path, "rb") as f:
        assert f.read(5) == b"REDIS"


def strange_authorities(s):
    """Neither side takes a certificate of an authority that it does not know. Once it knows it the
    link comes up."""
    primary, made = s.begin_anew().ours, s.made
    other = tls_parts.Authority(os.path.join(made.dir, "other"))
    other.issue("server")
    other.issue("client")
    stranger = made.kvstash(client=None, ca=other)
    tls.point(stranger, primary)
    stranger.expect_logged("its certificate is not trusted: ")
    assert is_down(stranger) and not tls.links(primary)
    stranger.command("CONFIG", "SET", "tls-ca-cert-file", made.ca.path("ca.crt"))
    stranger.expect_logged("it rejected this server's certificate: ")
    primary.expect_logged("Error accepting a client connection")
    assert is_down(stranger) and not tls.links(primary)
    words = made.shows("client")
    stranger.command("CONFIG", "SET", *[w[2:] if w.startswith("--") else w for w in words])
    pair.wait_for_all(stranger, primary)


def ended_certificate(s):
    """A client's certificate that has ended is no reason not to serve; the primary refuses it, and
    a new one counts at the next connection."""
    made = s.begin_anew().made
    made.ca.issue("old", days=-1)
    for primary in s.ours, s.redis:
        replica = made.kvstash(client="old")
        replica.expect_logged("the certificate of tls-client-cert-file has expired")
        tls.point(replica, primary)
        replica.expect_logged("it rejected this server's certificate: ")
        assert is_down(replica)
        made.ca.issue("old")
        replica.process.send_signal(signal.SIGHUP)
        pair.wait_for_all(replica, primary)
        replica.command("REPLICAOF", "NO", "ONE")
        made.ca.issue("old", days=-1)


def wrong_ports(s):
    """One side speaks TLS, the other does not: both are told, and nothing goes in the clear."""
    primaries = s.begin_anew().ours, s.redis
    replicas = [s.made.kvstash("--masterauth", "secret") for _ in primaries]
    for primary, replica in zip(primaries, replicas):
        replica.command("REPLICAOF", "127.0.0.1", primary.port)
    for primary, replica in zip(primaries, replicas):
        replica.expect_logged("no TLS response")
        replica.command("CONFIG", "SET", "tls-replication", "no", "masterauth", "")
        tls.point(replica, primary)
        replica.expect_logged("no data was received: if its port uses TLS")
        replica.command("CONFIG", "SET", "tls-replication", "yes")
        pair.wait_for_all(replica, primary)
        replica.command("REPLICAOF", "NO", "ONE")


def missing_files(_):
    """Without a certificate no server begins that is to follow over TLS, and none is told to."""
    done = harness.Kvstash("--tls-replication", "yes")
    try:
        done.start()
    except AssertionError:
        assert "required because tls-replication is yes" in done.read_log(), done.read_log()
    else:
        raise AssertionError("it serves without a certificate")
    finally:
        done.discard()
    with harness.Kvstash() as server:
        error = server.command("CONFIG", "SET", "tls-replication", "yes")
        assert "possibly related to argument 'tls-replication'" in error.text, error


def under_writes(s):
    """kv-stash and redis-server both ways: equal data, and one full copy each, also when a worker
    dies that stands between."""
    primary, ours, redis = s.ours, s.second, s.redis
    with pair.Load(primary):
        for replica in ours, redis:
            tls.follow(replica, primary)
        for line in tls.links(primary):
            assert line["laddr"] == "127.0.0.1:%d" % primary.tls_port, line
            assert line["addr"] != line["laddr"], line
        workers = [pid for name, pid in pair.pids(primary).items() if name.startswith("worker")]
        for pid in workers:
            os.kill(pid, signal.SIGKILL)
            harness.wait_for("both followers", lambda: len(tls.links(primary)) == 2)
    for replica in ours, redis:
        pair.wait_for_all(replica, primary)
        pair.same_data(replica, primary)
    assert pair.full_copies(primary) == 2, "%d full copies" % pair.full_copies(primary)
    with pair.at_rest(primary, ours, redis):
        assert redis.command("REPLICAOF", "NO", "ONE") == "OK"
        for replica in ours, primary:
            tls.point(replica, redis)
    for replica in ours, primary:
        pair.wait_for_all(replica, redis)
        pair.same_data(replica, redis)
    assert pair.full_copies(redis) == 0, "%d full copies" % pair.full_copies(redis)


def over_tls(case):
    """The same, with servers that follow over TLS."""

    @functools.wraps(case)
    def run(s):
        with s.over_tls():
            case(s)
            s.part()

    return run


CASES = (over_tls(under_writes),)
LONG = cut_links, *map(over_tls, (
    dead_processes, large_copy, killed_client, changed_places, voters, watched, tools,
    strange_authorities, ended_certificate, wrong_ports, missing_files,
))  # fmt: skip
