#!/usr/bin/python3
"""Once a change of libraries has been answered, the old code changes nothing any more."""
import os
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

# The function is slow before it touches a key, so it holds no lock unless it declares one.
LIBRARY = """#!lua name=app
redis.register_function('job', function()
    for i = 1, 2e7 do end
    return redis.call('SET', 'result', '%s')
end)"""
CALLS = [
    [("FCALL", "job", 0)],
    [("FCALL", "job", 1, "result")],
    [("MULTI",), ("FCALL", "job", 0), ("EXEC",)],
]


def main():
    with harness.Kvstash() as server:
        client, admin = server.connect_all()
        admin.command("FUNCTION", "LOAD", LIBRARY % "new")
        changes = [
            ("LOAD", "REPLACE", LIBRARY % "new"),
            ("DELETE", "app"),
            ("FLUSH",),
            ("RESTORE", admin.command("FUNCTION", "DUMP"), "REPLACE"),
        ]
        for change, call in [(c, CALLS[0]) for c in changes] + [(changes[0], c) for c in CALLS[1:]]:
            admin.pipeline([("FUNCTION", "LOAD", "REPLACE", LIBRARY % "old"), ("DEL", "result")])
            for request in call:
                client.send(*request)
            time.sleep(0.04)  # most likely the function runs by now; if not, the test shows less
            assert admin.command("FUNCTION", *change) in ("OK", b"app")
            first = admin.command("GET", "result")
            reply = [client.read() for _ in call][-1]
            later = admin.command("GET", "result")
            assert first == later or later == b"new", (change[0], call, first, later)
            assert (later is None) == ("Function not found" in str(reply)), (change[0], reply)


harness.run(main)
