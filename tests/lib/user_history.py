"""user_history.py - a writer creates and deletes users while the servers of a group or a cluster
fail over and die. It remembers what was confirmed, and checks that at each new primary."""
import collections
import contextlib
import hashlib
import os
import random
import shutil
import signal
import threading
import time

import cluster
import cluster_nodes
import harness
import replica_group
import seeds

CUT = OSError, EOFError
SECRET = "secret-of-"  # each password begins so
STEP_CHANGES = 3  # confirmed after each fault
LIVING_USERS = 12
PAUSE_S = 0.02
# Errors of a server that cannot confirm a change at this moment.
NOT_NOW = "READONLY", "MASTERDOWN", "LOADING", "CLUSTERDOWN", *cluster.LATE


def can_log_in(server, name):
    with server.connect() as c:
        reply = c.command("AUTH", name, SECRET + name)
    assert reply == "OK" or reply.text.startswith("WRONGPASS"), reply
    return reply == "OK"


class Writer(threading.Thread):
    """Names are never used again, so a user's state is known unless a reply was lost."""

    def __init__(self, servers, prefix):
        super().__init__(daemon=True)
        self.servers, self.prefix, self.random = servers, prefix, seeds.generator()
        self.present, self.deleted, self.unsure = [], [], []
        self.made = self.confirmed = 0
        self.stop, self.error = False, None

    def send(self, *words):
        """True: a server has confirmed it. Replicas refuse, so it asks one after the other."""
        for server in self.random.sample(self.servers, len(self.servers)):
            try:
                c = server.connect()
            except CUT:
                continue
            try:
                with c:
                    in_multi = self.random.random() < 0.3
                    reply = c.pipeline([("MULTI",), words, ("EXEC",)] if in_multi else [words])[-1]
            except CUT:
                return False
            reply = reply[0] if isinstance(reply, list) else reply
            if not isinstance(reply, harness.Error):
                self.confirmed += 1
                return True
            assert any(text in reply.text for text in NOT_NOW), reply
            if not reply.text.startswith("READONLY"):
                return False
        return False

    def change(self):
        if self.present and self.random.random() < len(self.present) / LIVING_USERS:
            self.unsure.append(self.present.pop(self.random.randrange(len(self.present))))
        if self.unsure:
            if self.send("ACL", "DELUSER", self.unsure[0]):
                self.deleted.append(self.unsure.pop(0))
            return
        self.made += 1
        name = "%s%d" % (self.prefix, self.made)
        if self.send("ACL", "SETUSER", name, "on", ">" + SECRET + name, "+@all"):
            self.present.append(name)

    def run(self):
        try:
            while not self.stop:
                self.change()
                time.sleep(PAUSE_S)
        except Exception as e:  # the main thread raises it
            self.error = e

    def known(self):
        return list(self.present), list(self.deleted)

    def check(self, server, present, deleted):
        """Runs beside the writer: a user counts if it was confirmed before and still is after."""
        refused = [name for name in present if not can_log_in(server, name)]
        listed = {name.decode() for name in server.command("ACL", "USERS")}
        assert not set(refused) & set(self.present), "%d has lost %s" % (server.port, refused)
        assert not listed & set(deleted), "%d has %s again" % (server.port, listed & set(deleted))


class Group:
    """Three members that vote. The test orders the failovers, as a sentinel would."""

    has_lagging_primaries = False

    def __init__(self, stack):
        lines = "acl-replicate yes", "acl-audit yes", "appendonly yes", "appendfsync always"
        self.servers = replica_group.make_group(3, *lines)
        for member in self.servers:
            stack.callback(member.end)
        self.faults = [self.fail_over, self.kill_primary, self.lose_disk, self.kill_children,
                       self.cut_power]

    def primaries(self):
        return [replica_group.elected(*(m for m in self.servers if m.process.poll() is None))]

    def settle(self):
        (primary,) = self.primaries()
        replica_group.follow(primary, *(m for m in self.servers if m is not primary))
        harness.wait_for("all count for the majority", lambda: all(
            replica_group.facts_of(m).get("quorum_may_lack_writes") == "0" for m in self.servers))

    def other(self):
        (primary,) = self.primaries()
        return primary, random.choice([m for m in self.servers if m is not primary])

    def fail_over(self, _check):
        replica_group.lead(self.other()[1])

    def kill_primary(self, check, loses_disk=False):
        primary, heir = self.other()
        primary.kill()
        replica_group.lead(heir)
        check()
        if loses_disk or random.random() < 0.5:
            primary.forget()
        for name in set(os.listdir(primary.dir)) - {"server.conf", "log"} if loses_disk else ():
            path = os.path.join(primary.dir, name)
            (shutil.rmtree if os.path.isdir(path) else os.unlink)(path)
        primary.start()

    def lose_disk(self, check):
        self.kill_primary(check, loses_disk=True)

    def kill_children(self, _check):
        member = random.choice(self.servers)
        for pid in random.sample(harness.children_of(member.process.pid), 2):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def cut_power(self, _check):
        for member in self.servers:
            member.kill()
            member.forget()
        for member in self.servers:
            member.start()

    def logs(self):
        return [member.log() for member in self.servers]


class Cluster:
    """Two primaries, one of which has a replica. Each node has a member of etcd."""

    # A change does not wait for a node that counts as down. One that has just returned may get it a
    # moment after the reply, so such changes are checked after the next fault.
    has_lagging_primaries = True

    def __init__(self, stack):
        options = "--acl-replicate", "yes", "--acl-audit", "yes", "--appendonly", "yes"
        options += "--cluster-allow-replica-migration", "no", "--cluster-replica-validity-factor", 0
        self.servers = stack.enter_context(cluster_nodes.started(3, lambda: cluster.Node(*options)))
        first, self.lone, third = self.servers
        self.shard = [first, third]
        for node, slots in (first, (0, 8191)), (self.lone, (8192, cluster.SLOTS - 1)):
            node.ask("CLUSTER", "ADDSLOTSRANGE", *slots)
        cluster_nodes.follow(third, first)
        cluster_nodes.three_vote(self.servers)
        self.faults = [self.fail_over, self.kill_primary, self.kill_agent, self.cut_power]

    @staticmethod
    def serves(node):
        with contextlib.suppress(*CUT):
            return node.is_running() and int(
                node.info("replication").get("sentinel_lease_ms", 0)) > 0
        return False

    def primaries(self):
        found = []
        harness.wait_for("a lease", lambda: found.extend(filter(self.serves, self.shard)) or found)
        harness.wait_for("the other primary", lambda: self.serves(self.lone))
        return [found[0], self.lone]

    def other(self):
        primary = self.primaries()[0]
        return primary, next(n for n in self.shard if n is not primary)

    def settle(self):
        def is_settled():
            with contextlib.suppress(*CUT):
                primary, replica = self.other()
                return (cluster_nodes.has_copy(replica, primary) and cluster_nodes.may_lead(replica)
                        and not any(b"fail" in n.ask("CLUSTER", "NODES") for n in self.servers))
            return False

        harness.wait_for("a replica that may lead", is_settled)

    def fail_over(self, _check):
        replica = self.other()[1]
        harness.wait_for("the order", lambda: replica.ask("CLUSTER", "FAILOVER") == "OK")

    def kill_primary(self, check):
        primary = self.other()[0]
        primary.kill_everything()
        check()
        if random.random() < 0.5:  # the others still have the users
            os.unlink(os.path.join(primary.dir, "kvstash.users"))
        primary.start()

    def kill_agent(self, _check):
        pid = cluster_nodes.process_of(random.choice(self.servers), "kvstash-sentinel")
        os.kill(pid, signal.SIGKILL)

    def cut_power(self, _check):
        for node in self.servers:
            node.kill_everything()
            os.unlink(node.region)
        for node in self.servers:
            node.start()

    def logs(self):
        return [node.read_log() for node in self.servers]


def check_secrecy(world, writers):
    """Neither passwords nor their hashes."""
    names = [name for w in writers for name in w.present + w.deleted]
    secrets = [SECRET, *(hashlib.sha256((SECRET + n).encode()).hexdigest() for n in names)]
    for text in world.logs() + [str(s.command("INFO", "everything")) for s in world.servers]:
        assert not any(secret in text for secret in secrets)


def play(kind, steps):
    """Faults come in a drawn order, each once before any comes again."""
    with contextlib.ExitStack() as stack:
        world = kind(stack)
        writers = [Writer(world.servers, prefix) for prefix in "ab"]
        met, before = collections.Counter(), []

        def await_changes():
            goals = [(w, w.confirmed + STEP_CHANGES) for w in writers]
            harness.wait_for("confirmed changes", lambda: all(
                w.error or w.confirmed >= goal for w, goal in goals))
            assert not any(w.error for w in writers), [w.error for w in writers]

        def is_checked():
            with contextlib.suppress(*CUT):  # its role has changed, or a worker has died
                known = before if world.has_lagging_primaries else [w.known() for w in writers]
                for server in world.primaries():
                    for w, names in zip(writers, known):
                        w.check(server, *names)
                return True
            return False

        def check():
            harness.wait_for("a primary that answers", is_checked)

        def agree():
            with contextlib.suppress(*CUT):
                return len({tuple(s.command("ACL", "LIST")) for s in world.servers}) == 1
            return False

        for w in writers:
            w.start()
        for _ in range(steps):
            world.settle()
            await_changes()
            fault = min(random.sample(world.faults, len(world.faults)), key=met.__getitem__)
            met[fault] += 1
            before[:] = [w.known() for w in writers]
            harness.case(fault, check)
            check()
        world.settle()
        await_changes()
        for w in writers:
            w.stop = True
            w.join()
        before[:] = [w.known() for w in writers]
        check()
        harness.wait_for("the same users everywhere", agree)
        check_secrecy(world, writers)
        print("%s: %d faults, %d confirmed changes" % (
            kind.__name__, steps, sum(w.confirmed for w in writers)))
