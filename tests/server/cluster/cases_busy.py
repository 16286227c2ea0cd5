"""cases_busy.py - a worker runs a slow script. Another node publishes there, and the agent
deletes keys: both wait for the script, as they need the worker's transaction. The worker lives."""
import select

import harness
import workers

SCRIPT = """
redis.call('SET', KEYS[1], 'begun')
local function now() return redis.call('TIME')[1] * 1000000 + redis.call('TIME')[2] end
local last, steps = now() + 700000, 0
while now() < last or steps < 30000 do steps = steps + 1 end -- on a busy machine too
return redis.call('GET', KEYS[1])
"""


def slow_script(cluster):
    own, other = cluster.nodes
    cluster.deal(own, other)
    cluster.tell()
    server = other.server
    with harness.settings({"busy-reply-threshold": 50}, server):
        # An earlier case has started an offload worker, which ends after ten idle seconds.
        idle = {workers.pid_by_name(server, 2)}
        serve = set(harness.children_of(server.process.pid)) - idle
        listener, slow, agent, node = (workers.connect_to(server, 0) for _ in range(4))
        since = len(server.read_log())
        listener.command("SUBSCRIBE", "news")
        fills = agent.command("KVSTASH", "FILL", "NOWAIT")
        assert agent.command("SET", "b", 1) == "OK"  # in a slot of the first node
        assert slow.command("CLIENT", "TRACKING", "on") == "OK"  # so its script does not move
        slow.send("EVAL", SCRIPT, 1, "key")
        server.expect_logged("has been running", since)
        agent.send("KVSTASH", "CLEAR", "0-16383", fills)
        node.send("KVSTASH", "PUBLISH", "news", "text")
        early = select.select([agent.sock, node.sock], [], [], 0.1)[0]
        over = select.select([slow.sock], [], [], 0.1)[0]  # as this test stood still
        assert slow.read() == b"begun"
        assert agent.read() == 0
        assert node.read() == 1
        assert listener.read() == [b"message", b"news", b"text"]
        assert over or not early, "answered in the middle of the script"
        now = set(harness.children_of(server.process.pid)) - idle
        assert now == serve, (serve, now, server.info("processes"), server.read_log()[since:])
        for c in listener, slow, agent, node:
            c.close()


CASES = (slow_script,)
NODES = 2
