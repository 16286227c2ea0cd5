#!/usr/bin/python3
"""A start on the region of a killed server keeps what protected the data: users, passwords, limits,
and the knowledge that saves fail. Edits of the configuration and a shutdown override that."""
import contextlib
import os
import pathlib
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import successor  # noqa: E402

ADMIN = "user admin on >a ~* &* +@all"
PROTECTING = {
    "protected-mode": "no",
    "bind": "127.0.0.1",
    "masteruser": "link",
    "masterauth": "secret",
    "maxmemory": "104857600",
    "maxmemory-policy": "volatile-ttl",
    "auto-maxmemory": "no",
    "database-limit": "1 1048576 noeviction",
    "database-ttl": "2 100 200",
    "save": "7200 1",
    "stop-writes-on-bgsave-error": "no",
    "appendfsync": "always",
    "aof-keep-hours": "5",
    "aof-keep-max-size": "12345678",
    "aof-disable-auto-gc": "yes",
    "min-replicas-to-write": "1",
    "min-replicas-max-lag": "3",
    "write-quorum": "2",
    "replica-read-only": "no",
}


class Server(harness.Kvstash):
    """It has a configuration file, and `admin` can always log in."""

    def __init__(self, *lines):
        super().__init__(workers=1, saves=True)
        self.file = pathlib.Path(self.dir, "redis.conf")
        self.configure(*lines)

    def configure(self, *lines):
        self.file.write_text("".join(line + "\n" for line in (ADMIN, *lines)))

    def arguments(self):
        program, *options = super().arguments()
        return [program, str(self.file), *options]

    def connect(self, greets=False, **more):
        c = super().connect(greets, **more)
        c.command("AUTH", "admin", "a")
        return c

    def must(self, *lines):
        for line in lines:
            assert not isinstance(self.command(*line.split()), harness.Error), line

    def crash(self):
        self.kill_everything()
        self.start()

    def change_binary(self):
        self.program = self.dir + "/kvstash"
        successor.make(self.program)

    def get(self, *names):
        return {name: self.command("CONFIG", "GET", name)[1].decode() for name in names}

    def reads(self, *login):
        with self.open_connection() as c:
            is_in = not login or c.command("AUTH", *login) == "OK"
            return is_in and c.command("GET", "k") == b"v"


@contextlib.contextmanager
def filled(*lines):
    with Server(*lines) as server:
        server.must("SET k v")
        yield server


def users_stay(is_other_binary, more=()):
    with filled("user gone on >g ~* +@all", "user less on >l ~* +@all", *more) as server:
        server.must("CONFIG SET requirepass p", "ACL DELUSER gone", "ACL SETUSER less -get",
                    "ACL SETUSER new on >n ~* +get")
        users = server.command("ACL", "LIST")
        if is_other_binary:
            server.change_binary()
        for _ in range(2):
            server.crash()
            assert server.command("ACL", "LIST") == users
            assert server.reads("p") and server.reads("new", "n") and not server.reads()
            assert not server.reads("gone", "g") and not server.reads("less", "l")
            assert server.get("requirepass") == {"requirepass": "p"}


def many_users_stay():
    users_stay(False, ["user u%d on >%d ~app:%d:* +@read" % (i, i, i) for i in range(400)])


def clients_leave_nothing():
    """The users lie beside the subscriptions. The next start has fewer workers."""
    with filled() as server:
        server.must("ACL SETUSER new on >n ~* +get")
        server.workers = 3
        server.crash()
        listeners = server.connect_all()
        for c in listeners:
            assert c.command("SUBSCRIBE", "news") and c.command("PSUBSCRIBE", "n*")
        server.workers = 1
        server.crash()
        assert server.reads("new", "n") and server.command("PUBLISH", "news", "x") == 0
        assert server.command("PUBSUB", "CHANNELS") == []
        harness.wait_for("no pattern", lambda: server.command("PUBSUB", "NUMPAT") == 0)


def edits_count_once():
    with filled("user gone on >g ~* +@all", "user edited on >1 ~* +@all") as server:
        server.must("CONFIG SET requirepass p", "ACL SETUSER edited resetpass >2")
        server.configure("user edited on >3 ~* +@all", "user added on >4 ~* +@all")
        server.crash()
        assert server.reads("edited", "3") and server.reads("added", "4") and server.reads("p")
        assert not server.reads("gone", "g") and not server.reads()
        server.must("ACL DELUSER added")
        server.crash()
        assert not server.reads("added", "4")


def rewrite_and_reload_are_no_edits():
    with filled() as server:
        server.must("ACL SETUSER new on >n ~* +get", "CONFIG SET aof-keep-hours 1",
                    "CONFIG REWRITE", "ACL DELUSER new", "CONFIG SET aof-keep-hours 2")
        server.crash()
        assert not server.reads("new", "n")
        assert server.get("aof-keep-hours") == {"aof-keep-hours": "2"}
        with server.file.open("a") as f:
            f.write("maxmemory 1000000000\n")
        server.process.send_signal(signal.SIGHUP)
        harness.wait_for("the reload", lambda: server.get("maxmemory")["maxmemory"] != "0")
        server.must("CONFIG SET maxmemory 0")
        server.crash()
        assert server.get("maxmemory") == {"maxmemory": "0"}


def operator_gets_back_in():
    with filled("region-keep yes") as server:
        server.must("CONFIG SET requirepass lost")
        server.configure("region-keep yes", "requirepass new")
        server.crash()
        assert server.reads("new") and not server.reads("lost")
        server.must("CONFIG SET requirepass lost", "ACL SETUSER default off")
        harness.Server.stop(server)
        assert os.path.exists(server.region)
        server.start()
        assert server.reads("new")
        server.must("CONFIG SET region-keep no")


def parameters_stay():
    with filled("maxmemory 50mb") as server:
        configured = server.get(*PROTECTING, "hz")
        for name, value in {**PROTECTING, "hz": "33"}.items():
            assert server.command("CONFIG", "SET", name, value) == "OK", name
        changed = server.get(*PROTECTING)
        assert all(changed[name] != configured[name] for name in PROTECTING)
        for _ in range(2):
            server.crash()
            assert server.get(*PROTECTING, "hz") == {**changed, "hz": configured["hz"]}
        server.configure("maxmemory 60mb")
        server.crash()
        edited = {"maxmemory": str(60 << 20)}
        assert server.get(*PROTECTING) == {**changed, **edited}
        server.stop()
        server.start()
        assert server.get(*PROTECTING, "hz") == {**configured, **edited}


def raised_limit_evicts_nothing():
    for low, name in ("4mb", "maxmemory"), ("48mb", "region-size"):
        server = Server(f"{name} {low}", "maxmemory-policy allkeys-random")
        server.region_size = None
        with server:
            server.must(f"CONFIG SET {name} 200mb", "DEBUG POPULATE 1200 key 50000")
            server.crash()
            server.must("SET more 1")
            assert server.command("DBSIZE") == 1201 and server.get(name) == {name: str(200 << 20)}


def added_default_is_an_edit():
    with filled() as server:
        server.must("CONFIG SET protected-mode no maxmemory 50mb")
        server.configure("protected-mode yes")
        server.crash()
        assert server.get("protected-mode", "maxmemory") == {
            "protected-mode": "yes", "maxmemory": str(50 << 20)}


def failed_saves_stay(is_other_binary):
    with filled() as server:

        def status():
            return server.info("persistence")["rdb_last_bgsave_status"]

        folder = server.dir + "/dump.rdb"
        os.mkdir(folder)
        server.must("DEBUG POPULATE 2000", "BGSAVE")
        harness.wait_for("the failure", lambda: status() == "err")
        last = server.command("LASTSAVE")
        if is_other_binary:
            server.change_binary()
        os.rmdir(folder)
        server.configure("rdb-key-save-delay 200000")
        for _ in range(2):
            server.crash()
            assert status() == "err" and "MISCONF" in repr(server.command("SET", "k", "w"))
            assert server.command("LASTSAVE") == last
        server.must("CONFIG SET rdb-key-save-delay 0")
        harness.wait_for("a good save", lambda: server.command("SET", "k", "w") == "OK")
        assert status() == "ok" and os.path.isfile(folder)


def main():
    for is_other_binary in False, True:
        harness.case(users_stay, is_other_binary)
        harness.case(failed_saves_stay, is_other_binary)
    for case in (many_users_stay, clients_leave_nothing, edits_count_once,
                 rewrite_and_reload_are_no_edits, operator_gets_back_in, parameters_stay,
                 raised_limit_evicts_nothing, added_default_is_an_edit):
        harness.case(case)


harness.run(main)
