"""released.py - the programs of released versions, for tests of upgrades and of stored data."""
import os
import re
import subprocess

import harness

BUILD_S = 4800  # on a busy machine
NO_HISTORY = 3  # exit status of scripts/released


def commits():
    """{version: commit} of tests/releases.txt, the newest first."""
    with open(os.path.join(harness.TOP, "tests", "releases.txt"), encoding="ascii") as f:
        return {v: commit for commit, v in re.findall(r"^(\w+) +# (\S+)", f.read(), re.M)}


def program(commit, name="kvstash", tuned=False):
    """The path of kvstash or kvstash-sentinel as released with this commit. The first call builds
    them, which takes a minute; `tuned`, for measurements, takes several. Raises harness.Skip in a
    tree without that history."""
    script = os.path.join(harness.TOP, "scripts", "released")
    done = subprocess.run([script, *["--tuned"] * tuned, commit], stdout=subprocess.PIPE, text=True,
                          timeout=BUILD_S)
    if done.returncode == NO_HISTORY:
        raise harness.Skip("no history here that has the released version %s" % commit)
    done.check_returncode()
    return os.path.join(done.stdout.strip(), name)


def previous(name="kvstash"):
    """The same of the newest release: the only one that this version upgrades from in place, and
    runs beside."""
    return program(next(iter(commits().values())), name)


def too_old(name="kvstash"):
    """The same of the release before that one."""
    return program(list(commits().values())[1], name)
