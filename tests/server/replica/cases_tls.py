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


def is_down(follower):
    return follower.info("replication")["master_link_status"] == "down"


def cut_links(s):
    """In the middle of a record of TLS, of a command, of a value; with kv-stash at one end or at
    both."""
    rng = random.Random(CUTS)
    for leader, follower in (s.ours, s.second), (s.ours, s.redis), (s.redis, s.ours):
        s.begin_anew()
        with s.over_tls():
            pair.cut_again_and_again(follower, leader, leader.tls_port, rng, CUTS)


def dead_processes(s):
    """Workers that stand between, and replicators at both ends."""
    leader, follower = s.begin_anew().ours, s.second
    victims = [(leader, "worker"), (leader, "replicator"), (follower, "replicator")]
    tls.follow(follower, leader)
    with pair.Load(leader):
        for server, kind in 5 * victims:
            for name, pid in pair.pids(server).items():
                if name.startswith(kind):
                    os.kill(pid, signal.SIGKILL)
            pair.wait_for_all(follower, leader)
    pair.wait_for_all(follower, leader)
    pair.same_data(leader, follower)
    assert pair.full_copies(leader) == 1, "%d full copies" % pair.full_copies(leader)


def large_copy(s):
    """More than all buffers between hold, to a follower that stands still in the midst of it; the
    leader's clients do not notice, and its worker keeps nothing."""
    leader, follower = s.begin_anew().ours, s.second
    leader.command("DEBUG", "POPULATE", 30000, "key", 3000)
    processes = [follower.process.pid] + harness.children_of(follower.process.pid)
    with pair.Load(leader):
        tls.point(follower, leader)
        harness.wait_for(
            "a copy on its way",
            lambda: int(follower.info("replication").get("master_sync_read_bytes", 0)) > 0,
        )
        for p in processes:
            harness.suspend(p)
        for _ in range(100):
            assert leader.command("PING") == "PONG"
        for p in reversed(processes):
            os.kill(p, signal.SIGCONT)
    pair.wait_for_all(follower, leader)
    pair.same_data(leader, follower)
    assert pair.full_copies(leader) == 1


def killed_client(s):
    """CLIENT KILL reaches the follower by the address at which it is, and the leader at the other
    end."""
    leader, follower = s.begin_anew().ours, s.second
    tls.follow(follower, leader)
    link = tls.links(leader)[0]
    assert leader.command("CLIENT", "KILL", "ADDR", link["addr"]) == 1
    harness.wait_for(
        "another link", lambda: [n["addr"] for n in tls.links(leader)] not in ([], [link["addr"]])
    )
    pair.wait_for_all(follower, leader)
    lines = follower.command("CLIENT", "LIST", "TYPE", "master").decode()
    assert " addr=127.0.0.1:%d " % leader.tls_port in lines, lines
    assert follower.command("CLIENT", "KILL", "TYPE", "master") == 1
    pair.wait_for_all(follower, leader)
    assert pair.full_copies(leader) == 1


def changed_places(s):
    """FAILOVER finds the follower at the port for TLS that it has told; a third server follows the
    second."""
    leader, follower, last = s.begin_anew().ours, s.second, s.redis
    tls.follow(follower, leader)
    tls.point(last, follower)
    pair.wait_for_all(last, leader)
    assert "port=%d," % follower.tls_port in leader.info("replication")["slave0"]
    assert leader.command("FAILOVER") == "OK"
    harness.wait_for("a new leader", lambda: follower.info("replication")["role"] == "master")
    for server in leader, last:
        pair.wait_for_all(server, follower)
        pair.same_data(server, follower)
    assert [pair.full_copies(s) for s in (leader, follower)] == [1, 1]


def voters(s):
    """A group votes over TLS: the member that is told to lead asks the others at their ports for
    TLS, and has what a client was told. It also greets sentinels over TLS."""
    group = s.made.group()
    for leader in group[0], group[1], group[2]:
        lead(leader)  # at first any of them may have been elected
        for other in group:
            if other is not leader:
                order = "REPLICAOF", "127.0.0.1", leader.tls_port
                harness.wait_for("it is told", lambda m=other, o=order: is_told(m, *o))
        harness.wait_for("its followers", lambda of=leader: len(tls.links(of)) == 2)
        wait_for_lease(leader)
        assert leader.command("INCR", "told") == group.index(leader) + 1
    sentinel = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    sentinel.load_cert_chain(s.made.ca.path("server.crt"), s.made.ca.path("server.key"))
    expect_greeting(leader, leader.tls_port, lambda x: sentinel.wrap_socket(x, server_side=True))


class Sentinel(harness.Server):
    """A redis-sentinel that speaks TLS with the servers that it watches."""

    name = "redis-sentinel"
    ready = "+monitor master"

    def __init__(self, made, leader):
        super().__init__()
        options = made.ca.options(0) + made.shows("client") + ["--tls-replication", "yes"]
        self.lines = [
            "sentinel monitor m 127.0.0.1 %d 1" % leader.tls_port,
            *(" ".join(pair)[2:] for pair in zip(options[::2], options[1::2])),
        ]

    def arguments(self):
        path = os.path.join(self.dir, "sentinel.conf")
        with open(path, "w", encoding="utf-8") as f:
            f.write("\n".join(["port %d" % self.port, "bind 127.0.0.1", *self.lines, ""]))
        return ["redis-server", path, "--sentinel"]

    def leader(self):
        return int(self.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "m")[1])


def watched(s):
    """redis-sentinel finds the follower, and exchanges the two, by their ports for TLS."""
    leader, follower = s.begin_anew().ours, s.second
    tls.follow(follower, leader)
    with Sentinel(s.made, leader) as sentinel:
        assert sentinel.leader() == leader.tls_port
        harness.wait_for(
            "a failover", lambda: sentinel.command("SENTINEL", "FAILOVER", "m") == "OK"
        )
        harness.wait_for("a new leader", lambda: sentinel.leader() == follower.tls_port)
        # with that order the sentinel has it close its clients
        harness.wait_for("the old one to follow", lambda: facts_of(leader).get("role") == "slave")
        pair.wait_for_all(leader, follower)


def tools(s):
    """redis-cli copies the data over TLS as a follower that does not stay."""
    leader, made = s.begin_anew().ours, s.made
    leader.command("DEBUG", "POPULATE", 1000)
    path = os.path.join(made.dir, "copy.rdb")
    said = made.ca.cli(leader.tls_port, "--rdb", path)
    assert "Transfer finished with success" in said, said
    with open(path, "rb") as f:
        assert f.read(5) == b"REDIS"


def strange_authorities(s):
    """Neither side takes a certificate of an authority that it does not know. Once it knows it the
    link comes up."""
    leader, made = s.begin_anew().ours, s.made
    other = tls_parts.Authority(os.path.join(made.dir, "other"))
    other.issue("server")
    other.issue("client")
    stranger = made.kvstash(client=None, ca=other)
    tls.point(stranger, leader)
    stranger.expect_logged("its certificate is not trusted: ")
    assert is_down(stranger) and not tls.links(leader)
    stranger.command("CONFIG", "SET", "tls-ca-cert-file", made.ca.path("ca.crt"))
    stranger.expect_logged("it rejected this server's certificate: ")
    leader.expect_logged("Error accepting a client connection")
    assert is_down(stranger) and not tls.links(leader)
    words = made.shows("client")
    stranger.command("CONFIG", "SET", *[w[2:] if w.startswith("--") else w for w in words])
    pair.wait_for_all(stranger, leader)


def ended_certificate(s):
    """A client's certificate that has ended is no reason not to serve; the leader refuses it, and a
    new one counts at the next connection."""
    made = s.begin_anew().made
    made.ca.issue("old", days=-1)
    for leader in s.ours, s.redis:
        follower = made.kvstash(client="old")
        follower.expect_logged("the certificate of tls-client-cert-file has expired")
        tls.point(follower, leader)
        follower.expect_logged("it rejected this server's certificate: ")
        assert is_down(follower)
        made.ca.issue("old")
        follower.process.send_signal(signal.SIGHUP)
        pair.wait_for_all(follower, leader)
        follower.command("REPLICAOF", "NO", "ONE")
        made.ca.issue("old", days=-1)


def wrong_ports(s):
    """One side speaks TLS, the other does not: both are told, and nothing goes in the clear."""
    leaders = s.begin_anew().ours, s.redis
    followers = [s.made.kvstash("--masterauth", "secret") for _ in leaders]
    for leader, follower in zip(leaders, followers):
        follower.command("REPLICAOF", "127.0.0.1", leader.port)
    for leader, follower in zip(leaders, followers):
        follower.expect_logged("no TLS response")
        follower.command("CONFIG", "SET", "tls-replication", "no", "masterauth", "")
        tls.point(follower, leader)
        follower.expect_logged("no data was received: if its port uses TLS")
        follower.command("CONFIG", "SET", "tls-replication", "yes")
        pair.wait_for_all(follower, leader)
        follower.command("REPLICAOF", "NO", "ONE")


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
    leader, ours, redis = s.ours, s.second, s.redis
    with pair.Load(leader):
        for follower in ours, redis:
            tls.follow(follower, leader)
        for line in tls.links(leader):
            assert line["laddr"] == "127.0.0.1:%d" % leader.tls_port, line
            assert line["addr"] != line["laddr"], line
        workers = [pid for name, pid in pair.pids(leader).items() if name.startswith("worker")]
        for pid in workers:
            os.kill(pid, signal.SIGKILL)
            harness.wait_for("both followers", lambda: len(tls.links(leader)) == 2)
    for follower in ours, redis:
        pair.wait_for_all(follower, leader)
        pair.same_data(follower, leader)
    assert pair.full_copies(leader) == 2, "%d full copies" % pair.full_copies(leader)
    with pair.at_rest(leader, ours, redis):
        assert redis.command("REPLICAOF", "NO", "ONE") == "OK"
        for follower in ours, leader:
            tls.point(follower, redis)
    for follower in ours, leader:
        pair.wait_for_all(follower, redis)
        pair.same_data(follower, redis)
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
