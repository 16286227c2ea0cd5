"""cold_values.py - values that compress as those of applications do, and waits for the cooler."""
import functools
import random

import harness

ON = "--cold-compression", "yes", "--cold-after", "0"


@functools.cache
def form_of(kind):
    """Names and usual contents of 24 members. They are random, so only a dictionary gains much."""
    rng = random.Random("form of %s" % kind)

    def word():
        return "".join(rng.choices("abcdefghijklmnopqrstuvwxyz_", k=rng.randrange(8, 20)))

    return [(word(), [word() for _ in range(3)]) for _ in range(24)]


def document(kind, number):
    """About 800 bytes of JSON; the same for the same arguments."""
    rng = random.Random(number)
    members = ['"%s":"%s"' % (name, rng.choice(texts)) for name, texts in form_of(kind)]
    text = '{"id":%d,"token":"%032x",%s}' % (number, rng.getrandbits(128), ",".join(members))
    return text.encode()


def long_text(number, size):
    """It loses about half, with any dictionary."""
    return random.Random(number).randbytes(size // 2 + 1).hex()[:size].encode()


def figure(server, name):
    return int(server.info()[name])


def send(server, commands):
    """The replies, none of which may be an error."""
    commands, replies = list(commands), []
    with server.connect() as c:
        for at in range(0, len(commands), 200):
            replies += c.pipeline(commands[at:at + 200])
    errors = [reply for reply in replies if isinstance(reply, harness.Error)]
    assert not errors, "%d errors, such as %r" % (len(errors), errors[0])
    return replies


def store(server, kind, numbers):
    send(server, (("SET", "%s:%d" % (kind, n), document(kind, n)) for n in numbers))


def verify(server, kind, numbers):
    replies = send(server, (("STRLEN", "%s:%d" % (kind, n)) for n in numbers))
    assert 0 not in replies, "%d keys are missing" % replies.count(0)
    some = list(numbers)[::max(1, len(numbers) // 300)]
    assert send(server, (("GET", "%s:%d" % (kind, n)) for n in some)) == [
        document(kind, n) for n in some]


def wait_passes(server, count=2):
    """With 2, a whole pass has begun and ended since the call."""
    goal = figure(server, "cold_passes") + count
    harness.wait_for("the cooler's passes", lambda: figure(server, "cold_passes") >= goal)


def wait_ratio(server, ratio, values=1):
    """Until so many values are compressed, to this part of their length."""
    def is_reached():
        info = server.info("memory")
        return (int(info["cold_values"]) >= values and
                int(info["cold_memory_bytes"]) <= ratio * int(info["cold_plain_bytes"]))

    harness.wait_for("%d values at %.2f of their length" % (values, ratio), is_reached)


def cooler_of(server):
    """Its process id, or None."""
    line = server.info("processes").get("cooler")
    return line and int(line.split(",")[0][len("pid="):])
