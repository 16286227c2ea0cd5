#!/usr/bin/python3
"""quick_upgrade_files.py - an upgrade costs neither the append-only file nor a replica anything:
what was acknowledged with `appendfsync always` is on the disk, a BGSAVE that was under way is done,
and replicas go on without a full copy, whichever side is upgraded."""
import os
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import replica_pair as pair  # noqa: E402
import successor  # noqa: E402


def disk_has_all(program):
    """The region is gone afterwards, so only the file counts."""
    with successor.Upgradable("--appendonly", "yes", "--appendfsync", "always") as server:
        counters = [successor.Counter(server, i) for i in range(4)]
        for c in counters:
            c.start()
        successor.wait_for_progress(counters)
        server.upgrade(program)
        successor.wait_for_progress(counters)
        successor.check(counters, server)
        server.kill_everything()
        os.unlink(server.region)
        server.start()
        successor.check(counters, server)


def save_is_done(program):
    with successor.Upgradable() as server:
        server.command("DEBUG", "POPULATE", "200000", "key", "100")
        assert server.command("BGSAVE") == "Background saving started"
        server.upgrade(program)
        file = os.path.join(server.dir, "dump.rdb")
        harness.wait_for("the snapshot", lambda: os.path.exists(file))
        assert server.info("persistence")["rdb_last_bgsave_status"] == "ok"


def replicas_go_on(program):
    with successor.Upgradable() as primary, successor.Upgradable() as replica:
        pair.follow(replica, primary)
        primary.expect_logged("finished its full sync")
        replica.expect_logged("at offset")  # 0, unless the primary sent a PING before the copy
        for server in (primary, replica):
            begun = [len(s.read_log()) for s in (primary, replica)]
            with pair.Load(primary):
                time.sleep(0.2)
                server.upgrade(program)
                time.sleep(0.2)
            pair.wait_for_all(replica, primary)
            pair.same_data(primary, replica)
            said = primary.read_log()[begun[0]:] + replica.read_log()[begun[1]:]
            assert "full sync" not in said, said


def main():
    with tempfile.TemporaryDirectory() as folder:
        program = os.path.join(folder, "next")
        successor.make(program)
        for part in (disk_has_all, save_is_done, replicas_go_on):
            part(program)
            print(part.__name__)


harness.run(main)
