#!/usr/bin/python3
"""The plain use of the commands that act on the server itself: each is sent once, and has its
effect. It is quick, so test_coverage runs it. Other tests go deeper into each subject."""
import os
import re
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from searching import play, refused  # noqa: E402

MANIFEST = "appendonlydir/appendonly.aof.manifest"


class Configured(harness.Kvstash):
    """With a configuration file and a file of users."""

    def arguments(self):
        program, *options = super().arguments()
        for name in "kvstash.conf", "users.acl":
            open(os.path.join(self.dir, name), "a", encoding="ascii").close()
        return [program, self.dir + "/kvstash.conf", *options, "--aclfile", self.dir + "/users.acl",
                "--enable-module-command", "yes", "--repl-diskless-sync-delay", "0"]

    def file(self, name):
        with open(os.path.join(self.dir, name), "rb") as f:
            return f.read()


def fields(reply):
    return dict(zip(reply[::2], reply[1::2]))


def wait_info(server, name, value):
    harness.wait_for("%s:%s" % (name, value), lambda: server.info().get(name) == value)


def settings_and_users(server, c):
    play(c, "CONFIG SET maxmemory-samples 7", "CONFIG REWRITE")
    assert b"maxmemory-samples = 7;" in server.file("kvstash.conf")
    play(c, "ACL SETUSER saved", "ACL SAVE", "ACL SETUSER later", "ACL LOAD")
    assert sorted(play(c, "ACL USERS")) == [b"default", b"saved"]


def the_server_describes_itself(server, c):
    docs = fields(play(c, "COMMAND DOCS get")[1])
    assert (docs[b"group"], docs[b"since"]) == (b"string", b"1.0.0")
    features = subprocess.check_output([harness.KVSTASH, "--features"], text=True)
    assert play(c, "COMMAND COUNT") == len(re.findall(r"^command [^|\n]+$", features, re.M))
    assert play(c, "PFSELFTEST") == "OK"
    passwords = [play(c, "ACL GENPASS"), play(c, "ACL GENPASS"), play(c, "ACL GENPASS 9")]
    assert [len(password) for password in passwords] == [64, 64, 3] and len(set(passwords)) == 3


def modules(server, c):
    listed = play(c, "MODULE LIST")
    for line in "MODULE LOAD none.so", "MODULE LOADEX none.so", "MODULE UNLOAD none":
        assert "module" in refused(c, line)
    assert play(c, "MODULE LIST") == listed


def files(server, c):
    before = int(play(c, "TIME")[0])
    play(c, "SET saved-key 1", "BGSAVE")
    harness.wait_for("the snapshot", lambda: os.path.exists(server.dir + "/dump.rdb"))
    wait_info(server, "rdb_bgsave_in_progress", "0")
    assert b"saved-key" in server.file("dump.rdb")
    play(c, "SET later-key 1", "SAVE")
    assert b"later-key" in server.file("dump.rdb")
    assert before - 1 <= play(c, "LASTSAVE") == int(server.info()["rdb_last_save_time"])
    play(c, "CONFIG SET appendonly yes")
    assert play(c, "SET logged-key 1", "WAITAOF 1 0 0") == [1, 0]
    wait_info(server, "aof_rewrite_in_progress", "0")
    manifest = server.file(MANIFEST)
    play(c, "BGREWRITEAOF")
    harness.wait_for("new files", lambda: server.file(MANIFEST) != manifest)
    play(c, "CONFIG SET appendonly no")


def slow_commands(server, c):
    play(c, "CONFIG SET latency-monitor-threshold 1", "SLOWLOG RESET", "DEBUG SLEEP 0.02")
    for line in "SLOWLOG GET -1", "COMMANDLOG GET -1 slow":
        assert [b"DEBUG", b"SLEEP", b"0.02"] in [entry[3] for entry in play(c, line)]
    assert play(c, "SLOWLOG LEN") >= 1
    assert b"command" in [event[0] for event in play(c, "LATENCY LATEST")]
    assert max(ms for _, ms in play(c, "LATENCY HISTORY command")) >= 20
    assert play(c, "LATENCY GRAPH command").startswith(b"command - high ")
    assert play(c, "CONFIG SET latency-monitor-threshold 0", "LATENCY RESET command") == 1
    play(c, "CONFIG RESETSTAT", "ECHO a", "ECHO b")
    assert fields(play(c, "LATENCY HISTOGRAM echo")[1])[b"calls"] == 2


def keys_are_counted(server, c):
    play(c, "CONFIG SET maxmemory-policy allkeys-lfu lfu-log-factor 0 lfu-decay-time 0")
    before = play(c, "SET hot 1", "OBJECT FREQ hot")
    play(c, "HOTKEYS START METRICS 1 NET", *["GET hot"] * 3, "HOTKEYS STOP")
    assert fields(play(c, "HOTKEYS GET")[0])[b"by-net-bytes"][0] == b"hot"
    assert play(c, "HOTKEYS RESET", "HOTKEYS GET") is None
    assert any(line.startswith("START") for line in play(c, "HOTKEYS HELP"))
    assert play(c, "OBJECT FREQ hot") > before
    assert fields(play(c, "MEMORY STATS"))[b"keys.count"] == 1
    play(c, "CONFIG SET maxmemory-policy noeviction")


def a_monitor_sees_others(server, c):
    with server.connect() as monitor:
        assert play(monitor, "MONITOR") == "OK"
        play(c, "GET watched")
        assert monitor.read().endswith('"GET" "watched"')


def choices_of_a_client(server, c):
    line = play(c, "CLIENT NO-TOUCH on", "CLIENT INFO").decode()
    facts = dict(fact.split("=") for fact in line.split())
    assert "T" in facts["flags"] and int(facts["id"]) == play(c, "CLIENT ID")
    c.send_raw(b"CLIENT REPLY OFF\r\nECHO unheard\r\n")
    assert play(c, "CLIENT REPLY ON") == "OK"
    play(c, "CLIENT ROLLBACK-ON-ERROR on", "MULTI", "SET k text", "INCR k")
    assert refused(c, "EXEC").startswith("EXECABORT") and play(c, "EXISTS k") == 0
    trace = "%032x" % 0xabc
    play(c, "CLIENT TRACE NEXT 00-%s-%016x-01" % (trace, 1), "DEBUG SLEEP 0.02")
    assert trace.encode() in [entry[7] for entry in play(c, "SLOWLOG GET -1 TRACE")]
    assert play(c, "QUIT") == "OK" and c.read_to_end() == b""


def scripts_are_killed(server, c):
    library = "#!lua name=endless\nredis.register_function('spin', function() while 1 do end end)"
    assert c.command("FUNCTION", "LOAD", library) == b"endless"
    play(c, "CONFIG SET busy-reply-threshold 10")
    for request, container in (("EVAL", "while 1 do end", 0), "SCRIPT"), \
            (("FCALL", "spin", 0), "FUNCTION"):
        with server.connect() as busy:
            busy.send(*request)
            harness.wait_for("the kill", lambda: c.command(container, "KILL") == "OK")
            assert "killed by user" in busy.read().text
    play(c, "CONFIG SET busy-reply-threshold 5000", "FUNCTION FLUSH")


def snapshots_are_sent(server, c):
    play(c, "SET sent-key 1")
    with server.connect() as tool:
        assert play(tool, "REPLCONF rdb-only 1") == "OK"
        tool.send("SYNC")
        assert b"sent-key" in tool.read_to_end()
    with server.connect() as tool:
        assert play(tool, "REPLCONF rdb-only 1") == "OK"
        tool.send("PSYNC", "?", -1)
        assert tool.read_to_end().lstrip().startswith(b"+FULLRESYNC ")


def with_another_server(server, c):
    with harness.Kvstash(workers=1) as other:
        assert play(c, "SET moved 1", "MIGRATE 127.0.0.1 %d moved 0 60000" % other.port) == "OK"
        assert other.command("GET", "moved") == b"1" and play(c, "EXISTS moved") == 0
        assert other.command("RESTORE-ASKING", "copy", 0, other.command("DUMP", "moved")) == "OK"
        assert other.command("GET", "copy") == b"1"
        assert other.command("REPLICAOF", "127.0.0.1", server.port) == "OK"
        wait_info(other, "master_link_status", "up")
        harness.wait_for("the replica", lambda: b"state=online" in play(c, "INFO replication"))
        play(c, "CLIENT WRITE-QUORUM 2", "SET confirmed 1")
        assert play(c, "CLIENT WRITE-QUORUM 0", "FAILOVER") == "OK"
        wait_info(other, "role", "master")
        wait_info(server, "master_link_status", "up")
        wait_info(server, "master_failover_state", "no-failover")
        assert other.command("GET", "confirmed") == b"1"
        assert server.command("REPLICAOF", "NO", "ONE") == "OK"


def shuts_down(server, c):
    server.check_region()
    c.send("SHUTDOWN", "NOSAVE")
    assert c.read_to_end() == b"" and server.wait_end() == 0


def main():
    server = Configured()
    server.announced = None
    with server:
        for case in (settings_and_users, the_server_describes_itself, modules, files, slow_commands,
                     keys_are_counted, a_monitor_sees_others, choices_of_a_client,
                     scripts_are_killed, snapshots_are_sent, with_another_server, shuts_down):
            with server.connect() as c:
                play(c, "FLUSHALL")
                harness.case(case, server, c)


harness.run(main)
