"""Names and sends commands in each way that must earn nothing. test_coverage runs it to check
itself, and expects credit for the commands of `really_sent` alone."""
import harness

NAMED = ["STRLEN", "GETDEL k"]


def really_sent(c):
    assert c.command("SET", "k", "v") == "OK"
    assert c.pipeline([["OBJECT", "ENCODING", "k"]]) == [b"embstr"]
    c.send("TYPE", "k")
    assert c.read_raw() == b"+string\r\n"
    assert c.command("MULTI") == "OK"
    assert c.command("APPEND", "k", "only queued") == "QUEUED"
    assert c.command("DISCARD") == "OK"


def only_named(c):
    # c.command("GETRANGE", "k", 0, 1)
    if not NAMED:
        c.command("GETSET", "k", "w")


def only_refused(c):
    for request in ["NEW.COMMAND"], ["GET"], ["OBJECT", "REFCOUNT"], ["LLEN", "k"]:
        assert isinstance(c.command(*request), harness.Error)
    c.send("HLEN")
    assert c.read_raw().startswith(b"-ERR wrong number")
    c.send_raw(b"PING\r\n")
    c.send("SCARD")  # the next reply is not this request's
    assert c.read() == "PONG" and isinstance(c.read(), harness.Error)


def only_swept(c):
    for name in c.command("COMMAND", "LIST", "FILTERBY", "PATTERN", "*time"):
        c.command(*name.split(b"|"))
        c.command(*name.split(b"|"), "k")


def main():
    with harness.Kvstash(workers=1) as server, harness.Redis() as redis:
        assert redis.command("DBSIZE") == 0  # another server
        with server.connect() as c:
            for part in really_sent, only_named, only_refused, only_swept:
                part(c)


harness.run(main)
