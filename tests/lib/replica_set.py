"""replica_set.py - servers that follow each other in turns: two of kv-stash, three redis-servers.
Cases share them, and each module of cases gets them without data. Each has a port for TLS, too."""
import contextlib

import harness
import replica_tls

ALL = ("FLUSHALL",), ("FUNCTION", "FLUSH"), ("CONFIG", "RESETSTAT")
# Cases count full copies. A replica needs none, however late a busy machine lets it come back;
BACKLOG = "--repl-backlog-size", "100mb"
# nor does a redis-server that changes places with it: CLIENT PAUSE does not stop its pings.
NO_PINGS = "--repl-ping-replica-period", 3600


class Servers(contextlib.ExitStack):
    def __init__(self):
        super().__init__()
        made = self.made = self.enter_context(replica_tls.Servers())
        self.ours, self.second = (made.kvstash(*BACKLOG) for _ in range(2))
        self.redis, self.other, self.third = (made.redis(*BACKLOG, *NO_PINGS) for _ in range(3))
        self.all = self.ours, self.second, self.redis, self.other, self.third
        for s in self.all:
            assert s.command("CONFIG", "SET", "tls-replication", "no") == "OK"

    def over_tls(self):
        """Who follows within the with-block does it over TLS."""
        return harness.settings({"tls-replication": "yes"}, *self.all)

    def part(self):
        """None follows another one."""
        for s in self.all:
            reply = s.command("REPLICAOF", "NO", "ONE")
            assert reply == "OK", reply

    def begin_anew(self, _=None):
        """What one has now no other one has had: who follows next gets a full copy."""
        self.part()
        for s in self.all:
            with s.connect() as c:
                replies = c.pipeline(ALL)
                assert replies == ["OK"] * len(ALL), replies
        return self
