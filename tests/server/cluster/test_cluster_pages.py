#!/usr/bin/python3
"""test_cluster_pages.py - the commands for clusters in docs/backups.md, docs/upgrades.md
and docs/cluster.md: a backup is restored; all nodes are upgraded and
restarted, one after the other; nodes that all get new addresses find each other. Needs root.

    EARLIER=FOLDER test_cluster_pages.py     from the programs of an earlier version
"""
import contextlib
import os
import re
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import administrator  # noqa: E402
import harness  # noqa: E402

PORTS = 6380, 6381
KEYS = 30
FILE = """bind %s 127.0.0.1
port %d
dir /var/lib/kvstash/%d
logfile /var/log/kvstash/%d.log
masterauth PASSWORD
requirepass PASSWORD
daemonize yes
cluster-enabled yes
cluster-announce-hostname %s
"""


def set_up(machines):
    for name, m in machines.items():
        m.environment["REDISCLI_AUTH"] = "PASSWORD"
        for port in PORTS:
            m.write("/etc/kvstash/%d.conf" % port, FILE % (m.address, port, port, port, name))
            m.run("mkdir /var/lib/kvstash/%d; kvstash /etc/kvstash/%d.conf" % (port, port))
    nodes = " ".join("%s:%d" % (m.address, port) for port in PORTS for m in machines.values())
    any_one(machines).run(
        "redis-cli --cluster create %s --cluster-replicas 1 --cluster-yes" % nodes
    )


def any_one(machines):
    return machines["db1"]


def client(machines, command):
    return any_one(machines).run("redis-cli -c -p 6380 " + command, may_fail=True)


def has(machines, value):
    """All keys have it."""
    return all(client(machines, "get key%d" % n) == value for n in range(KEYS))


def write(machines, value):
    return all(client(machines, "set key%d %s" % (n, value)) == "OK" for n in range(KEYS))


def a_backup(machines):
    """Each master's file is brought to its machine."""
    assert write(machines, "good")
    said = administrator.commands("backups.md", "Back up and restore a cluster")
    administrator.type_all(machines, said[:1])
    assert write(machines, "bad")
    administrator.type_all(machines, said[1:])
    assert has(machines, "good")
    said = administrator.commands("backups.md", "Start a cluster from a backup")
    administrator.type_all(machines, said[:1])
    for m in machines.values():
        if m is not any_one(machines):
            file = any_one(machines).run(
                "ls /var/backups/kvstash/redis-node-%s-6380*" % m.address
            )
            m.write("/tmp/copy", any_one(machines).run("base64 " + file))
            m.run("base64 -d /tmp/copy >%s" % file)
    any_one(machines).run(
        "find /var/backups/kvstash -name 'redis-node*' ! -name '*-%s-*' -delete"
        % any_one(machines).address
    )
    assert write(machines, "bad")
    administrator.type_all(machines, said[1:])
    harness.wait_for("the backup's data", lambda: has(machines, "good"))


def masters(machines):
    """{address and port: id}, as the first node sees it."""
    lines = any_one(machines).run("redis-cli -p 6380 cluster nodes").splitlines()
    found = [line.split() for line in lines if " connected " in line and "master" in line]
    return {words[1].split("@")[0]: words[0] for words in found if len(words) > 8}


def hands_over(machines, machine):
    """To its replica on another machine, perhaps of another version, and a slot moves."""
    for port in PORTS:
        role = machine.run("redis-cli -p %d role" % port).split()
        if role[0] == "slave":
            at = "%s:%d" % (machine.address, port)
            harness.wait_for("it is told to lead", lambda p=port: machine.run(
                "redis-cli -p %d cluster failover" % p, may_fail=True) == "OK")
            harness.wait_for("it leads", lambda a=at: a in masters(machines))
            harness.wait_for("the cluster serves", lambda: write(machines, "mixed"))
    first, second, *_ = masters(machines).values()
    for old, new in (first, second), (second, first):
        any_one(machines).run(
            "redis-cli --cluster reshard 10.0.0.1:6380 --cluster-from %s --cluster-to %s "
            "--cluster-slots 100 --cluster-yes" % (old, new)
        )
        assert has(machines, "mixed")


def a_new_version(machines, earlier):
    """Primaries change and slots move while nodes of both versions are there."""
    for m in machines.values():
        m.install(administrator.PROGRAMS)
    (_, command), *_ = administrator.commands("upgrades.md", "Upgrade a cluster")
    for name, m in machines.items():
        administrator.type_all(machines, [(name, command)])
        if earlier:
            harness.wait_for("the cluster serves", lambda: write(machines, "mixed"))
            hands_over(machines, m)
    harness.wait_for("the cluster serves", lambda: write(machines, "new"))
    assert has(machines, "new")


def restarts(machines):
    administrator.type_all(
        machines, administrator.commands("cluster.md", "Restart the nodes of a cluster")
    )
    harness.wait_for("the cluster's data", lambda: has(machines, "new"))


def shut_down(machines):
    for m in machines.values():
        for port in PORTS:
            m.run("redis-cli -p %d shutdown now" % port, may_fail=True)
    harness.wait_for("all have ended", lambda: not any(m.processes() for m in machines.values()))


def cut_power(machines):
    """Masters and replicas are left with snapshots, which do not tell whether they lack writes."""
    for m in machines.values():
        for port in PORTS:
            assert m.run("redis-cli -p %d save" % port) == "OK"
    for m in machines.values():
        m.lose_power()


def start_at(machines, addresses, with_names=False, without=None):
    """The machines have got these addresses. without: machine and port of a node that is lost."""
    hosts = "".join("%s %s\n" % pair for pair in zip(addresses, machines)) if with_names else ""
    for m, address in zip(machines.values(), addresses):
        m.place.move(address)
        m.write("/etc/hosts", hosts)
        m.run("ip neigh flush all")
    for m, address in zip(machines.values(), addresses):
        for port in PORTS:
            m.run("sed -i 's/^bind [^ ]*/bind %s/' /etc/kvstash/%d.conf" % (address, port))
            if (m, port) != without:
                m.run("kvstash /etc/kvstash/%d.conf" % port)


def is_whole(machines):
    """Each node knows the addresses of all, and three replicas follow their masters."""
    time.sleep(0.5)  # each look starts a dozen programs
    nodes = [(m, port) for m in machines.values() for port in PORTS]
    roles = [m.run("redis-cli -p %d role" % port, may_fail=True).split() for m, port in nodes]
    wanted = sorted("%s:%d" % (m.place.address, port) for m, port in nodes)
    for m, port in nodes:
        said = m.run("redis-cli -p %d cluster nodes" % port, may_fail=True)
        if sorted(re.findall(r" (\S+)@", said)) != wanted or "fail" in said:
            return False
    return sum("connected" in role for role in roles) == 3


def serves_again(machines, before, after):
    harness.wait_for("all nodes have found each other", lambda: is_whole(machines))
    harness.wait_for("the cluster's data", lambda: has(machines, before))
    harness.wait_for("the cluster serves", lambda: write(machines, after))


def stays_in_its_cluster(machine):
    """An address in the list may belong to another cluster, to which the node must not go over."""
    ports = 6390, 6391
    for port in ports:
        machine.write("/etc/kvstash/%d.conf" % port,
                      FILE % (machine.place.address, port, port, port, "stranger"))
        machine.run("mkdir /var/lib/kvstash/%d; kvstash /etc/kvstash/%d.conf" % (port, port))
    meet = "redis-cli -p %%d cluster meet %s %%d" % machine.place.address
    machine.run(meet % ports)
    harness.wait_for("the other cluster", lambda: all(
        "cluster_known_nodes:2" in machine.run("redis-cli -p %d cluster info" % p) for p in ports))
    for pair in (PORTS[0], ports[0]), (ports[0], PORTS[0]):
        said = machine.run(meet % pair)
        assert "Both nodes are in clusters of several nodes" in said, said
    for port in ports:
        machine.run("redis-cli -p %d shutdown nosave now" % port)


def new_addresses(machines):
    shut_down(machines)
    start_at(machines, ["10.0.0.11", "10.0.0.12", "10.0.0.13"])
    hint = "grep 'run CLUSTER MEET' /var/log/kvstash/%d.log"
    for m in machines.values():
        for port in PORTS:
            harness.wait_for("the hint", lambda m=m, p=port: m.answers(hint % p))
    stays_in_its_cluster(any_one(machines))
    ((name, command),) = administrator.commands("cluster.md", "A cluster has new addresses")
    answers = machines[name].run(command)
    assert answers.split() == ["OK"] * 6, answers
    serves_again(machines, "new", "met")
    # each node finds one of another group where its master or replica was
    shut_down(machines)
    start_at(machines, ["10.0.0.12", "10.0.0.13", "10.0.0.11"])
    serves_again(machines, "met", "exchanged")
    cut_power(machines)
    start_at(machines, ["10.0.0.21", "10.0.0.22", "10.0.0.23"], with_names=True)
    serves_again(machines, "exchanged", "named")


def a_master_stays_away(machines):
    """Its replica waits for an order if it has left the list as it shut down. Then it leads from an
    address that the master has never seen."""
    nodes = [(m, port) for m in machines.values() for port in PORTS]
    others = nodes[1:]  # clients ask the first

    def say(node, command):
        return node[0].run("redis-cli -p %d %s" % (node[1], command), may_fail=True)

    # a master that has handed over has all data, and may lead next
    master = next(node for node in others if say(node, "role").startswith("slave"))
    harness.wait_for("it is told to lead", lambda: say(master, "cluster failover") == "OK")
    harness.wait_for("it leads", lambda: say(master, "role").startswith("master"))
    harness.wait_for("the old one follows", lambda: is_whole(machines))
    its_id = say(master, "cluster myid")
    replica = next(node for node in nodes if "myself,slave " + its_id in say(node, "cluster nodes"))
    shut_down(machines)
    start_at(machines, ["10.0.0.31", "10.0.0.32", "10.0.0.33"], with_names=True, without=master)
    log = "cat /var/log/kvstash/%d.log" % replica[1]
    harness.wait_for("it leads, or takes the order that its log asks for", lambda: (
        say(replica, "role").startswith("master")
        or "CLUSTER FAILOVER FORCE" in replica[0].run(log)
        and say(replica, "cluster failover force") == "OK"))
    harness.wait_for("the cluster's data", lambda: has(machines, "named"))


@contextlib.contextmanager
def logs_on_failure(machines):
    """They end with the machines."""
    try:
        yield
    except AssertionError:
        for m in machines.values():
            print(m.run("tail -n 60 /var/log/kvstash/*.log", may_fail=True))
        print(client(machines, "cluster nodes"))
        raise


def main():
    earlier = os.environ.get("EARLIER")
    with administrator.machines() as machines, logs_on_failure(machines):
        for m in machines.values() if earlier else ():
            m.install(earlier)
        set_up(machines)
        # redis-cli's backup ends at a replica that loads its copy
        harness.wait_for("replicas have copies", lambda: is_whole(machines))
        harness.wait_for("the cluster serves", lambda: write(machines, "old"))
        if not earlier:
            a_backup(machines)
        a_new_version(machines, earlier)
        restarts(machines)
        new_addresses(machines)
        a_master_stays_away(machines)


harness.run(main)
