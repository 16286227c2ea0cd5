#!/usr/bin/python3
"""Publishers wait for a node behind a slow link, so it misses no message of a burst. A quiet
publisher gets its turn meanwhile, and neither a large message, a transaction nor SPUBLISH
pushes out what the node lacks. Messages that end with the replicator are counted."""
import os
import select
import signal
import sys
import threading
import time
import types

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import successor  # noqa: E402
from cluster_agent import Cluster  # noqa: E402
from replica_pair import Proxy, replicator  # noqa: E402

BYTES_A_SECOND = 20000000
NOISE = harness.encode("PUBLISH", "noise", "x" * 100000)
BURST = 400  # of these: several times what the queue and the sockets hold


class SlowLink(Proxy):
    is_open = threading.Event()

    def carry(self, sender, receiver):
        while True:
            for ready in select.select([sender, receiver], [], [])[0]:
                if not (data := ready.recv(1 << 18)):
                    return
                self.is_open.wait()
                (receiver if ready is sender else sender).sendall(data)
                time.sleep(len(data) / BYTES_A_SECOND)


def a_burst_loses_nothing(one, two):
    def flood(connection, _):
        connection.send_raw(NOISE * BURST)
        assert [connection.read() for _ in range(BURST)] == [0] * BURST

    def published():
        return one.info("commandstats")["cmdstat_publish"].split(",")[0].split("=")[1]

    with two.connect() as subscriber, one.connect() as quiet:
        subscriber.command("SUBSCRIBE", "news")
        one.command("PUBLISH", "noise", "")
        end, sent = int(published()) + BURST, 0
        with harness.Beside(one, flood):
            while int(published()) - sent < end:
                quiet.command("PUBLISH", "news", sent)
                sent += 1
        assert b"messages_dropped" not in one.command("CLUSTER", "INFO")
        assert [int(subscriber.read()[2]) for _ in range(sent)] == list(range(sent))


def a_large_message_outlasts_a_stall(one, two):
    """The message is many times the queue's limit, and the node has not got it yet."""
    large = b"x" * 30000000
    with two.connect() as subscriber, harness.settings({"cluster-node-timeout": 600000}, one):
        subscriber.command("SUBSCRIBE", "news")
        one.command("PUBLISH", "news", "the queue is empty after this")
        subscriber.read()
        SlowLink.is_open.clear()
        for message in large, *range(20):
            one.command("PUBLISH", "news", message)
        SlowLink.is_open.set()
        assert b"messages_dropped" not in one.command("CLUSTER", "INFO")
        assert subscriber.read()[2] == large
        assert [int(subscriber.read()[2]) for _ in range(20)] == list(range(20))


def shard_messages_pass_another_shard(one, two):
    """They are many times the queue's limit, and do not push out what the other node lacks."""
    large = b"x" * 30000000
    channel = next(c for c in range(100) if one.command("SPUBLISH", c, "") == 0)
    with two.connect() as subscriber, harness.settings({"cluster-node-timeout": 600000}, one):
        subscriber.command("SUBSCRIBE", "news")
        SlowLink.is_open.clear()
        one.command("PUBLISH", "news", large)
        for i in range(20):
            for _ in range(10):
                assert one.command("SPUBLISH", channel, "x" * 100000) == 0
            one.command("PUBLISH", "news", i)
        SlowLink.is_open.set()
        assert subscriber.read()[2] == large
        assert [int(subscriber.read()[2]) for _ in range(20)] == list(range(20))
        assert b"messages_dropped" not in one.command("CLUSTER", "INFO")


def large_requests_lose_nothing(one, two):
    """Each is several times the queue's limit, and a quiet publisher goes on beside them."""
    script = "for i = 1, 80 do redis.call('PUBLISH', 'noise', ARGV[1]) end"
    requests = ([("MULTI",), *[("PUBLISH", "noise", "x" * 100000)] * 80, ("EXEC",)],
                [("EVAL", script, 0, "x" * 100000)], [("PUBLISH", "noise", "x" * 6000000)] * 3)
    with two.connect() as subscriber, one.connect() as c:
        subscriber.command("SUBSCRIBE", "news")
        with harness.Beside(one, lambda quiet, _: quiet.command("PUBLISH", "noise", "x")):
            for request in requests:
                c.pipeline(request + [("PUBLISH", "news", "end")])
                assert subscriber.read()[2] == b"end"
    assert b"messages_dropped" not in one.command("CLUSTER", "INFO")


def reject_a_message(one, two):
    """The link stays up."""
    assert two.command("ACL", "SETUSER", "default", "-kvstash|publish") == "OK"
    one.command("PUBLISH", "noise", "x")
    one.expect_logged("rejected a Pub/Sub message")
    assert two.command("ACL", "SETUSER", "default", "+@all") == "OK"


def a_lost_queue_is_counted(one, two):
    """After the replicator's death, and after an upgrade, which renews all other counters."""
    def dropped():
        words = one.command("CLUSTER", "INFO").decode().split()
        return int(dict(w.split(":") for w in words).get("cluster_stats_messages_dropped", 0))

    def upgrade():
        successor.make(one.dir + "/next")
        one.upgrade(one.dir + "/next")

    def kill():
        os.kill(replicator(one), signal.SIGKILL)

    assert one.command("CONFIG", "SET", "cluster-node-timeout", 600000) == "OK"
    for end in kill, upgrade:
        SlowLink.is_open.set()
        with two.connect() as subscriber:
            subscriber.command("SUBSCRIBE", "news")
            one.command("PUBLISH", "news", "the link is up after this")
            subscriber.read()
        SlowLink.is_open.clear()
        for message in b"x" * 30000000, *range(20):  # the sockets cannot hold the first one
            one.command("PUBLISH", "noise", message)
        harness.wait_for("the queue", lambda: int(one.info()["mem_cluster_links"]) > 30000000)
        end()
        one.says("still queued when the last replicator ended", 1 + (end is upgrade))
        assert 0 < dropped() <= 21  # the others may still have been in the mailbox


def main():
    options = ("--cluster-enabled", "yes", "--cluster-agent", "no")
    options += ("--cluster-link-sendbuf-limit", "2mb")
    with (successor.Upgradable(*options, workers=1) as one,
          harness.Kvstash(*options, workers=1) as two):
        cluster = Cluster([one, two])
        cluster.deal(*cluster.nodes)
        cluster.tell()
        cluster.nodes[1].server = types.SimpleNamespace(
            port=SlowLink(two.port).listener.getsockname()[1])
        cluster.tell(cluster.nodes[0])
        SlowLink.is_open.set()
        a_burst_loses_nothing(one, two)
        a_large_message_outlasts_a_stall(one, two)
        shard_messages_pass_another_shard(one, two)
        large_requests_lose_nothing(one, two)
        reject_a_message(one, two)
        a_burst_loses_nothing(one, two)
        a_lost_queue_is_counted(one, two)


harness.run(main)
