"""cases_tasks.py - what clients want changed in the cluster reaches the node's agent, and
they get its answer; wrong arguments are refused at once, in redis-server's words."""
import harness
from cluster_agent import error

UNKNOWN = "f" * 40


def words(task):
    return [w.decode() for w in task[1:]]


class Asked:
    """A client that waits for the agent."""

    def __init__(self, server, *command):
        self.client = server.connect()
        self.client.send("CLUSTER", *command)

    def answer(self):
        reply = self.client.read()
        self.client.close()
        return reply


def fetch(agent):
    task = None

    def there():
        nonlocal task
        task = agent.command("KVSTASH", "TASK")
        return task is not None
    harness.wait_for("a task", there)
    return task


def tasks(cluster):
    one, two = cluster.nodes
    cluster.tell()
    with one.server.connect() as agent:
        assert agent.command("KVSTASH", "TASK") is None
        for command, task in (
                (("ADDSLOTS", 5, 7, 6, 9), ["ADDSLOTS", "5-7", "9-9"]),
                (("ADDSLOTSRANGE", 0, 16383), ["ADDSLOTS", "0-16383"]),
                (("SETSLOT", 1, "IMPORTING", two.id), ["SETSLOT", "1", "IMPORTING", two.id]),
                (("SETSLOT", 1, "node", two.id.upper()), ["SETSLOT", "1", "NODE", two.id]),
                (("SETSLOT", 1, "STABLE"), ["SETSLOT", "1", "STABLE"]),
                (("MEET", "127.0.0.1", 7000), ["MEET", "127.0.0.1", "7000", "17000"]),
                (("MEET", "::1", 7000, 8000), ["MEET", "::1", "7000", "8000"]),
                (("FORGET", UNKNOWN), ["FORGET", UNKNOWN]),  # nobody else needs to know it any more
                (("REPLICATE", two.id), ["REPLICATE", two.id]), (("RESET",), ["RESET", "SOFT"]),
                (("FLUSHSLOTS",), ["FLUSHSLOTS"]), (("SAVECONFIG",), ["SAVECONFIG"])):
            client = Asked(one.server, *command)
            fetched = fetch(agent)
            assert words(fetched) == task, fetched
            assert agent.command("KVSTASH", "TASK", fetched[0], "done") == "OK"
            assert client.answer() == "OK", command
        client = Asked(one.server, "BUMPEPOCH")
        agent.command("KVSTASH", "TASK", fetch(agent)[0], "done", "BUMPED 5")
        assert client.answer() == "BUMPED 5"
        client = Asked(one.server, "SAVECONFIG")
        agent.command("KVSTASH", "TASK", fetch(agent)[0], "failed", "ERR no room")
        error(client.answer(), "ERR no room")


def passed_on(node, command, task, answer=()):
    """The client's reply, when the agent has got this task and has answered so."""
    with node.server.connect() as agent:
        client = Asked(node.server, *command)
        fetched = fetch(agent)
        assert words(fetched) == task, fetched
        assert agent.command("KVSTASH", "TASK", fetched[0], "done", *answer) == "OK"
    return client.answer()


def other_tasks(cluster):
    """Those of an owner of slots, of a replica, and of a node that knows no other."""
    one, two = cluster.nodes
    cluster.deal(one)
    cluster.tell()
    for command, task, answer, reply in (
            (("DELSLOTS", 9, 3, 4), "DELSLOTS 3-4 9-9", (), "OK"),
            (("DELSLOTSRANGE", 7, 8, 0, 5), "DELSLOTS 0-5 7-8", (), "OK"),
            (("MIGRATESLOTS", "SLOTSRANGE", 1, 5, "NODE", two.id),
             "MIGRATE EXPORT %s 1-5" % two.id, (), "OK"),
            (("GETSLOTMIGRATIONS",), "MIGRATE STATUS", (), []),
            (("MIGRATION", "CANCEL", "ALL"), "MIGRATE CANCEL", ("2",), 2),
            (("CANCELSLOTMIGRATIONS",), "MIGRATE RECALL", ("1",), "OK")):
        assert passed_on(one, command, task.split(), answer) == reply, command
    two.master = one
    cluster.tell()
    for command in ["FAILOVER"], ["FAILOVER", "FORCE"], ["FAILOVER", "TAKEOVER"]:
        assert passed_on(two, command, command) == "OK"
    for name in "REPLICAS", "SLAVES":
        [line] = one.server.command("CLUSTER", name, one.id)
        assert line.decode().split()[:4:3] == [two.id, one.id], line
    assert two.server.command("CLUSTER", "MYSHARDID") == one.id.encode()
    two.master, one.epoch, cluster.nodes = None, 0, [one]
    cluster.tell()
    assert passed_on(one, ("SET-CONFIG-EPOCH", 4), ["SETEPOCH", "4"]) == "OK"
    one.epoch, cluster.nodes = 1, [one, two]
    cluster.owner[:] = [None] * len(cluster.owner)
    cluster.tell()


def a_dead_agent(cluster):
    """The next one gets what had no answer, in its order."""
    server = cluster.nodes[0].server
    clients = [Asked(server, "SAVECONFIG")]
    with server.connect() as agent:
        first = fetch(agent)
        clients.append(Asked(server, "FLUSHSLOTS"))
        second = fetch(agent)
    with server.connect() as agent:
        assert [fetch(agent), fetch(agent)] == [first, second]
        assert agent.command("KVSTASH", "TASK") is None
        assert agent.command("KVSTASH", "TASK", first[0]) == first
        for task in second, first:
            agent.command("KVSTASH", "TASK", task[0], "done")
    assert [c.answer() for c in clients] == ["OK", "OK"]


def too_many(cluster):
    server = cluster.nodes[0].server
    clients = [Asked(server, "SAVECONFIG") for _ in range(16)]
    with server.connect() as agent:
        fetched = [fetch(agent) for _ in clients]
        error(server.command("CLUSTER", "SAVECONFIG"),
              "ERR The cluster agent is busy with 16 other tasks: try again")
        for task in fetched:
            agent.command("KVSTASH", "TASK", task[0], "done")
    assert all(c.answer() == "OK" for c in clients)


def wrong(cluster):
    one, two = cluster.nodes
    cluster.owner[3] = two
    cluster.tell()
    with one.server.connect() as c:
        for command, text in (
                (("ADDSLOTS", 1, "x"), "Invalid or out of range slot"),
                (("ADDSLOTS", 16384), "Invalid or out of range slot"),
                (("ADDSLOTS", 1, 1), "Slot 1 specified multiple times"),
                (("ADDSLOTS", 3), "Slot 3 is already busy"),
                (("DELSLOTS", 4), "Slot 4 is already unassigned"),
                (("ADDSLOTSRANGE", 9, 8),
                 "start slot number 9 is greater than end slot number 8"),
                (("SETSLOT", 4, "MIGRATING", two.id), "I'm not the owner of hash slot 4"),
                (("SETSLOT", 4, "IMPORTING", UNKNOWN), "I don't know about node " + UNKNOWN),
                (("SETSLOT", 4, "NODE", UNKNOWN), "Unknown node " + UNKNOWN),
                (("SETSLOT", 4, "GONE"),
                 "Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP"),
                (("MEET", "localhost", 1), "Invalid node address specified: localhost:1"),
                (("MEET", "127.0.0.1", 60000), "Invalid node address specified: 127.0.0.1:60000"),
                (("FORGET", "x"), "Unknown node x"),
                (("FORGET", one.id), "I tried hard but I can't forget myself..."),
                (("REPLICATE", one.id), "Can't replicate myself"),
                (("FAILOVER",), "You should send CLUSTER FAILOVER to a replica"),
                (("RESET", "x"), "syntax error"),
                (("SET-CONFIG-EPOCH", 4), "The user can assign a config epoch only when the node "
                                          "does not know any other node.")):
            error(c.command("CLUSTER", *command), "ERR " + text)


def already_so(cluster):
    """Tools tell all masters who got a slot. One that knows it answers without its agent."""
    one, two = cluster.nodes
    cluster.owner[3] = two
    cluster.tell()
    with one.server.connect() as agent:
        assert one.server.command("CLUSTER", "SETSLOT", 3, "NODE", two.id) == "OK"
        assert agent.command("KVSTASH", "TASK") is None
        one.moves[3] = two  # it is marked, so there is something to do
        cluster.tell()
        client = Asked(one.server, "SETSLOT", 3, "NODE", two.id)
        agent.command("KVSTASH", "TASK", fetch(agent)[0], "done")
        assert client.answer() == "OK"


def silence(cluster):
    """An agent that does not answer, for ten seconds."""
    reply = cluster.nodes[0].server.command("CLUSTER", "SAVECONFIG")
    error(reply, "ERR The cluster agent does not answer; see the server log")


CASES = tasks, other_tasks, a_dead_agent, too_many, wrong, already_so, silence
NODES = 2
