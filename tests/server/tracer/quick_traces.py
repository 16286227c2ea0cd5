#!/usr/bin/python3
"""Traces: a request with a traceparent is found again in its trace, in the log and in the slow log;
phases lie within their request; chance traces others; a collector that is slow or gone costs no
client anything, and neither does the death of the tracer."""
import contextlib
import email.utils
import http.client as http_client
import json
import os
import re
import signal
import socket
import struct
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import preload  # noqa: E402
from collector import Collector, RudeCollector, attributes, check  # noqa: E402

PARENT = "00f067aa0ba902b7"


def traceparent(number, sampled=True):
    return "00-%032x-%s-0%d" % (number, PARENT, sampled)


@contextlib.contextmanager
def traced(endpoint, chance, *more, workers=1):
    options = ["--otel-traces-exporter", "otlp", "--otel-exporter-otlp-endpoint", endpoint,
               "--otel-traces-sampler-arg", chance, "--log-format", "json", *more]
    with harness.Kvstash(*options, workers=workers) as server, server.connect() as c:
        yield server, c


def wait_for_root(collector, number, name):
    """The span of a request, once it and its phases have come; they come in one message."""
    trace = "%032x" % number
    harness.wait_for("the span of %s" % name,
                     lambda: [s for s in collector.of_trace(trace) if s["name"] == name])
    return next(s for s in collector.of_trace(trace) if s["name"] == name)


def found_again(collector, server, c):
    assert c.command("CLIENT", "TRACE", "NEXT", traceparent(0xabc1)) == "OK"
    assert c.command("SET", "greeting", "hello") == "OK"
    assert c.command("GET", "greeting") == b"hello"
    root = wait_for_root(collector, 0xabc1, "set")
    assert root["parentSpanId"] == PARENT and root["kind"] == 2 and "status" not in root, root
    told = attributes(root)
    assert told["db.system.name"] == "redis" and told["db.operation.name"] == "set", told
    assert told["db.namespace"] == "0" and told["client.address"] == "127.0.0.1", told
    assert told["client.port"] == str(c.sock.getsockname()[1]), told
    phases = {s["name"]: s for s in collector.of_trace("%032x" % 0xabc1) if s is not root}
    assert {"accept", "parse", "execute"} <= set(phases), phases
    assert set(phases) <= {"accept", "parse", "parked", "execute", "lock"}, phases
    for phase in phases.values():
        assert int(root["startTimeUnixNano"]) <= int(phase["startTimeUnixNano"])
        assert int(phase["endTimeUnixNano"]) <= int(root["endTimeUnixNano"]) + 1
    assert abs(int(root["endTimeUnixNano"]) / 1e9 - time.time()) < 60
    slow = [e for e in c.command("SLOWLOG", "GET", "-1", "TRACE") if e[7] == b"%032x" % 0xabc1]
    assert [e[3][:2] for e in slow] == [[b"SET", b"greeting"]], slow
    assert slow[0][6].decode() == root["spanId"], slow
    server.expect_logged("%032x" % 0xabc1)
    records = map(json.loads, server.read_log().splitlines())
    logged = [r for r in records if r.get("trace") == "%032x" % 0xabc1]
    assert [r["msg"] for r in logged] == ["command: SET greeting hello"], logged
    assert logged[0]["request"] == root["spanId"]
    assert logged[0]["client"] == int(told["kvstash.client"])
    assert len(c.command("SLOWLOG", "GET", "1")[0]) == 6  # as in Redis, unless asked for more


def address_of_ipv6(collector, server):
    """OpenTelemetry's client.address has no brackets."""
    if not os.path.exists("/proc/net/if_inet6"):
        return
    with server.connect(address="::1") as c:
        assert c.command("CLIENT", "TRACE", "NEXT", traceparent(0xabc2)) == "OK"
        assert c.command("SET", "greeting", "hello") == "OK"
        told = attributes(wait_for_root(collector, 0xabc2, "set"))
        assert told["client.address"] == "::1", told
        assert told["client.port"] == str(c.sock.getsockname()[1]), told


def exemplar_of(port, number):
    """The lines of histograms that lead to the trace."""
    http = http_client.HTTPConnection("127.0.0.1", port, timeout=harness.REPLY_S)
    http.request("GET", "/metrics", headers={"Accept": "application/openmetrics-text"})
    text = http.getresponse().read().decode()
    http.close()
    return [line for line in text.splitlines() if 'trace_id="%032x"' % number in line]


def exemplar_leads_to_it(port):
    lines = exemplar_of(port, 0xabc1)
    assert len(lines) == 2, lines  # in microseconds, as redis_exporter has them, and in seconds
    for line in lines:
        found = re.fullmatch(
            r'\w+_bucket\{cmd="set",le="([\d.e+-]+|\+Inf)"\} \d+ '
            r'# \{trace_id="[0-9a-f]{32}",span_id="[0-9a-f]{16}"\} ([\d.e+-]+) \d+\.\d{3}', line)
        assert found and float(found[2]) <= float(found[1]), line


def for_connection_and_transaction(collector, c):
    c.command("CLIENT", "TRACE", "CONNECTION", traceparent(0xabc2))
    c.command("LPUSH", "greeting", "x")
    c.command("INCR", "n")
    c.command("CLIENT", "TRACE", "OFF")
    c.command("DECR", "n")
    failed = wait_for_root(collector, 0xabc2, "lpush")
    assert failed["status"] == {"code": 2}, failed
    assert attributes(failed)["error.type"] == "WRONGTYPE", failed
    wait_for_root(collector, 0xabc2, "incr")
    c.command("CLIENT", "TRACE", "NEXT", traceparent(0xabc3))
    for request in (["MULTI"], ["APPEND", "a", "b"], ["EXEC"], ["STRLEN", "a"]):
        c.command(*request)
    wait_for_root(collector, 0xabc3, "exec")
    c.command("CLIENT", "TRACE", "CONNECTION", traceparent(0xabc4, sampled=False))
    c.command("TYPE", "a")
    c.command("RESET")
    c.command("CLIENT", "TRACE", "NEXT", traceparent(0xabc5))
    c.command("ECHO", "last")
    wait_for_root(collector, 0xabc5, "echo")
    names = {s["name"] for s in collector.spans}
    assert not names & {"decr", "strlen", "type", "get", "client|trace"}, names


def malformed_is_refused(c):
    good = traceparent(1)
    for bad in ("", "x", good[:-1], good + "0", good.replace("1", "A"), "ff" + good[2:],
                "0g" + good[2:], good.replace("-", "_"), traceparent(0),
                good.replace(PARENT, "0" * 16), "00-" + good):
        error = c.command("CLIENT", "TRACE", "NEXT", bad)
        assert isinstance(error, harness.Error) and "invalid W3C" in error.text, (bad, error)
    later = "01" + good[2:] + "-more"  # of a later version
    assert c.command("CLIENT", "TRACE", "NEXT", later) == "OK"
    for words in (["NEXT"], ["OFF", "x"], ["SOON", good], []):
        assert isinstance(c.command("CLIENT", "TRACE", *words), harness.Error), words
    c.command("CLIENT", "TRACE", "OFF")


def chance_traces(collector, c):
    c.command("CONFIG", "SET", "otel-traces-sampler-arg", "1", "otel-service-name", 'Käthe "1"')
    harness.wait_for("pings", lambda: c.command("PING") and any(
        s["name"] == "ping" for s in list(collector.spans)))
    pings = [s for s in collector.spans if s["name"] == "ping"]
    assert all("parentSpanId" not in s for s in pings)
    assert len({s["traceId"] for s in pings}) == len(pings)
    harness.wait_for("the new name", lambda: c.command("PING") and any(
        attributes(r)["service.name"] == 'Käthe "1"' for r in collector.resources))


def tracer_dies(collector, server, c):
    c.command("CONFIG", "SET", "otel-traces-sampler-arg", "0")
    os.kill(tracer_of(c), signal.SIGKILL)
    c.command("CLIENT", "TRACE", "NEXT", traceparent(0xabc6))
    c.command("ECHO", "x")
    wait_for_root(collector, 0xabc6, "echo")
    assert server.is_running()


def asked_for_come_first(collector, c):
    """Chance would have more requests than can be sent; those whose clients ask are there all the
    same."""
    c.command("CONFIG", "SET", "otel-traces-sampler-arg", "1")
    asked = range(0xabd0, 0xabd8)
    for number in asked:
        for _ in range(1000):
            c.send("PING")
        c.send("CLIENT", "TRACE", "NEXT", traceparent(number))
        c.send("ECHO", "x")
        assert [c.read() for _ in range(1002)] == ["PONG"] * 1000 + ["OK", b"x"]
    for number in asked:
        wait_for_root(collector, number, "echo")


def locks_and_disk_are_told():
    """Two workers want one key, which is long to read; and replies wait for the disk."""
    with Collector() as collector, traced(
            collector.url, "0", "--appendonly", "yes", "--appendfsync", "always",
            "--offload-workers", "0", workers=2) as (server, c):
        c.command("CLIENT", "TRACE", "NEXT", traceparent(0xabe1))
        c.command("RPUSH", "long", *range(20000))
        root = wait_for_root(collector, 0xabe1, "rpush")
        sync = wait_for_root(collector, 0xabe1, "sync")
        assert sync["parentSpanId"] == root["spanId"], (sync, root)
        assert int(sync["startTimeUnixNano"]) >= int(root["startTimeUnixNano"])
        phases = {s["name"]: s for s in collector.of_trace("%032x" % 0xabe1)}
        assert phases["persist"]["parentSpanId"] == phases["execute"]["spanId"], phases
        clients = server.connect_all()
        for client in clients:
            client.command("CLIENT", "TRACE", "CONNECTION", traceparent(0xabe2))

        def waited():
            for client in clients:
                client.send("LRANGE", "long", "0", "-1")
            assert [len(client.read()) for client in clients] == [20000, 20000]
            return any(s["name"] == "lock" for s in list(collector.spans))
        harness.wait_for("a lock that another worker has", waited)


def comes_again_when_asked():
    """Retry-After in seconds, and as a date by the collector's clock, which may be wrong."""
    later = email.utils.formatdate(time.time() + 5000, usegmt=True)
    much_later = email.utils.formatdate(time.time() + 5003, usegmt=True)
    for headers in {"Retry-After": "3"}, {"Retry-After": much_later, "Date": later}:
        with Collector() as collector:
            collector.answers = [(503, headers)]
            with traced(collector.url, "0") as (_, c):
                c.command("CLIENT", "TRACE", "NEXT", traceparent(0xabf1))
                c.command("ECHO", "x")
                wait_for_root(collector, 0xabf1, "echo")
            waited = collector.met[1] - collector.met[0]
            assert waited > 2.9, (headers, collector.met)
            harness.assert_within(10, waited, "the second attempt after %s" % headers)


def rejected_spans_are_counted(port, more):
    """Those of a message that was taken; whatever the answer says besides."""
    with Collector() as collector, traced(collector.url, "0", *more) as (server, c):
        for number, (said, rejected) in enumerate((
                (b'{"partialSuccess": {"rejectedSpans": "2", "errorMessage": "too\\nold"}}', 2),
                (b'{"partialSuccess": {"rejectedSpans": 1}}', 3),
                (b'{"partialSuccess": {"rejectedSpans": "-7"}}', 3), (b'{"partialSuccess": 5}', 3),
                (b'[{"partialSuccess"', 3), (b"", 3), (b"{}", 3))):
            collector.said = said
            c.command("CLIENT", "TRACE", "NEXT", traceparent(0xac00 + number))
            c.command("ECHO", "x")
            wait_for_root(collector, 0xac00 + number, "echo")
            harness.wait_for("the count", lambda n=number, r=rejected: [
                metric_of(port, "kvstash_traced_requests_total"),
                metric_of(port, "kvstash_trace_spans_rejected_total")] == [n + 1, r])
        server.expect_logged("accepted traces, but rejected 2 of their spans: too")


def metric_of(port, name):
    http = http_client.HTTPConnection("127.0.0.1", port, timeout=harness.REPLY_S)
    http.request("GET", "/metrics")
    text = http.getresponse().read().decode()
    http.close()
    return float(re.search("^%s ([0-9.]+)$" % name, text, re.M)[1])


def gone_costs_nothing():
    port = harness.free_port()
    with traced("http://127.0.0.1:%d" % port, "1") as (server, c):
        c.command("CLIENT", "TRACE", "NEXT", traceparent(0xabc7))
        c.command("ECHO", "kept")
        begin = time.monotonic()
        for _ in range(20):
            c.send(*["PING"])
            assert c.read() == "PONG"
        for _ in range(30):
            assert c.command("MSET", *["x"] * 100) == "OK"
        c.command("DEBUG", "POPULATE", "10")
        harness.assert_within(5, time.monotonic() - begin, "requests without a collector")
        server.expect_logged("cannot send traces to http://127.0.0.1:%d/v1/traces" % port)
        with Collector(port) as late:
            wait_for_root(late, 0xabc7, "echo")
        server.expect_logged("/v1/traces works again")


def resets(connection):
    """Ends with RST in the midst of the message."""
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


def talks(status, size, **headers):
    """An answer of so many bytes, whoever reads them."""
    def answer(connection):
        connection.sendall(b"HTTP/1.1 %d So\r\n" % status + b"".join(
            b"%b: %b\r\n" % (k.encode(), v.encode()) for k, v in headers.items()) + b"\r\n")
        for _ in range(size >> 16):
            connection.sendall(bytes(1 << 16))
    return answer


def heads_without_end(connection):
    connection.sendall(b"HTTP/1.1 200 OK\r\n")
    for _ in range(10 << 20 >> 10):
        connection.sendall(b"x: " + b"y" * 1019 + b"\r\n")


def tracer_of(c):
    info = c.command("INFO", "processes").decode()
    return int(re.search("^tracer.*pid=([0-9]+)", info, re.M)[1])


def private_kib(pid):
    with open("/proc/%d/smaps_rollup" % pid, encoding="ascii") as f:
        return int(re.search("^Private_Dirty: +([0-9]+)", f.read(), re.M)[1])


def silent(connection):
    """Reads, and says nothing until the other side ends it."""
    while connection.recv(1 << 16):
        pass


def rude_collectors_cost_nothing():
    """Each ends a message in another way; the headers are changed to have the next one tried at
    once. Clients are answered meanwhile, the tracer stays the same one, and its memory small."""
    manners = [lambda connection: None, resets, lambda s: s.sendall(b"nonsense\r\n" * 100),
               lambda s: s.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n{"),
               talks(200, 10 << 20), talks(500, 10 << 20), heads_without_end,
               talks(302, 0, Location="http://127.0.0.1:1/"),
               talks(200, 0, **{"Content-Length": "-5"})]
    with RudeCollector(manners[0]) as rude, traced(rude.url, "1") as (server, c):
        tracer, memory = tracer_of(c), []
        for again in range(2):
            for i, rude.answer in enumerate(manners):
                said = rude.said
                c.command("CONFIG", "SET", "otel-exporter-otlp-headers", "x=%d-%d" % (again, i))
                harness.wait_for("answer %d" % i, lambda: c.command("PING") and rude.said > said)
            memory.append(private_kib(tracer))
        assert tracer_of(c) == tracer
        keeps_freed = "ASAN_OPTIONS" in os.environ  # AddressSanitizer does, to find who uses it
        assert keeps_freed or memory[1] < memory[0] + 1024, memory
        met, rude.answer = rude.met, silent
        c.command("CONFIG", "SET", "otel-exporter-otlp-headers", "")
        harness.wait_for("the silent one", lambda: c.command("PING") and rude.met > met)
        with Collector() as good:
            c.command("CONFIG", "SET", "otel-exporter-otlp-endpoint", good.url)
            c.command("CLIENT", "TRACE", "NEXT", traceparent(0xabc8))
            c.command("ECHO", "x")
            wait_for_root(good, 0xabc8, "echo")


NO_NAMES = """#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>
int getaddrinfo(const char *n, const char *s, const struct addrinfo *h, struct addrinfo **r)
{
    int (*next)(const char *, const char *, const struct addrinfo *, struct addrinfo **);
    if (n && strstr(n, ".invalid"))
        pause();
    *(void **)&next = dlsym(RTLD_NEXT, "getaddrinfo");
    return next(n, s, h, r);
}
"""


@contextlib.contextmanager
def name_service_that_hangs():
    """For processes that start meanwhile, and names that end in .invalid."""
    ours = dict(os.environ)
    with tempfile.TemporaryDirectory() as folder:
        shim = os.path.join(folder, "no_names.so")
        preload.build(shim, text=NO_NAMES)
        os.environ.update(preload.variables(shim))
        try:
            yield
        finally:
            os.environ.clear()
            os.environ.update(ours)


def name_that_is_looked_up_holds_nobody():
    with contextlib.ExitStack() as stack:
        with name_service_that_hangs():
            server, c = stack.enter_context(traced(
                "http://collector.invalid:4318", "1", "--otel-exporter-otlp-timeout", "300"))
        harness.wait_for("the look-up's end", lambda: c.command("PING") and  # until chance is there
                         "cannot send traces to http://collector.invalid:4318" in server.read_log())
        with Collector() as good:
            c.command("CONFIG", "SET", "otel-exporter-otlp-endpoint", good.url)
            c.command("CLIENT", "TRACE", "NEXT", traceparent(0xabc9))
            c.command("ECHO", "x")
            wait_for_root(good, 0xabc9, "echo")


def endpoint_has_no_secret(c):
    for url in "http://me:secret@127.0.0.1:1", "HTTPS://me@x/":
        error = c.command("CONFIG", "SET", "otel-exporter-otlp-endpoint", url)
        assert isinstance(error, harness.Error) and "a user or password" in error.text, error
        assert "secret" not in error.text


def checker_can_fail():
    span = {"traceId": "1" * 32, "spanId": "1" * 16, "name": "x", "startTimeUnixNano": "1",
            "endTimeUnixNano": "2"}
    check("Span", span)
    for change in ({"traceId": "1" * 31}, {"spanId": 5}, {"kind": 6}, {"startTimeUnixNano": 1},
                   {"started": "1"}, {"endTimeUnixNano": "0"}, {"attributes": [{"value": {}}]},
                   {"attributes": {}}):
        try:
            check("Span", {**span, **change})
        except ValueError:
            continue
        raise AssertionError("taken: %s" % change)


def main():
    checker_can_fail()
    metrics = harness.free_port()
    more = ["--prometheus-listen", str(metrics), "--log-sample", "1",
            "--slowlog-log-slower-than", "0",
            "--otel-exporter-otlp-headers",
            "x-key = a%20b ,\t x-other=1 , =x, a b=c, x-no= ,x-last=%3D"]
    with Collector() as collector, traced(collector.url + "/", "0", *more) as (server, c):
        collector.answers = [503]  # it is sent again
        found_again(collector, server, c)
        exemplar_leads_to_it(metrics)  # until another SET in the same bucket is traced
        address_of_ipv6(collector, server)
        for_connection_and_transaction(collector, c)
        malformed_is_refused(c)
        endpoint_has_no_secret(c)
        chance_traces(collector, c)
        asked_for_come_first(collector, c)
        tracer_dies(collector, server, c)
        told = {k.lower(): v for k, v in collector.headers[0].items() if k.lower().startswith("x-")}
        assert told == {"x-key": "a b", "x-other": "1", "x-last": "="}, told
    comes_again_when_asked()
    rejected_spans_are_counted(metrics, more)
    locks_and_disk_are_told()
    gone_costs_nothing()
    rude_collectors_cost_nothing()
    name_that_is_looked_up_holds_nobody()


harness.run(main)
