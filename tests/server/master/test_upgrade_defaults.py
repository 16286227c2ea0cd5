#!/usr/bin/python3
"""A server with default settings goes from the previous release to this version and back, while
clients write. Only this version has the log of `appendonly auto`, so the release leaves that log
behind its data. No later start may prefer it to newer data."""
import contextlib
import os
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import default_log  # noqa: E402
import harness  # noqa: E402
import released  # noqa: E402
import successor  # noqa: E402

BATCHES = 40  # of 500 KB each: more than the log's rings hold


@contextlib.contextmanager
def writing(server, number):
    """number: of the first of two keys."""
    counters = [successor.Counter(server, number), successor.Newcomer(server, number + 1)]
    for counter in counters:
        counter.start()
    successor.wait_for_progress(counters)
    yield
    successor.wait_for_progress(counters)
    successor.check(counters, server)


@contextlib.contextmanager
def of_the_release():
    server = harness.Kvstash(saves=True)
    server.program, server.announced = successor.install(server.dir, released.previous()), None
    with server:
        assert server.command("SET", "saved", 1) == "OK" == server.command("SAVE")
        yield server


def upgrade(server):
    begun = len(server.read_log())
    successor.install(server.dir, harness.KVSTASH)
    server.process.send_signal(signal.SIGUSR2)
    server.expect_logged(successor.TOOK_OVER, begun)


def restart(server, end, program=harness.KVSTASH):
    """The data must be the same afterwards."""
    digest = server.command("DEBUG", "DIGEST")
    end(server)
    successor.install(server.dir, program)
    server.start()
    assert server.command("DEBUG", "DIGEST") == digest


def stop(server):
    server.stop()


def kill(server):
    server.kill_everything()


def save_and_lose_region(server):
    assert server.command("SAVE") == "OK"
    default_log.lose_region(server)


def expect_default_log(server):
    """It alone brings the last writes back."""
    with writing(server, 8):
        default_log.await_log(server)
    default_log.await_log(server)
    restart(server, default_log.lose_region)


def fail_upgrade(server):
    """The new program has begun its log when it fails."""
    with writing(server, 0):
        successor.fail_upgrade(server.dir, server.process, server.read_log,
                               lambda: default_log.await_log(server))
    assert server.info("server")["kvstash_version"] != successor.VERSION


def downgrade(server):
    with writing(server, 0):
        upgrade(server)
        default_log.await_log(server)
    restart(server, stop, released.previous())


def in_place():
    with of_the_release() as server:
        with writing(server, 0):
            upgrade(server)
        expect_default_log(server)


def a_log_that_a_command_has_switched_on_stays_required():
    """The release reports `no` as what its configuration says, and this version's says `auto`."""
    with of_the_release() as server:
        assert server.command("CONFIG", "SET", "appendonly", "yes") == "OK"
        harness.wait_for("its log", lambda: server.info("persistence")["aof_base_size"] != "0")
        with writing(server, 0):
            upgrade(server)
        assert server.command("CONFIG", "GET", "appendonly") == [b"appendonly", b"yes"]
        expect_default_log(server)


def back_and_forth(way_back, end):
    """end: how the release ends before this version comes again; None: by an upgrade in place."""
    with of_the_release() as server:
        way_back(server)
        with writing(server, 2), server.connect() as c:
            for batch in range(BATCHES):
                replies = c.pipeline([("SET", n, "%01000d" % batch) for n in range(500)])
                assert set(replies) == {"OK"}
        if end:
            restart(server, end)
        else:
            with writing(server, 4):
                upgrade(server)
        expect_default_log(server)


def the_release_starts_after_a_failed_upgrade(end):
    with of_the_release() as server:
        fail_upgrade(server)
        restart(server, end, released.previous())


def main():
    harness.case(in_place)
    harness.case(a_log_that_a_command_has_switched_on_stays_required)
    for end in stop, kill, save_and_lose_region:
        harness.case(the_release_starts_after_a_failed_upgrade, end)
    for way_back in fail_upgrade, downgrade:
        for end in None, stop, kill, save_and_lose_region:
            harness.case(back_and_forth, way_back, end)


harness.run(main)
