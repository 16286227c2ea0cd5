"""What tests of search have in common: short forms of queries, and the indexer's process."""
import os
import shlex
import signal

import harness

POLLS = {"x86_64": ("7", "271"), "aarch64": ("73",)}  # numbers of poll and ppoll


def words(line):
    """A command as one types it into kvstash-cli."""
    return shlex.split(line)


def play(c, *lines):
    """Runs commands, none of which may fail. Returns the last reply."""
    replies = c.pipeline([words(line) for line in lines])
    for line, reply in zip(lines, replies):
        assert not isinstance(reply, harness.Error), (line, reply)
    return replies[-1]


def refused(c, line):
    """The text of the error that the command must get."""
    reply = c.command(*words(line))
    assert isinstance(reply, harness.Error), (line, reply)
    return reply.text


def count(c, index, query="*"):
    """However long the index takes to be built."""
    reply = c.command("FT.SEARCH", index, query, "LIMIT", 0, 0, "TIMEOUT", 0)
    assert isinstance(reply, list), reply
    return reply[0]


def keys(c, index, query="*", *options):
    """All keys that the query finds, in the order of the reply."""
    reply = c.command(
        "FT.SEARCH", index, query, "NOCONTENT", "LIMIT", 0, 10**6, "TIMEOUT", 0, *options)
    assert isinstance(reply, list) and reply[0] == len(reply) - 1, reply
    return [key.decode() for key in reply[1:]]


def info(c, index):
    """FT.INFO as a dict, from RESP2."""
    reply = c.command("FT.INFO", index)
    assert isinstance(reply, list), reply
    return dict(zip(reply[::2], reply[1::2]))


def indexer_of(server, name="indexer"):
    """The pid of the indexer; None while none is up."""
    line = server.info("processes").get(name, "")
    facts = dict(fact.split("=") for fact in line.split(",") if fact)
    return int(facts["pid"]) if facts.get("state") == "up" else None


def wait_indexer(server, name="indexer"):
    """Its pid, once it is up."""
    found = []
    harness.wait_for(name + " is up", lambda: found.append(indexer_of(server, name)) or found[-1])
    return found[-1]


def stop_indexer(server, name="indexer"):
    """Where it sleeps, so that it holds no lock. Returns its pid."""
    def stands_in_poll():
        harness.suspend(pid)
        harness.wait_for("it stands still", lambda: harness.state_of(pid) == "T")
        with open("/proc/%d/syscall" % pid, encoding="ascii") as f:
            if f.read().split()[0] in POLLS[os.uname().machine]:
                return True
        os.kill(pid, signal.SIGCONT)
        return False

    pid = wait_indexer(server, name)
    try:
        harness.wait_for("the indexer sleeps", stands_in_poll)
    except (FileNotFoundError, PermissionError, KeyError) as failure:
        os.kill(pid, signal.SIGCONT)
        raise harness.Skip("the system does not tell where the indexer stands") from failure
    return pid
