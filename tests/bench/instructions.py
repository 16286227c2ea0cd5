"""instructions.py - the section of scripts/bench that counts the instructions of common commands,
between the parsed bytes and the reply.

They are the same on a busy machine and on a quiet one, so a change of one in a hundred is seen.
Plain builds are counted: in a tuned one the compiler decides anew after each change which code it
puts together. `scripts/compare instructions` sets them beside those of a release or a commit."""
import concurrent.futures
import os
import re
import subprocess

import harness
import servers

BUILD = os.path.join(harness.TOP, "build-plain")
PROGRAM = os.path.join("tests", "bench", "exec_cost")
REQUESTS = 12800  # of a round
KEYS = "1000"


def build():
    """Beside the build that other sections measure."""
    subprocess.run([os.path.join(harness.TOP, "scripts", "build"), BUILD, "--disable-lto"],
                   env=dict(os.environ, GOALS=PROGRAM), check=True,
                   stdout=subprocess.DEVNULL)


def kinds(program):
    """The requests that it can measure, by name."""
    done = subprocess.run([program, KEYS, "1"], capture_output=True, text=True, check=True,
                          timeout=servers.RUN_S)
    return re.findall(r"^(\S+): ", done.stdout, re.M)


def count(program, kind):
    """Of one request."""
    command = ["valgrind", "--tool=callgrind", "--toggle-collect=run_batch",
               "--callgrind-out-file=/dev/null", program, KEYS, "1", kind]
    done = subprocess.run(command, capture_output=True, text=True, check=False,
                          timeout=servers.RUN_S)
    found = re.search(r"Collected : (\d+)", done.stderr)
    assert done.returncode == 0 and found, "%s: %s" % (kind, done.stderr)
    return int(found.group(1)) / REQUESTS


def run(out, short):
    del short  # such a run would be as exact
    build()
    program = os.path.join(BUILD, PROGRAM)
    out.compared_with("")
    out.note("Instructions of one request without sockets and system calls, by callgrind on "
             "tests/bench/exec_cost, built without link-time optimization; %s keys" % KEYS)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        counts = {kind: pool.submit(count, program, kind) for kind in kinds(program)}
        for kind, counted in counts.items():
            out.row(kind, "instructions", counted.result())
