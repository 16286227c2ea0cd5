"""moments.py - what happens to the servers while clients write.

A moment is a function of the run, with a line in MOMENTS. It returns as soon as it can, so that the
next moments meet what it has begun: a snapshot is judged when a later look finds it complete.
"""
import contextlib
import glob
import os
import random
import re
import signal
import time

import crashes
import default_log
import harness
import judge
import large
import load
import plan as plans
import servers

SAVE_US = (0, 20000, 300000, 1000000)  # for how long a snapshot is drawn out
DISK_RATES = (plans.MB, plans.MB, 3 * plans.MB, 20 * plans.MB)  # bytes a second of a slow disk
UNASKED_SAVE = "saving after a full sync"


def persister_of(server):
    return server.info("processes")["persister"]


def is_busy(server, *fields):
    facts = server.info("persistence")
    return any(facts[field] == "1" for field in fields)


def instead(run, moment):
    run.renames.moment = moment.__name__
    moment(run)


class Saves:
    """Follows the primary's BGSAVE to its end, and has each new snapshot judged."""

    def __init__(self, run):
        self.run = run
        self.server = self.expected = None  # of the BGSAVE under way
        self.persister = None  # that has begun it
        self.was_flushed = False
        self.log_read = 0  # the length of its server's log then
        self.bases = set()  # of logs, that were judged
        self.files = set()  # the inodes and times of snapshots that were judged, and have stayed

    def begin(self, exact, first=lambda: None):
        """exact: clients pause, so that the data of its moment are known."""
        def order():
            first()
            return primary.ask("BGSAVE") == "Background saving started"

        run, primary = self.run, self.run.shape.primary
        self.finish()
        self.judge_file(primary)  # it may have one from its time as a replica
        draw_out_snapshots(run, primary)
        self.log_read = len(primary.read_log())
        least, self.persister = run.clients.confirmed(), persister_of(primary)
        with run.clients.paused() if exact else contextlib.nullcontext():
            data, began = run.judge.at_rest(order) if exact else (None, order())
            if began:
                run.renames.moment_begins(
                    primary, lambda: is_busy(primary, "rdb_bgsave_in_progress"))
                self.server, self.was_flushed = primary, False
                self.expected = judge.Expected(data, least, run.clients.sent())
            else:
                run.renames.moment_begins(primary, lambda: False)

    def begins_again(self, server):
        """The server is about to save later data."""
        self.look()
        if server is self.server:
            self.expected = None

    def _may_fail(self):
        """No client ends a snapshot, but a full region may lack the room to begin one."""
        reasons = re.findall(r"snapshot dump.rdb failed: (.*)", self.server.read_log())
        return self.was_flushed or persister_of(self.server) != self.persister or \
            (not self.run.judge.has_room and reasons[-1:] == ["no memory for the snapshot"])

    def look(self):
        if self.server:
            facts = self.server.info("persistence")
            if facts["rdb_bgsave_in_progress"] == "1":
                return
            is_saved = facts["rdb_last_bgsave_status"] == "ok"
            if not is_saved:  # the log may be late
                harness.wait_for("a good reason for the failed save", self._may_fail, 5)
            self.judge_file(self.server, self.expected if is_saved else None)
            self.server = None

    def judge_file(self, server, expected=None):
        path = os.path.join(server.dir, "dump.rdb")
        if not os.path.exists(path):
            return
        if self.run.plan.is_default:  # a start needs the file, and the server also saves unasked
            os.link(path, path := os.path.join(server.dir, "snapshot"))
            file = os.stat(path)
            if (file.st_ino, file.st_mtime_ns) in self.files:
                return os.unlink(path)
            self.files.add((file.st_ino, file.st_mtime_ns))
            if self.was_flushed or UNASKED_SAVE in server.read_log()[self.log_read:]:
                expected = None
        self.run.judge.snapshot(path, expected)

    def judge_bases(self, server):
        """A later rewrite may replace a base before the whole log is compared."""
        for path in set(glob.glob(server.dir + "/appendonlydir/*.base.rdb")) - self.bases:
            self.bases.add(path)
            try:
                os.link(path, server.dir + "/base")
            except FileNotFoundError:  # it has been replaced
                continue
            self.run.judge.snapshot(server.dir + "/base", None)

    def finish(self):
        if self.server:
            self.server.hurry()
            harness.wait_for("the save ends", lambda: self.look() or not self.server)


def draw_out_snapshots(run, server):
    keys = sum(map(int, re.findall(rb":keys=(\d+)", server.must("INFO", "keyspace"))))
    delay_us = run.rng.choice(SAVE_US) // (keys + 1)
    server.must("CONFIG", "SET", "rdb-key-save-delay", min(delay_us, 50000))
    server.set_disk_rate(run.rng.choice(DISK_RATES) * run.plan.has_slow_disk)


def save(run):
    run.saves.begin(exact=False)


def save_expiring_keys(run):
    """Clients pause, so that the housekeeper is the first to touch keys that the snapshot needs."""
    def expire():
        keys = [key for key in primary.must("KEYS", "*:*")
                if load.BALLAST not in key and b"ledger:" not in key]
        with contextlib.suppress(ConnectionError, EOFError), primary.connect() as c:
            c.pipeline([["PEXPIRE", key, load.SOON_MS[-1 - i % 2]] for i, key in enumerate(keys)])

    primary = run.shape.primary
    with run.clients.paused():
        run.saves.begin(exact=False, first=expire)
        time.sleep(load.SOON_S)
    check_region(run)


def save_known_data(run):
    run.saves.begin(exact=True)


def save_large_value(run):
    """A value that takes much of the server changes all over during a snapshot of any kind."""
    primary = run.shape.primary
    value = large.Value(run.shape, random.Random(run.rng.random()))
    run.saves.finish()
    value.build()
    run.note("  a %s of %d elements" % (value.type, value.count))
    instead(run, run.rng.choice([save_known_data, save_known_data, rewrite] +
                                [full_sync] * bool(run.shape.replica)))
    value.change(lambda: any(
        is_busy(server, "rdb_bgsave_in_progress", "aof_rewrite_in_progress") or
        server.info("replication").get("master_link_status") == "down"
        for server in run.shape.servers))
    primary.hurry()


def rewrite(run):
    server = run.any_server()
    if not server.has_log:
        return instead(run, save)
    run.saves.judge_bases(server)
    draw_out_snapshots(run, server)
    server.ask("BGREWRITEAOF")
    run.renames.moment_begins(
        server, lambda: is_busy(server, "aof_rewrite_in_progress", "aof_rewrite_scheduled"))


def switch_log(run):
    server = run.any_server()
    modes = {"yes", "no", *["auto"] * run.plan.is_default} - {server.settings["appendonly"]}
    if server.log_disk:
        server.log_disk.mend()
        server.log_disk.note_promise({})
    server.configure({"appendonly": run.rng.choice(sorted(modes))})


def break_disk(run):
    server = run.any_server()
    if server.has_default_log:
        confirm_log(run)
        server.log_disk.begin_trouble(run.rng)
        run.note("  disk: " + server.log_disk.trouble)
        run.clients.let_send(5)
        run.judge.counts["pauses"] += default_log.pause_of(server) != "no"


def mend_disks(run):
    for server in run.shape.servers:
        server.log_disk.mend()


def confirm_log(run):
    if run.shape.primary.has_default_log:
        run.note("  confirmed: %s" % run.judge.confirm_default_log(run.shape.primary))


def check_region(run):
    """Several times during a snapshot, whose old versions change with each write."""
    server = run.any_server()
    for _ in range(10):
        server.must("DEBUG", "CHECK-REGION")
        if not is_busy(server, "rdb_bgsave_in_progress", "aof_rewrite_in_progress"):
            return
        run.clients.let_send(1)


def compare(run):
    with run.clients.paused():
        run.judge.agreement()


def reconfigure(run):
    settings = run.plan.values(run.rng.choice(plans.CHANGING))
    for server in reversed(run.shape.servers):  # a replica must be able to hold what it gets
        server.configure(settings)


def resize(run):
    size = run.rng.choice((24, 32, 48, 256)) * plans.MB
    size += plans.LOG_BUFFERS if run.shape.replica else 0
    run.judge.has_room = False
    if run.shape.primary.ask("CONFIG", "SET", "region-size", size) == "OK":
        run.judge.region_bytes = max(run.judge.region_bytes, size)
        for server in run.shape.servers:  # others only grow, and so does each at its next start
            server.region_size = run.judge.region_bytes
            if server is not run.shape.primary:
                server.must("CONFIG", "SET", "region-size", server.region_size)


def compact(run):
    run.any_server().ask("MEMORY", "PURGE")


def flush(run):
    run.saves.was_flushed = True
    with run.clients.paused():
        how = run.rng.choice(("SYNC", "ASYNC"))
        harness.wait_for("it takes writes", lambda: run.shape.primary.ask("FLUSHALL", how) == "OK")
        run.clients.forget()


def kill_child(run):
    """After SIGSEGV the server also checks the shards that the process had entered."""
    children = harness.children_of(run.any_server().process.pid)
    pid = children[int(run.rng.random() * len(children))]
    number = run.rng.choice((signal.SIGKILL, signal.SIGSEGV))
    crashes.expect("SIGSEGV( from outside|$)", pid, times=number == signal.SIGSEGV)
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, number)


def hold_up(run):
    """One process after the other stands still for a moment, as on a machine that is too busy."""
    for _ in range(12):
        master = run.rng.choice(run.shape.servers).process.pid
        pids = [master, *harness.children_of(master)]
        pid = pids[int(run.rng.random() * len(pids))]
        with contextlib.suppress(ProcessLookupError):
            harness.suspend(pid)
            run.clients.let_send(0)
            time.sleep(run.rng.choice((0.001, 0.01, 0.1)))
            os.kill(pid, signal.SIGCONT)


def die_at_a_store(run):
    """In the middle of a change, which a kill seldom hits. Only a checking build can."""
    whom = run.rng.choice([[]] * 3 + [[helper] for helper in servers.HELPERS])
    server = run.any_server()
    server.ask("DEBUG", "CRASH-POINT", int(10 ** run.rng.uniform(1.5, 4)), *whom)
    run.clients.let_send(5)


def interrupt(run, what, act, server=None, under_load=0.6):
    """Does act(server) under load, or in a pause that shows whether all data stay."""
    def interrupted():
        act(server)
        run.shape.settle()

    server = server or run.any_server()
    if run.rng.random() < under_load:
        return interrupted()
    with run.clients.paused():
        run.judge.unchanged_by(what, interrupted)


def kill_all(run):
    def act(server):
        run.renames.kill_everything(server)
        server.start()

    interrupt(run, "a kill of all processes", act)


def kill_master(run):
    """Its children end by themselves."""
    def act(server):
        children = harness.children_of(server.process.pid)
        server.process.kill()
        run.renames.moment_begins(server)
        server.wait_end()
        harness.wait_for("its children end", lambda: all(map(harness.is_gone, children)))
        server.start()

    interrupt(run, "a kill of the master", act)


def reboot(run):
    """The region is gone, and the log is as the kill has left it, also in a rewrite."""
    def act(server):
        run.renames.kill_everything(server)
        os.unlink(server.region)
        server.region_size = run.judge.region_bytes
        server.start()

    server = run.any_server()
    if not server.has_log:
        return instead(run, kill_all)
    if server.has_default_log:
        return cut_power(run, server)
    if server is not run.shape.replica:
        with run.clients.paused():
            run.judge.sync_log(server)
        run.clients.let_send(3)
    interrupt(run, "a reboot", act, server)


def cut_power(run, server):
    """A reboot with the default log, which may be paused, be without a base, or lose its end."""
    def start():
        server.region_size = run.judge.region_bytes
        server.start()

    def act():
        run.renames.kill_everything(server)
        run.clients.stop()
        os.unlink(server.region)
        run.note("  the log loses %d bytes" % server.log_disk.forget(run.rng))
        if server is run.shape.primary:
            run.judge.reboot(server, start)
        else:  # it must become equal to the primary again
            server.log_disk.note_promise({})
            start()

    def act_with_whole_log():
        is_whole = run.judge.confirm_default_log(server)
        act()
        return is_whole

    run.saves.begins_again(server)
    if run.rng.random() < 0.3:
        with run.clients.paused():
            return run.judge.unchanged_by("a reboot with the default log", act_with_whole_log)
    if run.rng.random() < 0.5:
        run.judge.confirm_default_log(server)
        run.clients.let_send(run.rng.choice((1, 5)))
    act()
    run.clients.go_on()


def stop_and_start(run, server, start):
    run.saves.begins_again(server)
    server.spare_helpers()
    server.must("CONFIG", "SET", "shutdown-on-sigterm", "save")
    server.hurry()
    run.renames.moment_begins(server)
    server.stop()
    server.region_size = run.judge.region_bytes
    start()
    run.saves.look()
    run.saves.judge_file(server)


def restart(run):
    interrupt(run, "a restart", lambda server: stop_and_start(run, server, server.start))


def kill_during_a_start(run):
    """A loader dies, or all processes do."""
    def start():
        server.launch()
        harness.wait_for("it has children", lambda: not server.is_running() or
                         harness.children_of(server.process.pid))
        time.sleep(run.rng.choice((0, 0.01, 0.05)))
        if run.rng.random() < 0.5:
            server.kill_everything()
            return server.start()
        for pid in harness.children_of(server.process.pid)[:1]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        server.await_start()

    server = run.any_server()
    interrupt(run, "a kill during a start", lambda _: stop_and_start(run, server, start), server)


def leave_the_release(run):
    """The replica goes first. Each server upgrades in place, or starts from the release's files."""
    def from_files(server):
        server.install(harness.KVSTASH)
        stop_and_start(run, server, server.start)

    def in_place(server):
        server.upgrade(run.renames.moment_begins)

    for server in reversed(run.shape.servers):
        run.clients.let_send(20)
        if run.rng.random() < 0.6:
            interrupt(run, "an upgrade from the release", in_place, server)
        else:  # the release may spoil a snapshot while clients write
            interrupt(run, "a start from the release's files", from_files, server, under_load=0)


def upgrade(run):
    def act(server):
        run.saves.begins_again(server)
        server.upgrade(run.renames.moment_begins)

    interrupt(run, "an upgrade", act)


def cut_link(run):
    run.shape.primary.must("CLIENT", "KILL", "TYPE", "replica")


def full_sync(run):
    primary, replica = run.shape.primary, run.shape.replica
    replica.must("REPLICAOF", "NO", "ONE")
    replica.ask("FLUSHDB")  # its history is no longer the primary's
    if run.rng.random() < 0.2:  # the primary ends its stream, and begins one while clients write
        primary.hurry()
        primary.must("CONFIG", "SET", "repl-backlog-ttl", 1)
        harness.wait_for("the stream ends",
                         lambda: primary.info("replication")["repl_backlog_active"] == "0")
        primary.must("CONFIG", "SET", "repl-backlog-ttl", 3600)
    draw_out_snapshots(run, primary)
    replica.must("REPLICAOF", "127.0.0.1", primary.port)
    run.renames.moment_begins(
        primary, lambda: replica.info("replication")["master_link_status"] != "up")
    if run.rng.random() < 0.5:
        hold_up(run)


def enlarge(run, server):
    """It gets the largest region of all."""
    server.region_size = run.judge.region_bytes = run.judge.region_bytes + 8 * plans.MB
    server.must("CONFIG", "SET", "region-size", server.region_size)


def swap_roles(run):
    """The former primary goes on from its own data, without a full sync if it can."""
    def act():
        shape.catch_up()
        enlarge(run, shape.primary)  # it may have shrunk, or be full while its replica is not
        shape.swap()

    shape = run.shape
    run.saves.finish()
    with run.clients.paused():
        run.judge.unchanged_by("a swap of roles", act)


def move_slot(run):
    def has_moved():
        if shape.has(shape.other, shape.slot):
            return True
        moves = shape.other.ask("CLUSTER", "MIGRATION", "STATUS", "ALL")
        if isinstance(moves, list) and not {b"pending", b"in_progress"} & {
                word for move in moves for word in move if isinstance(word, bytes)}:
            shape.other.ask("CLUSTER", "MIGRATION", "IMPORT", shape.slot, shape.slot)
        return run.clients.check()

    def act():
        shape.other.must("CONFIG", "SET", "maxmemory", 0)
        harness.wait_for("the slot moves", has_moved)
        shape.other.must("CONFIG", "SET", "maxmemory", shape.other.settings.get("maxmemory", 0))
        shape.primary, shape.other = shape.other, shape.primary
        shape.settle()

    shape = run.shape
    enlarge(run, shape.other)  # an import writes as a client does, so it needs room and no limit
    run.saves.finish()
    shape.primary.hurry()
    if run.rng.random() < 0.6:
        return act()
    with run.clients.paused():
        run.judge.unchanged_by("a move of the slot", act)


# Weights. Each run has the moments of ALWAYS and of its shape, and some of SOMETIMES.
ALWAYS = {save: 2, save_expiring_keys: 1, save_known_data: 3, rewrite: 2, check_region: 5,
          compare: 1}
OF_SHAPE = {"single": {}, "pair": {cut_link: 1, full_sync: 2, swap_roles: 0.5},
            "cluster": {move_slot: 3}}
SOMETIMES = {switch_log: 1, reconfigure: 2, resize: 2, compact: 2, flush: 0.5, kill_child: 3,
             die_at_a_store: 4, kill_all: 1, kill_master: 0.7, reboot: 1.5, restart: 1,
             kill_during_a_start: 0.7, upgrade: 1, hold_up: 2, save_large_value: 1.5}
WITH_DEFAULT_LOG = {break_disk: 2, mend_disks: 2, confirm_log: 1, reboot: 3}
PAUSING = (compare, flush, swap_roles)  # no client sends during these


def draw(plan, count):
    some = {moment: weight for moment, weight in SOMETIMES.items() if plan.rng.random() < 0.35}
    weights = {**ALWAYS, **OF_SHAPE[plan.shape], **some}
    if plan.has_default_log:
        weights.update(WITH_DEFAULT_LOG)
    if plan.has_slow_disk:  # it delays only a snapshot of some megabytes
        weights[save_large_value] = SOMETIMES[save_large_value]
    return plan.rng.choices(list(weights), list(weights.values()), k=count)
