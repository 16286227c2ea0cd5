#!/usr/bin/python3
"""quick_changed_password.py - a password that CONFIG SET and CONFIG REWRITE have changed stays
changed after a restart, wherever the old one was stored. Nothing else in an aclfile changes."""
import contextlib
import hashlib
import os
import pathlib
import signal
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
from replica_group import Member  # noqa: E402
from successor import TOOK_OVER  # noqa: E402

ALL = "~* &* +@all"
OTHERS = "# for the shop\r\nuser defaults on >OLD ~a +get\r\n"


def hash_of(password):
    return "#" + hashlib.sha256(password.encode()).hexdigest()


@contextlib.contextmanager
def started(users, *lines, options=()):
    """users: the text of its aclfile, or None. Yields the server and that file."""
    server = Member("kvstash", *lines, *["aclfile users.acl"] * (users is not None))
    file = pathlib.Path(server.dir, "users.acl")
    file.write_bytes((users or "").encode())
    server.password = "OLD"
    try:
        server.start(None, *options)
        yield server, file
    finally:
        server.end()


def change(server, password, *more):
    """The manual's steps."""
    for words in (("ACL", "SETUSER", "default", ">" + password), *more,
                  ("CONFIG", "SET", "requirepass", password)):
        assert server.command(*words) == "OK"
    server.password = password
    return server.command("CONFIG", "REWRITE")


def valid_after_restart(server, *passwords):
    server.process.terminate()
    assert server.process.wait(harness.STOP_S) == 0
    begun = len(server.log())
    server.spawn()
    harness.wait_for("its start", lambda: harness.READY in server.log()[begun:])
    with server.connect() as c:
        return [p for p in passwords if c.command("AUTH", p) == "OK"]


def it_stays_wherever_the_old_one_was():
    for users, *lines in (
        (None, "requirepass OLD"),
        (None, f"user default on >OLD {ALL}"),
        (OTHERS, "requirepass OLD"),
        (f"user default on nopass {ALL}", "requirepass OLD"),
        (f"user default on >OLD {ALL}\n", "requirepass OLD"),
        (f" user\tdefault reset on {hash_of('OLD')} >MID >gone <gone {ALL} (~b +get)",),
    ):
        with started(users, *lines) as (server, _):
            assert change(server, "MID") == "OK" and change(server, "NEW") == "OK"
            assert valid_after_restart(server, "OLD", "MID", "NEW") == ["NEW"], users


def a_rewrite_never_removes_it():
    """Only ACL SAVE or an editor does that."""
    for words in (("CONFIG", "SET", "requirepass", ""), ("ACL", "SETUSER", "default", "nopass"),
                  ("ACL", "SETUSER", "default", "nopass", "-@all", "+config", "+acl")):
        for lines in (), ("requirepass OLD",):
            users = f"user default on >OLD {ALL}\n"
            with started(users, *lines) as (server, file):
                assert server.command(*words) == "OK"
                server.password = ""
                assert server.command("CONFIG", "REWRITE") == "OK" and file.read_text() == users
                assert valid_after_restart(server, "OLD") == ["OLD"]


def it_stays_after_an_acl_save_with_both():
    with started(f"user default on >OLD {ALL}\n") as (server, _):
        assert change(server, "NEW", ("ACL", "SAVE")) == "OK"
        assert valid_after_restart(server, "OLD", "NEW") == ["NEW"]


def the_rest_of_the_file_stays():
    with started(f"user default on >OLD {ALL}\r\n" + OTHERS) as (server, file):
        unloaded = OTHERS + "user later on >x"
        file.write_bytes(f"user default on >OLD {ALL} -keys\r\n{unloaded}".encode())
        assert change(server, "NEW", ("ACL", "SETUSER", "temporary", "on")) == "OK"
        expected = f"user default on {ALL} -keys {hash_of('NEW')}\r\n{unloaded}"
        assert file.read_bytes().decode() == expected


def other_passwords_in_the_file_stay():
    text = f"user default on >OLD {ALL}\n"
    with started(text, "requirepass OLD") as (server, file):
        assert server.command("ACL", "SETUSER", "default", ">temporary") == "OK"
        assert server.command("CONFIG", "REWRITE") == "OK" and file.read_text() == text
        file.write_text(text.replace("OLD", "EDITED"))
        assert change(server, "NEW") == "OK" and file.read_text() == text.replace("OLD", "EDITED")
    text = f"user default on >FILED {ALL}\n"
    with started(text, options=("--requirepass", "OLD")) as (server, file):
        assert change(server, "NEW") == "OK" and file.read_text() == text


def a_file_that_cannot_be_written_is_an_error():
    with started(f"user default on >OLD {ALL}\n") as (server, file):
        obstacle = pathlib.Path(f"{file}.new-{server.process.pid}")  # it stops root too
        obstacle.mkdir()
        assert change(server, "NEW").text.startswith("ERR Rewriting config file")
        server.expect_logged(f"cannot store the new password in {file}")
        obstacle.rmdir()
        assert server.command("CONFIG", "REWRITE") == "OK"
        assert valid_after_restart(server, "OLD", "NEW") == ["NEW"]


def a_link_stays_one():
    with started(f"user default on >OLD {ALL}\n") as (server, file):
        target = file.rename(file.with_name("shared.acl"))
        file.symlink_to(target)
        assert change(server, "NEW") == "OK"
        assert file.is_symlink() and hash_of("NEW") in target.read_text()


def reload_with(server, old, new):
    """Edits the configuration, and returns its file."""
    file = pathlib.Path(server.dir, "server.conf")
    file.write_text(file.read_text().replace(old, new))
    server.process.send_signal(signal.SIGHUP)
    server.expect_logged("the configuration was reloaded")
    return file


def a_reload_does_not_change_where_users_go():
    """SIGHUP reads the line `aclfile`, but only a start obeys it."""
    with started(None, "requirepass OLD", "# here") as (server, _):
        file = reload_with(server, "# here", "aclfile users.acl")
        assert change(server, "NEW", ("ACL", "SETUSER", "shop", "on")) == "OK"
        assert "user shop on" in file.read_text()
    with started(f"user default on >OLD {ALL}\n") as (server, _):
        file = reload_with(server, "aclfile users.acl", "")
        assert change(server, "NEW") == "OK" and "\nuser " not in file.read_text()
        assert valid_after_restart(server, "OLD", "NEW") == ["NEW"]


def a_reload_without_requirepass_keeps_the_users_password():
    """Also if the operator has only just moved it there."""
    line = f"user default on >OLD {ALL}"
    for users, before, after in (line, "", ""), ("", "", ""), (None, line, ""), (None, "", line):
        with started(users, "requirepass OLD", "hz 11", before) as (server, file):
            file.write_text(line)
            reload_with(server, "requirepass OLD\nhz 11", "hz 12\n" + after)
            with server.connect() as c:
                assert c.command("AUTH", "OLD") == "OK"
                harness.wait_for("reload", lambda c=c: b"12" in c.command("CONFIG", "GET", "hz"))
            with server.connect() as c:
                assert c.command("PING").text.startswith("NOAUTH")


def an_edit_counts_after_a_rewrite():
    """The last line is as Redis and 0.10.0 write it."""
    for line in "", f"user default on sanitize-payload {hash_of('OLD')} {ALL}":
        for more in (), (("ACL", "SETUSER", "shop", "on"),):
            with started(None, "requirepass OLD", line) as (server, _):
                assert change(server, "MID", *more) == "OK"
                file = pathlib.Path(server.dir, "server.conf")
                file.write_text(file.read_text().replace("requirepass MID", "requirepass NEW"))
                assert valid_after_restart(server, "OLD", "MID", "NEW") == ["NEW"]
                assert "requirepass has no effect" not in server.log()


def an_upgrade_takes_the_missing_line_for_no_edit():
    with started(None, "requirepass OLD", f"user default on >OLD {ALL}") as (server, _):
        assert change(server, "NEW") == "OK"
        assert server.command("ACL", "SETUSER", "default", "-keys") == "OK"
        server.process.send_signal(signal.SIGUSR2)
        server.expect_logged(TOOK_OVER)
        assert server.command("KEYS", "*").text.startswith("NOPERM")


def a_line_with_another_password_wins_aloud():
    """Redis writes such a file after ACL SETUSER, so requirepass may be the revoked password."""
    with started(None, "requirepass REVOKED", f"user default on >OLD {ALL}") as (server, _):
        server.expect_logged("requirepass has no effect")
        assert valid_after_restart(server, "OLD", "REVOKED") == ["OLD"]


def a_line_that_cannot_be_removed_is_an_error():
    with started(f"user default on >OLD {ALL}\n") as (server, file):
        server.lines.remove("aclfile users.acl")
        server.append(f"include {file}")
        assert valid_after_restart(server, "OLD") == ["OLD"]
        assert change(server, "NEW").text.startswith("ERR Rewriting config file")


def acl_save_keeps_a_file_that_loads():
    text = f"user default on >OLD {ALL}\n"
    with started(text) as (server, file):
        assert server.command("ACL", "SETUSER", "odd", "(~a) +get)") == "OK"
        assert server.command("ACL", "SAVE") != "OK" and file.read_text() == text
        assert server.command("ACL", "SETUSER", "odd", "clearselectors", "(~a[)] +get)") == "OK"
        assert server.command("ACL", "SAVE") == "OK" and server.command("ACL", "LOAD") == "OK"


def main():
    harness.case(it_stays_wherever_the_old_one_was)
    harness.case(a_rewrite_never_removes_it)
    harness.case(it_stays_after_an_acl_save_with_both)
    harness.case(the_rest_of_the_file_stays)
    harness.case(other_passwords_in_the_file_stay)
    harness.case(a_file_that_cannot_be_written_is_an_error)
    harness.case(a_link_stays_one)
    harness.case(a_reload_without_requirepass_keeps_the_users_password)
    harness.case(a_reload_does_not_change_where_users_go)
    harness.case(an_edit_counts_after_a_rewrite)
    harness.case(an_upgrade_takes_the_missing_line_for_no_edit)
    harness.case(a_line_with_another_password_wins_aloud)
    harness.case(a_line_that_cannot_be_removed_is_an_error)
    harness.case(acl_save_keeps_a_file_that_loads)


harness.run(main)
