#!/usr/bin/python3
"""quick_both_families.py - prometheus-listen *:PORT answers over IPv4 and IPv6."""
import contextlib
import http.client
import os
import socket
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402


def expect_metrics(host, port):
    """Without a password only this machine gets them, also as an IPv4 client of an IPv6 socket."""
    with contextlib.closing(http.client.HTTPConnection(host, port, harness.REPLY_S)) as c:
        c.request("GET", "/metrics")
        assert c.getresponse().status == 200, host


def main():
    port = harness.free_port()
    with harness.Kvstash("--prometheus-listen", "*:%d" % port, workers=1):
        expect_metrics("127.0.0.1", port)
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError as e:
            raise harness.Skip("this machine has no IPv6") from e
        expect_metrics("::1", port)


harness.run(main)
