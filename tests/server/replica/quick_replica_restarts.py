#!/usr/bin/python3
"""quick_replica_restarts.py - primary and replica start again, after an end and after kill -9 of
everything: what the region kept is not copied again, and each has the role that it had."""
import os
import pathlib
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402
from replica_set import BACKLOG  # noqa: E402

KEEP = ("--region-keep", "yes")
REST_S = 0.01


class Again(harness.Kvstash):
    """Starts again on the same port."""

    def __init__(self, *options, **more):
        super().__init__(*BACKLOG, *options, **more)
        self.fixed = harness.free_port()

    def arguments(self):
        self.port = self.fixed
        return super().arguments()

    def end(self, kills):
        if kills:
            self.kill_everything()
        else:
            self.process.terminate()
            assert self.wait_end() == 0


class Kept(Again):
    """With the region that it left."""

    def __init__(self, *options):
        super().__init__(*KEEP, *options)

    def stop(self):
        self.check_region()
        self.command("CONFIG", "SET", "region-keep", "no")
        super().stop()


def restart(server, kills):
    server.end(kills)
    server.start()


def restarts(primary, replica):
    for kills in (False, True):
        for server in (replica, primary):
            with pair.Load(primary, rest_s=REST_S):
                restart(server, kills)
            pair.wait_for_all(replica, primary)
            pair.same_data(primary, replica)
            assert replica.command("SET", "a", "b").text.startswith("READONLY")
            assert replica.info("replication")["master_port"] == str(primary.port)
            assert (
                replica.command("CONFIG", "GET", "replicaof")[1]
                .decode()
                .endswith(" %d" % primary.port)
            )
            said = "full sync" if server is primary else "is starting a full sync"
            assert said not in server.read_log()[server.begun:], "a full copy after %s" % (
                "kill -9" if kills else "an end"
            )


def promotion_lasts():
    """The configuration says whom to follow; since then the server has been promoted."""
    with Kept() as primary:
        with Kept("--replicaof", "127.0.0.1 %d" % primary.port) as replica:
            pair.wait_for_all(replica, primary)
            replica.command("REPLICAOF", "NO", "ONE")
            assert replica.command("SET", "a", "told") == "OK"
            restart(replica, True)
            assert replica.command("GET", "a") == b"told"
            assert replica.command("SET", "a", "b") == "OK"


def nothing_to_pass_on():
    """A primary that starts as a replica passes its data on only once they are its primary's, also
    at the stream's first byte."""
    with Again() as primary, Kept() as middle, harness.Kvstash() as last:
        pair.follow(middle, primary)
        middle.command("REPLICAOF", "NO", "ONE")
        assert middle.command("SET", "own", "data") == "OK"
        primary.end(False)
        middle.end(True)
        middle.options += ("--replicaof", "127.0.0.1 %d" % primary.fixed)
        middle.start()
        last.command("REPLICAOF", "127.0.0.1", middle.port)
        last.expect_logged("NOMASTERLINK")
        assert last.command("DBSIZE") == 0 and "LOADING" in last.command("GET", "own").text
        primary.start()
        harness.wait_for("the link", lambda: last.info("replication")["master_link_status"] == "up")
        assert last.command("GET", "own") is None
        pair.wait_for_all(last, primary)
        pair.same_data(last, primary)
        assert "cannot create the snapshot" not in middle.read_log()


def a_restart_is_no_copy():
    """A replica that has never got its copy has none after a start from its snapshot either."""
    with Again() as primary:
        primary.end(False)
        with Again("--replicaof", "127.0.0.1 %d" % primary.fixed) as replica:
            assert replica.command("CONFIG", "SET", "replica-read-only", "no") == "OK"
            assert replica.command("SET", "own", 1) == replica.command("SAVE") == "OK"
            restart(replica, False)
            harness.wait_for("its attempt", lambda: replica.info().get("master_link_error"))
            with replica.connect() as c:
                assert c.command("REPLCONF", "rdb-only", 1) == "OK"
                assert "NOMASTERLINK" in str(c.command("PSYNC", "?", -1))
            primary.start()
            pair.wait_for_all(replica, primary)


def older_files_replace_nothing():
    """The primary stays down, and the middle one returns from a snapshot that lacks a write."""
    with Again() as primary, Again("--replicaof", "127.0.0.1 %d" % primary.port) as middle:
        with harness.Kvstash() as last:
            pair.wait_for_all(middle, primary)
            assert last.command("REPLICAOF", "127.0.0.1", middle.port) == "OK"
            pair.wait_for_all(last, primary)
            assert middle.command("SAVE") == "OK"
            older = pathlib.Path(middle.dir, "dump.rdb").read_bytes()
            assert primary.command("SET", "k", "newer") == "OK"
            pair.wait_for_all(last, primary)
            primary.end(False)
            middle.end(False)
            pathlib.Path(middle.dir, "dump.rdb").write_bytes(older)
            middle.start()
            harness.wait_for("its attempt", lambda: "NOMASTERLINK" in last.read_log()
                             or pair.full_copies(middle))
            assert not pair.full_copies(middle) and last.command("GET", "k") == b"newer"
            primary.start()
            pair.wait_for_all(last, primary)


def older_files_replace_nothing_down_a_chain():
    """The second replica has a link, but only to one that has returned from older files too."""
    with (Again() as primary, Again("--replicaof", "127.0.0.1 %d" % primary.port) as first,
          Again("--replicaof", "127.0.0.1 %d" % first.port) as second,
          Again("--replicaof", "127.0.0.1 %d" % second.port) as last):
        pair.wait_for_all(last, primary)
        assert second.command("SAVE") == "OK"
        older = pathlib.Path(second.dir, "dump.rdb").read_bytes()
        assert primary.command("SET", "k", "newer") == "OK"
        pair.wait_for_all(last, primary)
        for server in primary, first, second:
            server.end(False)
        for server in first, second:
            pathlib.Path(server.dir, "dump.rdb").write_bytes(older)
            server.start()
        harness.wait_for("its link", lambda: pair.has_link(second))
        assert second.command("CONFIG", "RESETSTAT") == "OK"
        harness.wait_for("an attempt", lambda: pair.has_link(last)
                         or "errorstat_NOMASTERLINK" in second.info("errorstats"))
        assert last.command("GET", "k") == b"newer"
        primary.start()
        pair.wait_for_all(last, primary)


def from_files(*options):
    """Neither has a region: a replica asks for the byte behind what its files have, and a primary's
    replicas may go on."""
    saves = {"saves": True} if not options else {}
    with Again(*options, **saves) as primary, Again(
        "--replicaof", "127.0.0.1 %d" % primary.port, *options, **saves
    ) as replica:
        pair.wait_for_all(replica, primary)
        for server in (replica, primary, replica):
            with pair.Load(primary, rest_s=REST_S):
                time.sleep(0.2)
            pair.wait_for_all(replica, primary)
            restart(server, False)
            pair.wait_for_all(replica, primary)
            pair.same_data(primary, replica)
            if not options:  # a log does not say where the stream goes on
                assert (
                    "full sync" not in server.read_log()[server.begun:]
                ), "a full copy after a start from a snapshot"


def main():
    with Kept() as primary, Kept() as replica:
        pair.follow(replica, primary)
        restarts(primary, replica)
        replica.command("REPLICAOF", "NO", "ONE")
    promotion_lasts()
    nothing_to_pass_on()
    a_restart_is_no_copy()
    older_files_replace_nothing()
    older_files_replace_nothing_down_a_chain()
    from_files()
    from_files("--appendonly", "yes")


harness.run(main)
