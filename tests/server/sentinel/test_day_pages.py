#!/usr/bin/python3
"""test_day_pages.py - the commands for groups in docs/group.md, docs/backups.md and
docs/upgrades.md: three machines are set up as the first page says, then lose what these pages name.
Their commands bring the group back with every write. A second group does the same with the separate
sentinels of docs/high-availability.md. Both kinds are also set up with the last release, and
upgraded to this build while clients write. A whole run fails if it has left out a line of these
pages. Needs root.

    test_day_pages.py [SECTION ...]    only these sections
    EARLIER=FOLDER test_day_pages.py a_new_version    from the programs of another version
"""
import os
import re
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import administrator  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402
import tls_parts  # noqa: E402
from administrator import Line, commands, file_in, type_all  # noqa: E402

GROUP, SEPARATE = "group.md", "high-availability.md"
FILES = "/etc/kvstash/kvstash.conf", "/etc/kvstash/sentinel.conf"
# Sections whose lines this test does not type, and the reason.
NOT_RUN = {
    (GROUP, "Run a group"):
        "scripts/group needs no three machines; test_failover_group.py runs it on free ports",
}
EVERYSEC_S = 2
WRITE_PAUSE_S, LOOK_PAUSE_S = 0.01, 0.1
TLS = """tls-port 6390
tls-cert-file /etc/kvstash/server.crt
tls-key-file /etc/kvstash/server.key
tls-auth-clients no"""
REDIS_CLI = """#!/bin/sh
cd /etc/kvstash
exec /usr/bin/redis-cli --tls --cacert ca.crt --cert server.crt --key server.key "$@"
"""
SENTINEL = "redis-cli -p 26379 sentinel %s mymaster"
QUORUM_LIST = "redis-cli info replication | grep quorum_list || true"
FACTS = "%s; redis-cli role; %s; %s" % (
    SENTINEL % "ckquorum",
    "tail -n 15 /var/log/kvstash/sentinel.log",
    "tail -n 9 /var/log/kvstash/kvstash.log",
)


def wait_for(what, condition):
    """Each look starts several programs, so it looks less often than the harness."""
    harness.wait_for(what, lambda: condition() or time.sleep(LOOK_PAUSE_S))


class Group:
    """The three machines, and how many writes were acknowledged."""

    def __init__(self, machines, programs, separate):
        self.machines, self.programs, self.separate, self.writes = machines, programs, separate, 0
        for m in machines.values():
            m.install(programs)
            if "EARLIER" in os.environ:
                m.run("mkdir /var/lib/kvstash-sentinel")  # 6b70a199 does not make it
            self.set_up(m)

    def __getitem__(self, name):
        return self.machines[name]

    def set_up(self, machine):
        """Its files are as they were at first."""
        text = file_in(GROUP, "Set up a group").replace("bind 10.0.0.1", "bind " + machine.address)
        if self.separate:
            text = re.sub(r"(?m)^(group|leader-port) .*\n", "", text)
            machine.write(FILES[1], file_in(SEPARATE, "Set up the sentinels"))
        machine.write(FILES[0], text)

    def type(self, page, section):
        """All commands of a section; returns the last answer."""
        return type_all(self.machines, commands(page, section))

    def start_sentinels(self, *names):
        """A server with `group` starts its own."""
        if self.separate:
            ((_, command),) = commands(SEPARATE, "Lost sentinels")
            type_all(self.machines, [(name, command) for name in names])

    def restart(self, name):
        if self.separate:
            said = commands(SEPARATE, "Stop, start and upgrade")
            stop, start = said[:2], said[2:4]
        else:
            said = commands(GROUP, "Take a machine down")
            stop, start = said[:1], said[1:]
        type_all(self.machines, [(name, command) for _, command in stop])
        wait_for("nothing runs on " + name, lambda: not self[name].processes())
        type_all(self.machines, [(name, command) for _, command in start])

    def primary(self):
        """As a client finds it; None: not now."""
        for m in self.machines.values():
            said = m.run(SENTINEL % "get-master-addr-by-name", may_fail=True).split()
            if len(said) == 2:
                return next((x for x in self.machines.values() if x.address == said[0]), None)
        return None

    def serves(self):
        """The primary takes a write, and has all before it."""
        primary = self.primary()
        said = primary.run("redis-cli incr writes", may_fail=True) if primary else ""
        if said.isdigit():
            assert int(said) > self.writes, "%s writes of %d are there" % (said, self.writes + 1)
            self.writes = int(said)
        return said.isdigit()

    def is_whole(self):
        """Every server has the data, and any could lead."""
        for m in self.machines.values():
            if not m.run(SENTINEL % "ckquorum", may_fail=True).startswith("OK 3"):
                return False
            role = m.run("redis-cli role", may_fail=True)
            if not role.startswith("master") and "connected" not in role:
                return False
        return self.serves()

    def wait(self):
        try:
            wait_for("the group is whole", self.is_whole)
        except AssertionError:
            for name, m in self.machines.items():
                facts = m.run(FACTS, may_fail=True)
                print("---- %s\n%s" % (name, facts), flush=True)
                harness.remarks.append("%s: %s" % (name, " ".join(facts.split())[:200]))
            raise


class Client(threading.Thread):
    """Counts in a key of its own over one connection, which stays, until end()."""

    def __init__(self, machine, port):
        super().__init__(daemon=True)
        self.machine, self.port, self.key = machine, port, "count:%s:%d" % (machine.address, port)
        self.acknowledged, self.ends, self.error = 0, threading.Event(), None
        self.start()

    def run(self):
        try:
            self.machine.place.take_thread()
            with harness.Connection(self.port, address=self.machine.address) as c:
                assert c.command("AUTH", "PASSWORD") == "OK"
                while not self.ends.wait(WRITE_PAUSE_S):
                    reply = c.command("INCR", self.key)
                    assert reply == self.acknowledged + 1, (reply, self.acknowledged)
                    self.acknowledged = reply
        except (AssertionError, EOFError, OSError) as e:  # told by the test's own thread
            self.error = e

    def check(self):
        assert self.error is None, "%s lost its connection or a write: %r" % (self.key, self.error)

    def wait_for_a_write(self):
        before = self.acknowledged
        wait_for("a write", lambda: self.error or self.acknowledged > before)
        self.check()

    def end(self):
        self.ends.set()
        self.join()
        self.check()

    def has_all_on(self, machine):
        return machine.run("redis-cli get " + self.key) == str(self.acknowledged)


def version_of(folder):
    return subprocess.check_output([folder + "/kvstash", "--version"], text=True).split()[-1]


def versions_on(machine):
    """Of its running server and sentinel."""
    ask = "for port in 6379 26379; do redis-cli -p $port info server; done"
    return re.findall(r"kvstash_version:(\S+)", machine.run(ask, may_fail=True))


# ---- what happens on the day of each section ----


def what_is_missing(group):
    group.type(GROUP, "Find out what is down")


def one_server(group):
    """It returns; and again, with nothing on its disk."""
    for new_disk in False, True:
        group["db3"].lose_power(disk_too=new_disk)
        if new_disk:
            group.set_up(group["db3"])
        wait_for("the others serve", group.serves)
        group.type(GROUP, "One server is down")
        group.start_sentinels("db3")
        group.wait()


def most_servers(group):
    """They are away; and again, for good."""
    away = group["db2"], group["db3"]
    for m in away:
        m.lose_power()
    type_all(group.machines, commands(GROUP, "Most servers are down")[:2])
    group.start_sentinels("db2", "db3")
    group.wait()
    for m in away:
        m.lose_power(disk_too=True)
        group.set_up(m)
    said = commands(GROUP, "Most servers are down")[2:]
    type_all(group.machines, said[:4])
    for m in away:
        wait_for("it has the data", lambda m=m: "connected" in m.run("redis-cli role"))
    type_all(group.machines, said[4:])
    group.start_sentinels("db2", "db3")
    for name in () if group.separate else ("db2", "db3"):
        wait_for("it is a member", lambda n=name: "10.0.0.3" in group[n].run(QUORUM_LIST))
        group.restart(name)
    group.wait()


def the_sentinels(group):
    for m in group.machines.values():
        m.end_programs("kvstash-sentinel", "etcd")
        m.run("rm -r /var/lib/kvstash-sentinel")
        m.write(FILES[1], file_in(SEPARATE, "Set up the sentinels"))
    group.type(SEPARATE, "Lost sentinels")
    group.wait()


def power_everywhere(group):
    """With appendfsync everysec the last second's writes may be lost, so there are none."""
    time.sleep(EVERYSEC_S)
    for m in group.machines.values():
        m.lose_power()
    group.type(GROUP, "All machines lost power")
    group.start_sentinels(*group.machines)
    group.wait()


def one_member_stays_away(group):
    """All lose their power, and only two return. The command fails until they reach each other."""
    def takes_over():
        return group.type(GROUP, "The group waits for one member") == "OK"

    time.sleep(EVERYSEC_S)
    for m in group.machines.values():
        m.lose_power()
    for name in "db1", "db2":
        group[name].run("kvstash " + FILES[0])
    wait_for("the takeover", lambda: group.serves() or takes_over())
    wait_for("the two serve", group.serves)
    group["db3"].run("kvstash " + FILES[0])
    group.wait()


def the_right_data(group):
    """The backup is one of db2; somebody deletes everything."""
    def has_all():
        """The other two may have confirmed the last write without it."""
        said = group["db2"].run("redis-cli get writes", may_fail=True)
        return said.isdigit() and int(said) >= group.writes

    wait_for("db2 has every write", has_all)
    group.type("backups.md", "Back up a group")
    saved = group.writes
    copy = group["db2"].run("base64 /var/backups/kvstash/dump.rdb")
    group["db1"].write("/tmp/copy", copy)
    group["db1"].run("base64 -d /tmp/copy >/var/backups/kvstash/dump.rdb; rm /tmp/copy")
    for section in "Restore a group", "Start a group from a backup":
        group.primary().run("redis-cli flushall")
        group.type("backups.md", section)
        group.writes = saved
        wait_for("db2 has the backup", has_all)
        group.wait()
        assert group.writes <= saved + 30, "the data are newer than the backup"


def upgrade(group, name):
    """The page has the commands for one machine."""
    machine = group[name]
    install = administrator.lines("upgrades.md", "Upgrade a server")[0]
    machine.run("cd /run && ln -s %s build && %s" % (administrator.PROGRAMS, install))
    send_signal, *rest = commands("upgrades.md", "Upgrade a group")
    if group.separate:
        rest.insert(0, commands(SEPARATE, "Stop, start and upgrade")[-1])
    type_all(group.machines, [(name, send_signal[1])])
    has_ended = "grep 'took over from the program' /var/log/kvstash/kvstash.log"
    wait_for("the upgrade", lambda: machine.answers(has_ended))
    type_all(group.machines, [(name, command) for _, command in rest])


def a_new_version(group):
    """The group runs earlier programs. Clients write to the primary, and to each leader-port."""
    old, new = version_of(group.programs), version_of(administrator.PROGRAMS)
    print("from %s to %s" % (old, new), flush=True)
    primary = group.primary()
    clients = [Client(primary, 6379)]
    if not group.separate:
        clients += [Client(m, 6400) for m in group.machines.values()]
    for name, m in group.machines.items():
        for c in clients:
            c.wait_for_a_write()
        assert versions_on(m) == [old, old], versions_on(m)
        upgrade(group, name)
        assert versions_on(m) == [new, new], versions_on(m)
    for c in clients:
        c.wait_for_a_write()
        c.end()
    assert group.primary() is primary, "another server leads"
    group.wait()
    for m in group.machines.values():
        wait_for("every write", lambda m=m: all(c.has_all_on(m) for c in clients))


def another_primary(group):
    group.restart("db1")
    group.wait()


def a_new_password(group):
    group.type(SEPARATE if group.separate else GROUP, "Change the password")
    group.wait()
    old = group["db1"].run("redis-cli -a PASSWORD --no-auth-warning ping", may_fail=True)
    assert "WRONGPASS" in old, old
    power_everywhere(group)


def new_certificates(group):
    """Each server has a port for TLS, and shows there what the files have now."""
    with tempfile.TemporaryDirectory() as top:
        authorities = [tls_parts.Authority(os.path.join(top, name)) for name in ("old", "new")]
        for authority in authorities:
            authority.issue("server")
            for m in group.machines.values():
                for kind in "crt", "key":
                    m.run("cp %s /etc/kvstash" % authority.path("server." + kind))
            if authority is authorities[0]:
                for m in group.machines.values():
                    m.run("cat >>/etc/kvstash/kvstash.conf <<E\n%s\nE" % TLS)
                    m.run("kill -USR2 $(cat /var/lib/kvstash/kvstash.pid)")
            else:
                group.type(GROUP, "Replace certificates")
                if group.separate:
                    type_all(group.machines, commands(SEPARATE, "TLS and certificates")[2:])
            for m in group.machines.values():
                ask = "openssl s_client -connect %s:6390 -CAfile %s -verify_return_error"
                ask %= m.address, authority.path("ca.crt")
                wait_for("the certificate", lambda m=m, ask=ask: m.answers(ask))
    assert group.serves()


def tls_for_a_running_group(group):
    """Behind it whoever types redis-cli means TLS. Another server can lead, and follow."""
    with tempfile.TemporaryDirectory() as top:
        authority = tls_parts.Authority(top)
        authority.issue("server")
        for m in group.machines.values():
            for name in "server.crt", "server.key", "ca.crt":
                m.run("cp %s /etc/kvstash" % authority.path(name))
    lines = file_in(GROUP, "Switch a group to TLS")
    for m in group.machines.values():
        m.run("cat >>%s <<E\n%s\nE" % (FILES[0], lines))
    stop, start = commands(GROUP, "Switch a group to TLS")
    if group.separate:
        for m in group.machines.values():
            m.run("cat >>%s <<E\n%s\nE" % (FILES[1], lines.replace("6379", "26379")))
        stop, start = commands(SEPARATE, "TLS and certificates")[:2]
    type_all(group.machines, [stop])
    for m in group.machines.values():
        m.write("/usr/local/bin/redis-cli", REDIS_CLI)
        m.run("chmod +x /usr/local/bin/redis-cli")
    type_all(group.machines, [start])
    group.wait()
    another_primary(group)


def a_new_address(group):
    """The sections before this one know the old one. In the first group db3 loses its disk too."""
    moved = group["db3"]
    moved.lose_power()
    if not group.separate:
        moved.run("rm -r /var/lib/kvstash/*")
    wait_for("the others serve", group.serves)
    moved.place.move("10.0.0.4")
    moved.address = moved.place.address
    said = commands(GROUP, "Replace a member")
    type_all(group.machines, said[:6])
    group.start_sentinels("db3")
    type_all(group.machines, said[6:])
    group.wait()
    primary = group.primary()
    primary.lose_power()
    wait_for("another one leads", lambda: group.primary() is not primary and group.serves())
    primary.run("kvstash /etc/kvstash/kvstash.conf")
    group.start_sentinels(*(name for name, m in group.machines.items() if m is primary))
    group.wait()  # its files have the new address


SECTIONS = (
    what_is_missing, one_server, most_servers, the_sentinels, power_everywhere,
    one_member_stays_away, the_right_data, a_new_password, new_certificates, a_new_address,
    tls_for_a_running_group,
)  # fmt: skip
FROM_A_RELEASE = a_new_version, another_primary


def chosen(sections):
    return [f for f in sections if f.__name__ in sys.argv[1:] or not sys.argv[1:]]


def run(sections, programs, separate):
    """On a new group, which starts with these programs."""
    sections = [f for f in sections if f != (one_member_stays_away if separate else the_sentinels)]
    if not sections:
        return
    with administrator.machines() as machines:
        group = Group(machines, programs, separate)
        if separate:
            group.type(SEPARATE, "Set up the sentinels")
        else:
            group.type(GROUP, "Set up a group")
        group.wait()
        for section in sections:
            print("---- %s%s" % (section.__name__, ", separate sentinels" * separate), flush=True)
            harness.case(section, group)


def left_out():
    """The lines on groups that were neither typed nor given to a file."""
    for page in GROUP, SEPARATE, "backups.md", "upgrades.md":
        for section in administrator.sections(page):
            if (page in (GROUP, SEPARATE) or "group" in section) and (page, section) not in NOT_RUN:
                found = administrator.lines(page, section)
                yield from ((page, section, line) for line in found if line.place not in Line.used)


def main():
    unknown = set(sys.argv[1:]) - {f.__name__ for f in SECTIONS + FROM_A_RELEASE}
    assert not unknown, "there is no section %s" % unknown
    for separate in False, True:
        run(chosen(SECTIONS), administrator.PROGRAMS, separate)
    if "EARLIER" in os.environ:  # the oldest versions have no `group`
        run(chosen(FROM_A_RELEASE), os.environ["EARLIER"], separate=True)
    elif chosen(FROM_A_RELEASE):
        version, commit = next(iter(released.commits().items()))
        programs = os.path.dirname(released.program(commit))
        assert version_of(programs) == version
        for separate in False, True:
            run(chosen(FROM_A_RELEASE), programs, separate)
    if not sys.argv[1:]:
        assert not list(left_out()), "no test runs these lines: %s" % list(left_out())


harness.run(main)
