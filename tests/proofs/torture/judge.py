"""judge.py - compares what files and replicas hold with the primary's data.

Clients pause while the primary is read. Expiry and eviction go on, so a reading counts only if the
primary's digest is the same before and after it. A new server loads each file, in a region of the
same size, as a start after a reboot does. With REDIS88, Redis 8.8 loads each snapshot too.
"""
import collections
import contextlib
import os
import re
import shutil
import time

import clients
import contents
import default_log
import harness
import load
import servers

# What a snapshot must hold. data: None if clients wrote at its moment. least, most: their counters.
Expected = collections.namedtuple("Expected", "data least most")

REDIS88 = os.environ.get("REDIS88")
# Redis 8.8 without modules says so of types and indexes that it lacks, and of members that expire.
REDIS_LACKS = re.compile(r"module data I can't load|Can't handle RDB format version 17\b")


def without_estimates(data):
    """A file merges a t-digest's centroids, and rounds huge weights (docs/details/data-types.md).
    So the same writes give other estimates after a full sync, or behind the base of a log."""
    return {path: value for path, value in data.items()
            if len(path) != 3 or data.get(path[:2], [None])[0] != "TDIS-TYPE"}


def plain_values(data):
    """The keys of those types that Redis shows exactly as kv-stash does."""
    plain = ("string", "list", "set", "zset", "hash", "array")
    return {path: value for path, value in data.items() if data.get(path[:2], [None])[0] in plain}


def expired_keys(data):
    """Since they were read. Only extreme arguments, as of CL.THROTTLE, give a time of seconds."""
    times = [(path[:2], value[1] if len(path) == 2 else value) for path, value in data.items()
             if path[0] != "library" and (len(path) == 2 or path[2] == "expiry")]
    return {key for key, ms in times if -1 != ms <= time.time() * 1000}


class Judge:
    def __init__(self, plan, shape, running):
        self.plan, self.shape, self.clients = plan, shape, running
        self.region_bytes = plan.region_bytes  # the most that a server has had
        self.has_room = not plan.has_small_region  # in a full region an index may stay unbuilt
        self.counts = collections.Counter()

    def read(self, server):
        """A worker may still die at a crash point, and some of its connections end then."""
        def has_read():
            digest = server.must("DEBUG", "DIGEST") if self.plan.limits else server.must("PING")
            try:
                if not (self.has_room and self._is_indexing(server)):
                    found.append(contents.read(server, databases=self.shape.databases,
                                               indexes=self.has_room, bulk=load.BALLAST))
            except (ConnectionError, EOFError):
                pass
            except Exception:  # of any kind, if a key is evicted between two commands that read it
                if not self.plan.limits or server.must("DEBUG", "DIGEST") == digest:
                    raise
            return found

        found = []
        harness.wait_for("the data and indexes of " + server.name, has_read)
        return found[0]

    def _is_indexing(self, server):
        with server.connect() as c:
            c.command("HELLO", 3)
            for db in range(self.shape.databases if self.shape.databases > 1 else 0):
                names = c.pipeline([["SELECT", db], ["FT._LIST"]])[1]
                if any(float(c.command("FT.INFO", name)["indexing"]) for name in names):
                    return True
        return False

    def at_rest(self, act):
        """Clients are paused. Returns the primary's data and the result of act(), or None for the
        data if they have changed meanwhile."""
        primary = self.shape.primary
        time.sleep(load.SOON_S)
        digest, data = primary.must("DEBUG", "DIGEST"), self.read(primary)
        result = act()
        return data if primary.must("DEBUG", "DIGEST") == digest else None, result

    def _steadily(self, act):
        def stands_still():
            found[:] = self.at_rest(act)
            return found[0] is not None

        found = []
        harness.wait_for("the data stand still without clients", stands_still)
        return found

    def _compare(self, what, expected, found):
        if what != "snapshot":
            expected, found = without_estimates(expected), without_estimates(found)
        gone = expired_keys(expected)
        expected, found = ({path: value for path, value in data.items() if path[:2] not in gone}
                           for data in (expected, found))
        ignored = contents.NOT_LOGGED | (set() if self.has_room and not gone else {"index"})
        wrong = contents.difference(expected, found, ignored)
        assert not wrong, "%s: %s" % (what, wrong)
        self.counts[what] += 1

    @staticmethod
    def _check_commands(server):
        skipped = server.info("persistence")["aof_load_skipped_commands"]
        assert skipped == "0", "the log has commands that fail: " + server.read_log()[-600:]

    @contextlib.contextmanager
    def _loaded(self, put_files, appendonly):
        """put_files(folder) gives the new server its files."""
        primary = self.shape.primary
        settings = {name: value for name, value in primary.settings.items()
                    if name in self.plan.settings or name.startswith("cold-")}
        settings.pop("change-stream", None)  # it would add the expiries that it finds
        reader = servers.Server("reader", {**settings, "appendonly": appendonly, "save": ""}, 1,
                                self.region_bytes)
        put_files(reader.dir)
        reader.start()
        yield reader
        reader.must("DEBUG", "CHECK-REGION")
        self._check_commands(reader)
        reader.check_log()
        reader.discard()
        harness.servers.remove(reader)
        shutil.rmtree(reader.dir)

    def _counters(self, server, keys):
        db = min(clients.LEDGER_DB, self.shape.databases - 1)
        return {key: int(server.must("GET", key, db=db) or 0) for key in keys}

    def _check_counters(self, what, server, least, most):
        if self.plan.evicts_any_key:
            return
        for key, count in self._counters(server, least).items():
            assert least[key] <= count <= most[key], "%s: %s is %d, not %d to %d" % (
                what, key, count, least[key], most[key])

    def _give_to_redis(self, path, data):
        redis = servers.Redis(program=REDIS88)
        try:
            shutil.copy(path, redis.dir + "/dump.rdb")
            redis.start()
        except AssertionError:
            assert REDIS_LACKS.search(redis.read_log()), "Redis 8.8: " + redis.read_log()[-900:]
        else:
            self.counts["snapshots loaded by Redis"] += 1
            if data is not None:
                found = contents.read(redis, False, self.shape.databases, False, load.BALLAST)
                self._compare("snapshot in Redis", plain_values(data), plain_values(found))
        finally:
            redis.discard()
            harness.servers.remove(redis)

    def snapshot(self, path, expected):
        """Takes the file away. expected: None if nothing is known of its moment."""
        with open(path, "rb") as file:
            is_for_valkey = file.read(6) == b"VALKEY"
        if REDIS88 and not is_for_valkey:
            self._give_to_redis(path, expected and expected.data)
        with self._loaded(lambda folder: os.rename(path, folder + "/dump.rdb"), "no") as reader:
            self.counts["snapshots loaded"] += 1
            if expected:
                self._check_counters("snapshot", reader, expected.least, expected.most)
            if expected and expected.data is not None:
                self._compare("snapshot", expected.data, self.read(reader))

    def _log_has_all(self, server):
        is_replica = server is self.shape.replica
        with contextlib.suppress(ConnectionError, EOFError), \
                (self.shape.primary if is_replica else server).connect() as c:
            # A replica's log counts for the writes of this connection.
            *_, reply = c.pipeline([["PUBLISH", "nobody", ""], [
                "WAITAOF", *((0, 1) if is_replica else (1, 0)), 1000]])
            if isinstance(reply, harness.Error) and reply.text.startswith("MASTERDOWN"):
                return False  # a node of a cluster that has just started
            own, replicas = reply
            return bool(replicas if is_replica else own)
        return False

    def sync_log(self, server):
        """Clients are paused. From now on the log has each write before its client has a reply."""
        server.must("CONFIG", "SET", "appendfsync", "always")
        harness.wait_for("the log has all writes", lambda: self._log_has_all(server))

    def confirm_default_log(self, server):
        """Returns whether it has all writes so far. A paused log has not."""
        counters = self.clients.confirmed()
        if default_log.pause_of(server) != "no" or not self._log_has_all(server):
            return False
        server.log_disk.note_sync(counters if server is self.shape.primary else {})
        return True

    def await_default_log(self, server):
        """Clients are paused. On a good disk only a lack of memory may keep the log paused."""
        server.log_disk.mend()
        harness.wait_for("the log begins again", lambda: default_log.runs(server) or (
            default_log.pause_of(server) == "memory" and (self.plan.limits or not self.has_room)))

    def reboot(self, server, start):
        """Clients are paused, and the primary is dead and without its region. start() must bring
        back what a server without a log would have, and what WAITAOF has confirmed."""
        most, path = self.clients.sent(), os.path.join(server.dir, "dump.rdb")
        least = {key: server.log_disk.promised.get(key, 0) for key in most}
        if os.path.exists(path):
            with self._loaded(lambda folder: shutil.copy(path, folder), "no") as reader:
                least = {key: max(count, least[key])
                         for key, count in self._counters(reader, most).items()}
        start()
        self._check_counters("after a reboot", server, least, most)
        self._check_commands(server)
        found = self._counters(server, most)
        self.counts["reboots that lost writes" if found != self.clients.confirmed() else
                    "reboots that lost none"] += 1
        self.clients.go_back(found)
        server.log_disk.note_promise(found)

    def _read_log(self, server):
        """None if it is paused."""
        def copy(folder):
            source = os.path.join(server.dir, "appendonlydir")
            os.mkdir(folder := os.path.join(folder, "appendonlydir"))
            with open(shutil.copy(source + "/appendonly.aof.manifest", folder)) as manifest:
                for name in re.findall(r"^file (\S+) .*type [bi]", manifest.read(), re.M):
                    shutil.copy(os.path.join(source, name), folder)

        def is_whole():
            facts = server.info("persistence")
            return facts["aof_rewrite_in_progress"] == facts["aof_rewrite_scheduled"] == "0"

        server.hurry()
        harness.wait_for("the log has its base", is_whole)
        if not server.has_default_log:
            self.sync_log(server)
            server.must("CONFIG", "SET", "appendfsync",
                        server.settings.get("appendfsync", "everysec"))
        elif server.log_disk.trouble or not self.confirm_default_log(server):
            return None
        with self._loaded(copy, "yes") as reader:
            return self.read(reader)

    def _read_copies(self):
        shape, copies = self.shape, {}
        if shape.replica:
            shape.catch_up()
            copies["replica"] = self.read(shape.replica)
        for what, server in ("log", shape.primary), ("replica's log", shape.replica):
            if server and server.has_log and (data := self._read_log(server)) is not None:
                name = what.replace("log", "default log") if server.has_default_log else what
                copies[name] = data
        return copies

    def agreement(self):
        """Clients are paused. Returns the primary's data."""
        data, copies = self._steadily(self._read_copies)
        for what, found in copies.items():
            self._compare(what, data, found)
        self._check_counters("primary", self.shape.primary, self.clients.confirmed(),
                             self.clients.sent())
        return data

    def unchanged_by(self, what, act):
        """Clients are paused. act() must leave the data as they are, unless it returns False."""
        before = self._steadily(lambda: None)[0]
        if act() is not False and not self.plan.limits and \
                "change-stream" not in self.plan.settings:
            self._compare(what, before, self.read(self.shape.primary))
