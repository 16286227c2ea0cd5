"""managed.py - a test in the part of kvstash-sentinel: it gives servers their roles and leases with
KVSTASH."""
import harness  # noqa: E402

LEASE_MS = 800


class Refused(Exception):
    pass


def ask(member, *words):
    """KVSTASH with these words; the answer's fields."""
    with member.connect() as c:
        if getattr(member, "password", ""):
            assert c.command("AUTH", member.password) == "OK"
        got = c.command("KVSTASH", *words)
    if isinstance(got, harness.Error):
        raise Refused(got.text)
    return dict(line.split(":", 1) for line in got.decode().split("\r\n") if line)


def state(member):
    return ask(member, "STATE")


def order(member, token, *words):
    return ask(member, "ROLE", token, *words)


def lease(member, token, ms=LEASE_MS, *others):
    """others: servers that may lead next. None named: the lease ends without a sentinel."""
    names = [" ".join("%s:%d" % m.at for m in others)] if others else []
    return ask(member, "LEASE", token, state(member)["clock_ns"], ms, *names)
