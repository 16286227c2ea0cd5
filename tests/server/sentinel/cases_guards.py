"""cases_guards.py - what must not stop a kvstash-sentinel, now or at its next start."""
import subprocess

import harness
from sentinels import NAME, OWN

CLIENTS = 100
EVIL = "x\nsentinel notification-script %s /bin/false" % NAME


def many_clients(w):
    """More than the process could have descriptors at its start (quick_sentinel_front.py)."""
    sentinel = w.own[0]
    clients = [sentinel.connect() for _ in range(CLIENTS)]
    assert all(c.command("PING") == "PONG" for c in clients)
    for c in clients:
        c.close()


def texts(w):
    """Those with ends of lines do no harm, now or at the next start."""
    sentinel = w.own[0]
    port = harness.silent_port()
    for refused in (
        ("SENTINEL", "MONITOR", "a b", "127.0.0.1", port, 1),
        ("SENTINEL", "MONITOR", EVIL, "127.0.0.1", port, 1),
        ("SENTINEL", "MONITOR", b"\xff", "127.0.0.1", port, 1),
        ("ACL", "SETUSER", EVIL, "on"),
        ("ACL", "SETUSER", "bob", "~" + EVIL),
        ("SENTINEL", "GREET", *["127.0.0.1:%d" % port] * 11),  # one too many
    ):
        assert isinstance(sentinel.command(*refused), harness.Error), refused
    assert sentinel.command("SENTINEL", "SET", NAME, "auth-pass", EVIL) == "OK"
    assert sentinel.command("SENTINEL", "SET", NAME, "rename-command", EVIL, EVIL) == "OK"
    look_at_file(sentinel)
    assert sentinel.command("SENTINEL", "SET", NAME, "auth-pass", "") == "OK"


def look_at_file(sentinel):
    """It starts with that again."""
    with open(sentinel.file, encoding="utf-8") as f:
        text = f.read()
    assert "\nsentinel notification-script" not in text, text
    done = subprocess.run([OWN, "-t", sentinel.file], timeout=harness.START_S,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    assert done.returncode == 0, (done.stdout, text)


def a_dead_group(w):
    """No sentinel knows its own address then."""
    sentinels = w.own
    for m in w.replica, w.primary:
        m.kill()
    for s in sentinels:
        harness.wait_for("it is down", lambda s=s: "s_down" in s.master()["flags"])
    others = [s.command("SENTINEL", "SENTINELS", NAME)[0] for s in sentinels]
    assert all(b"127.0.0.1" in o for o in others), others
    for s in sentinels:
        assert s.command("SENTINEL", "FLUSHCONFIG") == "OK"
        look_at_file(s)


CASES = many_clients, texts
LAST = (a_dead_group,)
