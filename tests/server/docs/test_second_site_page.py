#!/usr/bin/python3
"""The commands of docs/second-site.md between two clusters, under writers that check: the first
site is emptied, lost, and returns; then the sites switch as planned. Also the script of
docs/backups.md that encrypts, uploads and proves a backup."""
import os
import pathlib
import re
import shlex
import shutil
import string
import subprocess
import sys
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import examples  # noqa: E402
import harness  # noqa: E402
import moving  # noqa: E402
from moving import Tool, Writers  # noqa: E402


def lines_of(page, title):
    section = examples.read(page).split("## %s\n" % title)[1].split("\n## ")[0]
    return re.findall(r"^    (.+)$", section, re.M)


def tool_of(title, first, second):
    (line,) = lines_of("second-site.md", title)
    words = shlex.split(line)
    assert words[:2] == ["kvstash-cli", "move"]
    site = {"a": first, "b": second}
    sides = {flag: site[at[0]] for flag, at in zip(words, words[1:]) if ":" in at}
    options = [w for w in words[2:] if w not in sides and ":" not in w]
    return Tool(sides.get("--from"), sides["--to"], *options)


def an_emptied_shard_empties_nothing(first, second):
    with tool_of("Set it up", first, second) as tool:
        tool.says("following: ")
        before = second.contents()
        assert first.servers[1].command("FLUSHALL") == "OK"
        tool.ends(1, "has only 0 keys")
        assert second.contents() == before
    with Tool(first, second, "--replace") as tool:
        tool.says("following: ")


def loss_and_return(first, second):
    with tool_of("Set it up", first, second) as tool:
        with Writers(first) as writers:
            tool.says("following: ")
            reached = [w.count for w in writers.all]
            since = time.time()

            def has_reached(node):
                return time.time() - 0.5 - float(node.info()["move_lag_seconds"]) > since

            harness.wait_for("a newer copy", lambda: all(map(has_reached, second.servers)))
            tool.kill()  # as a cut between the sites
            writers.go_on()
        assert first.ask("SET", "unsent", 1) == "OK"
        assert set(first.on_each("SAVE")) == {"OK"}
        for node in first.servers:
            node.kill_everything()
        with tool_of("The first site is lost", first, second) as forced:
            forced.ends(0, "the copy has all writes of the source up to")
        with Writers(second) as writers:
            assert all(w.count >= n for w, n in zip(writers.all, reached))
            for node in first.servers:
                node.start()
            assert first.ask("GET", "unsent") == b"1"
            tool.start()
            tool.ends(1, "has been switched")
            with tool_of("The first site returns", first, second) as back:
                writers.successor = first  # it accepts writes, so the writers wait for the end
                back.ends(0, "none differs")
                (kept,) = back.kept()
                assert b"unsent" in pathlib.Path(kept).read_bytes()
            writers.await_switch()
            with tool_of("Switch as planned", first, second) as planned:
                writers.expect_switch(second)
                planned.ends(0, "none differs")
            writers.await_switch()
        writers.expect_on(second)


def two_sites():
    with moving.kvstash_cluster(3) as first, moving.kvstash_cluster(3) as second:
        moving.fill(first, 100)
        an_emptied_shard_empties_nothing(first, second)
        loss_and_return(first, second)


def the_unit_follows():
    """Runs its command line with the page's file of variables, but without TLS."""
    unit = pathlib.Path(harness.TOP, "debian/kvstash.kvstash-move@.service").read_text("ascii")
    variables = dict(re.findall(r"^([A-Z_]+)=(.*)$", examples.read("second-site.md"), re.M))
    with moving.single() as first, moving.single() as second:
        variables.update(FROM=first.at, TO=second.at)
        variables["OPTIONS"] = variables["OPTIONS"].replace("--tls ", "")
        line = re.search(r"^ExecStart=/usr/bin/kvstash-cli (.*)$", unit, re.M)[1]
        line = [moving.CLI, *string.Template(line).substitute(variables).split()]
        moving.expect_service(line, variables, first, second, second.servers[0].dir)


def a_backup_is_proven():
    if not shutil.which("age") or not shutil.which("rclone"):
        print("skipped: the upload of a backup, as age or rclone is not installed")
        return
    with harness.Kvstash() as server:
        folder = pathlib.Path(server.dir)
        script = "\n".join(lines_of("backups.md", "Encrypt, upload and prove a backup"))
        script = re.sub(r"/etc/kvstash|/var/lib/prometheus/node-exporter", server.dir, script)
        environment = {
            "PATH": os.path.dirname(harness.KVSTASH) + ":/usr/bin:/bin",
            "HOME": server.dir,
            "RCLONE_CONFIG_REMOTE_TYPE": "local",
        }

        def run(text, **more):
            more.update(cwd=folder, env=environment, capture_output=True)
            return subprocess.run(["bash", "-c", text], check=False, **more)

        assert run("age-keygen -o backup.key").returncode == 0
        assert server.command("SET", "secret", "plain text") == "OK"
        assert run(script.replace("6380", str(harness.silent_port()))).returncode != 0
        assert not [*folder.glob("kvstash/*.age"), *folder.glob("*.prom")]
        done = run(script.replace("6380", str(server.port)))
        assert done.returncode == 0 and b"standard input: whole" in done.stdout, done
        (upload,) = folder.glob("kvstash/*.age")
        assert b"plain text" not in upload.read_bytes()
        metric = (folder / "kvstash.prom").read_text("ascii")
        assert re.fullmatch(r"kvstash_backup_timestamp_seconds \d+\n", metric)
        whole = run("age -d -i backup.key %s" % upload).stdout
        assert b"plain text" in whole
        for broken in b"", b"# oops\n", whole[:-1], whole[:20], whole.replace(b"plain", b"plane"):
            assert run("kvstash-cli check -", input=broken).returncode == 1, broken
        assert b"store it in a file" in run("kvstash-cli check --fix - 2>&1", input=whole).stdout


def main():
    for case in a_backup_is_proven, the_unit_follows, two_sites:
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            harness.case(case)


harness.run(main)
