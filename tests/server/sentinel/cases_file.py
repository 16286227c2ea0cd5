"""cases_file.py - the configuration file of a kvstash-sentinel."""
import os
import subprocess

import harness
from sentinels import NAME, OWN, Sentinel

PORT = harness.silent_port()  # of all servers here: none is to be found
GOOD = "port %d\nsentinel monitor m 127.0.0.1 %d 2\n" % (PORT, PORT)
# a line, and what the message says of it
WRONG = (
    ("prot 1", "unknown directive 'prot'"),
    ("hz2 1", "unknown directive 'hz2'"),
    ("sentinel monitr m 127.0.0.1 PORT 2", "unknown directive 'sentinel monitr'"),
    ("sentinel", "a directive is missing"),
    ("port 99999", "'99999' is not a number from 0 to 65535; usage: port PORT"),
    ("sentinel monitor n 127.0.0.1 PORT", "usage: sentinel monitor NAME IP PORT QUORUM"),
    ("sentinel monitor n 127.0.0.1 PORT 0", "'0' is not a number from 1 to"),
    ("sentinel monitor n localhost PORT 1", "sentinel resolve-hostnames yes"),
    ("sentinel monitor m 127.0.0.1 PORT 2", "Duplicate master name"),
    ("sentinel down-after-milliseconds n 1000", "a line `sentinel monitor n IP PORT QUORUM`"),
    ("sentinel down-after-milliseconds m 0", "'0' is not a number from 1 to"),
    ("sentinel notification-script m /none", "No such file"),
    ("sentinel myid abc", "an id must have 40 characters"),
    ("sentinel resolve-hostnames maybe", "neither yes nor no"),
    ('requirepass "a', "a quote is never closed"),
    ("user bob on +nothing", "Unknown command or category"),
    ("rename-command INFO x", "forbid them with a line `user"),
    ("tls-port 1", "tls-cert-file"),
    ("engine http://me:secret@127.0.0.1:PORT", "a user and password in the URL"),
)
# lines of Valkey's sentinel.conf that redis-sentinel does not know, and some of a server's
TAKEN = ("SENTINEL primary-reboot-down-after-period m 0", "loglevel nothing", "acllog-max-len 128",
         "masterauth x", "replica-priority 100", "appendonly no", "Maxmemory-Samples 5", "hz 10")


def says(path, *more):
    done = subprocess.run(
        [OWN, "-t", path, *more], timeout=harness.START_S, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        check=False)
    return done.returncode, done.stdout.decode()


def mistakes(w):
    """Each is told with its line and the remedy."""
    path = os.path.join(w.primary.dir, "wrong.conf")
    for line, told in WRONG:
        with open(path, "w", encoding="utf-8") as f:
            f.write(GOOD + line.replace("PORT", str(PORT)) + "\n")
        status, text = says(path)
        assert status == 1 and told in text, "%s: %s" % (line, text)
        assert ":3: '" in text or "tls" in line or "quote" in text, text
        assert "secret" not in text, text
    with open(path, "w", encoding="utf-8") as f:
        f.write(GOOD)
    assert says(path) == (0, path + " is valid\n"), says(path)
    status, text = says(path, "--port", "x")
    assert status == 1 and "the command line: 'port x'" in text, text
    for line in TAKEN:
        with open(path, "w", encoding="utf-8") as f:
            f.write(GOOD + line + "\n")
        assert says(path)[0] == 0, says(path)


def one_replica_twice(w):
    """A sentinel of 0.4.0 wrote a replica by name and by address when a name server was late."""
    path = os.path.join(w.primary.dir, "twice.conf")
    with open(path, "w", encoding="utf-8") as f:
        f.write(GOOD + "sentinel resolve-hostnames yes\n")
        for host in "127.0.0.1", "localhost", "127.0.0.1":
            f.write("sentinel known-replica m %s %d\n" % (host, PORT + 1))
    status, text = says(path)
    assert status == 0 and "ignoring the duplicate" in text, text


def takes_what_it_wrote(w):
    """Whatever a command has set, the next start reads. What it could not read is refused."""
    s = w.own[1]
    numbers = ("down-after-milliseconds", "failover-timeout", "parallel-syncs", "quorum",
               "master-reboot-down-after-period")
    for name in numbers:
        for value in 2**31, 2**63:
            refused = s.command("SENTINEL", "SET", NAME, name, value)
            assert "Invalid argument" in getattr(refused, "text", ""), (name, refused)
    assert isinstance(
        s.command("SENTINEL", "MONITOR", "n", "127.0.0.1", PORT, 2**31), harness.Error)
    assert s.command("SENTINEL", "MONITOR", "n", "127.0.0.1", PORT, 2) == "OK"
    for name, value in (
        ("auth-pass", "a 'b' \"c\" # \\ \n"), ("auth-user", "x y"), ("failover-timeout", 2**31 - 1),
    ):
        assert s.command("SENTINEL", "SET", "n", name, value) == "OK", name
        assert says(s.file)[0] == 0, says(s.file)
    assert s.command("SENTINEL", "REMOVE", "n") == "OK"


def includes(w):
    """The lines of an included file count, and a mistake in one is told with its name. Once the
    sentinel has written into its own file who leads, that counts."""
    directory = w.primary.dir
    path, part = (os.path.join(directory, name) for name in ("main.conf", "part.conf"))
    more = os.path.join(directory, "more-*.conf")

    def write(name, text):
        with open(name, "w", encoding="utf-8") as f:
            f.write(text)

    write(part, GOOD)
    write(more.replace("*", "1"), "SENTINEL primary-reboot-down-after-period m 0\n")
    for line in "include " + part, "dir %s\ninclude part.conf" % directory, "Include '%s'" % part:
        write(path, "%s\ninclude %s\nsentinel parallel-syncs m 2\n" % (line, more))
        assert says(path) == (0, path + " is valid\n"), says(path)
    write(path, "include %s\nsentinel monitor m 127.0.0.1 %d 2\n" % (part, PORT))
    assert says(path)[0] == 0, says(path)
    write(more.replace("*", "1"), "port 1\nprot 2\n")
    for text, told in (
        ("include " + more, "more-1.conf:2: 'prot 2': unknown directive"),
        ("include " + path, "files include each other more than 16 deep"),
        ("include %s/none.conf" % directory, "none.conf"),
        ("include", "usage: include PATH"),
    ):
        write(path, text + "\n")
        status, got = says(path)
        assert status == 1 and told in got, (text, got)


def read(sentinel):
    with open(sentinel.file, encoding="utf-8") as f:
        return f.read()


def changes(w):
    """What clients change is written into the file, and remarks stay. A redis-sentinel starts with
    that file."""
    own, replica = w.own[0], w.replica
    for change in (
        ("SENTINEL", "SET", NAME, "parallel-syncs", 3, "auth-pass", "two words"),
        ("SENTINEL", "SET", NAME, "rename-command", "CONFIG", "secret"),
        ("SENTINEL", "SET", NAME, "auth-pass", ""),
        ("SENTINEL", "MONITOR", "other", "127.0.0.1", replica.port, 1),
        ("ACL", "SETUSER", "bob", "on", ">pw", "+ping"),
    ):
        assert own.command(*change) == "OK", change
    text = read(own)
    for line in (
        "# a remark\nsentinel parallel-syncs m 3\n",
        "sentinel rename-command m CONFIG secret\n",
        "sentinel monitor other 127.0.0.1 %d 1\n" % replica.port,
        "sentinel known-replica m 127.0.0.1 %d\n" % replica.port,
        "user bob on #",
    ):
        assert line in text, "%r is not in %s" % (line, text)
    assert "auth-pass" not in text and text.count("sentinel monitor m ") == 1, text

    own.kill()
    stock = Sentinel(w.primary)
    try:
        stock.process.terminate()
        stock.process.wait(harness.STOP_S)
        with open(stock.file, "w", encoding="utf-8") as f:
            lines = [line for line in text.split("\n") if not line.startswith(("port", "engine"))]
            f.write("\n".join(lines).replace(own.dir, stock.dir) + "\nport %d\n" % stock.port)
        stock.start()
        harness.wait_for("redis-sentinel takes the file", stock.answers)
        assert stock.command("SENTINEL", "MYID").decode() in text
    finally:
        stock.end()
        own.start()
    harness.wait_for("it is back", own.answers)
    for change in ("SENTINEL", "REMOVE", "other"), ("SENTINEL", "SET", NAME, "rename-command",
                                                    "CONFIG", "CONFIG"):
        assert own.command(*change) == "OK", change


CASES = mistakes, one_replica_twice, takes_what_it_wrote, includes, changes
