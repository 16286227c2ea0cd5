#!/usr/bin/python3 -B
"""A short run of scripts/storm: a disk forgets, a killed run leaves nothing behind, this build
passes the cases in which 0.9.0 serves old data, and each shape lives through a drawn round."""
import glob
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile

sys.path.insert(1, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import released  # noqa: E402
import sandbox  # noqa: E402
import seeds  # noqa: E402

HERE = os.path.dirname(os.path.abspath(__file__))
# A killed replica, a lagging one, and one with an old snapshot replace a primary with a newer log.
OLDER_IN_0_9_0 = ("cluster/log+/region/replica", "cluster/log+/running/both",
                  "cluster/log/snapshot/replica")
POWER_CUT = """
import disk, pathlib
d, file = disk.Disk("/run/disk"), pathlib.Path("/run/disk/file")
d.mount(), file.write_text("synced"), d.sync()
with file.open("a") as f:
    f.write(" and more")
d.cut_power(), d.unmount(), d.mount()
print(file.read_text())
"""


def start(logs, *words):
    redis = os.environ.get("REDIS88") or shutil.which("redis-server")
    return subprocess.Popen([HERE + "/storm", "--logs", logs, *words], stdout=subprocess.PIPE,
                            env={**os.environ, "KVSTASH": harness.KVSTASH, "REDIS88": redis},
                            text=True)


def storm(status, logs, *words):
    process = start(logs, *words)
    text = process.communicate()[0]
    print(text)
    assert process.returncode == status, "%s; the logs stay in %s" % (text[-500:], logs)
    return text


def a_disk_forgets(_):
    words = sandbox.command(sys.executable, "-Bc", POWER_CUT)
    assert subprocess.check_output(words, cwd=HERE, text=True) == "synced\n"


def children(pid):
    lists = glob.glob("/proc/%d/task/*/children" % pid)
    return [int(child) for path in lists for child in pathlib.Path(path).read_text().split()]


def an_interrupted_run_leaves_nothing(logs):
    def file_systems_under_loop_devices():
        return subprocess.check_output(["losetup", "-nO", "BACK-MAJ:MIN"], text=True).split()

    for number in signal.SIGINT, signal.SIGKILL:
        folder = os.path.join(logs, number.name)
        process = start(folder, "group", "1")
        harness.wait_for("servers start", lambda: glob.glob(folder + "/*/*/*/*/host12.log"))
        unshare, = children(process.pid)
        init, = children(unshare)
        # While this is open, no other file system gets the same number.
        run = os.open("/proc/%d/root/run" % init, os.O_PATH)
        device = "%d:%d" % (os.major(os.fstat(run).st_dev), os.minor(os.fstat(run).st_dev))
        assert file_systems_under_loop_devices().count(device) == 3
        process.send_signal(number)
        assert process.wait(harness.STOP_S) == -number
        harness.wait_for("the sandbox ends", lambda: harness.is_gone(init), harness.STOP_S)
        harness.wait_for("its loop devices are free",
                         lambda: device not in file_systems_under_loop_devices(), harness.STOP_S)
        os.close(run)


def this_build_serves_the_newest_data(logs):
    storm(0, logs, "table", *OLDER_IN_0_9_0)


def a_primary_with_a_new_disk_soon_stops_serving(logs):
    case = "sentinels/new-disk/running/both"
    storm(0, logs, "table", case)
    for lineup, oldest in ("build", 2), ("redis", 0):
        result = json.loads(pathlib.Path(logs, case, lineup, "result.json").read_text())
        assert result["oldest"] == oldest, (lineup, result)


def each_shape_lives_through_a_round(logs):
    storm(0, logs, "all", str(seeds.SEED), "--rounds", "1")


def each_cell_of_the_manual_holds(logs):
    storm(0, logs, "manual", "--jobs", "2")


def the_table_finds_the_faults_of_0_9_0(logs):
    program = released.program(released.commits()["0.9.0"])
    text = storm(1, logs, "table", *OLDER_IN_0_9_0, "--on", "release,redis", "--resume",
                 "--release", program)
    for case in OLDER_IN_0_9_0:
        assert "OLDER %s on release" % case in text, case


def main():
    if obstacle := sandbox.obstacle():
        raise harness.Skip(obstacle)
    logs = tempfile.mkdtemp(prefix="kvstash-storm-")
    for case in (a_disk_forgets, an_interrupted_run_leaves_nothing,
                 this_build_serves_the_newest_data, a_primary_with_a_new_disk_soon_stops_serving,
                 each_shape_lives_through_a_round, each_cell_of_the_manual_holds,
                 the_table_finds_the_faults_of_0_9_0):
        if case.__name__ in sys.argv or not sys.argv[1:]:
            harness.case(case, logs)
    shutil.rmtree(logs)


harness.run(main)
