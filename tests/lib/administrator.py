"""administrator.py - runs the commands of a page of docs/ as an administrator of three machines
types them.

A machine is a network namespace with an address of its own (machines.py), and a mount namespace
with an empty /var/lib/kvstash and /dev/shm, a copy of /etc, and programs of its own in
/usr/local/bin. A command line of a page says where it is typed:

    db1$ redis-cli -p 26379 sentinel ckquorum mymaster

"each$" is every machine, one after the other. Needs root.
"""
import contextlib
import os
import re
import signal
import subprocess
import tempfile

import harness  # noqa: E402
from machines import Network  # noqa: E402

COMMAND_S = 120
PROGRAMS = os.path.dirname(os.path.abspath(harness.KVSTASH))

# What a machine has of its own. $1 is a new directory for what the others do not see.
MOUNTS = """set -e
mount --make-rprivate /
mount -t tmpfs machine "$1"
cp -a /etc "$1"/etc
mkdir -p "$1"/bin "$1"/run "$1"/etc/kvstash "$1"/lib/kvstash "$1"/log/kvstash "$1"/backups/kvstash
mount --bind "$1"/bin /usr/local/bin
mount --bind "$1"/etc /etc
mount --bind "$1"/run /run
mount --bind "$1"/lib /var/lib
mount --bind "$1"/log /var/log
mount --bind "$1"/backups /var/backups
mount -t tmpfs memory /dev/shm
echo ready
exec sleep infinity
"""


class Line(str):
    """An indented line of a page, without its prompt. It knows where it stands."""

    used = set()  # the places of all that were typed, or given to a file

    def __new__(cls, text, where, place):
        line = super().__new__(cls, text)
        line.where, line.place = where, place
        return line


def sections(page):
    """{heading: text} of a page of docs/; each text ends at the next heading."""
    with open(os.path.join(harness.TOP, "docs", page), encoding="utf-8") as f:
        parts = re.split(r"^#+ (.+)$", f.read(), flags=re.M)
    return dict(zip(parts[1::2], parts[2::2]))


def lines(page, section):
    """The section's indented lines; `where` is None for one without a prompt."""
    found = re.finditer(r"^    (?:(\w+)\$ )?(.+)$", sections(page)[section], re.M)
    return [Line(m[2], m[1], (page, section, n)) for n, m in enumerate(found)]


def commands(page, section):
    """The section's command lines: (machine, command), in order."""
    found = [(line.where, line) for line in lines(page, section) if line.where]
    assert found, "%s has no commands in '%s'" % (page, section)
    return found


def file_in(page, section):
    """The text that the section gives to a file: its indented lines without a prompt."""
    found = [line for line in lines(page, section) if not line.where]
    assert found, "%s has no file in '%s'" % (page, section)
    Line.used.update(line.place for line in found)
    return "".join(line + "\n" for line in found)


class Machine:
    """One of the machines, by the name that pages give it."""

    def __init__(self, place, directory):
        self.place, self.address = place, place.address
        os.mkdir(directory)
        self.holder = subprocess.Popen(
            [*place.enter, "unshare", "--mount", "sh", "-c", MOUNTS, "sh", directory],
            stdout=subprocess.PIPE, text=True,
        )  # fmt: skip
        assert self.holder.stdout.readline() == "ready\n", "a machine cannot be set up"
        self.environment = {
            "PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C", "HOME": "/",
        }  # fmt: skip
        self.install(PROGRAMS)

    def install(self, folder):
        """Programs of this or another version, in the place of those before."""
        names = "kvstash", "kvstash-cli", "kvstash-sentinel"
        self.run("install %s /usr/local/bin" % " ".join(os.path.join(folder, n) for n in names))

    def answers(self, command):
        """It ends well."""
        return self.do(command).returncode == 0

    def run(self, command, may_fail=False):
        """What it says. An export counts for later commands."""
        if export := re.fullmatch(r"export (\w+)='(.*)'", command):
            self.environment[export.group(1)] = export.group(2)
            return ""
        done = self.do(command)
        assert may_fail or done.returncode == 0, "%s: %s" % (command, done.stdout)
        return done.stdout.strip()

    def do(self, command):
        inside = ["nsenter", "--target", str(self.holder.pid), "--mount", "--net", "--wd=/"]
        return subprocess.run(
            [*inside, "sh", "-c", command], env=self.environment, text=True, timeout=COMMAND_S,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
        )  # fmt: skip

    def write(self, path, text):
        subprocess.run(
            ["nsenter", "--target", str(self.holder.pid), "--mount", "tee", path],
            input=text, text=True, stdout=subprocess.DEVNULL, check=True,
        )  # fmt: skip

    def processes(self):
        """What runs on it."""
        said = subprocess.run(
            ["ip", "netns", "pids", self.place.name], capture_output=True, text=True, check=True
        )
        return [p for p in map(int, said.stdout.split()) if p != self.holder.pid]

    def end_programs(self, *names):
        """Kills what the machine runs of these programs."""
        killed = []
        for pid in self.processes():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if os.path.basename(os.readlink("/proc/%d/exe" % pid)) in names:
                    os.kill(pid, signal.SIGKILL)
                    killed.append(pid)
        harness.wait_for("they are gone", lambda: all(harness.is_gone(p) for p in killed))

    def kill_everything(self):
        for pid in self.processes():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        harness.wait_for("its processes are gone", lambda: not self.processes())

    def lose_power(self, disk_too=False):
        """Everything on it ends at once; what it had in memory is gone."""
        self.kill_everything()
        self.run("rm -rf /dev/shm/*")
        if disk_too:
            self.run("rm -rf /var/lib/kvstash/* /var/lib/kvstash-sentinel /etc/kvstash/* "
                     "/var/log/kvstash/*")

    def end(self):
        """Runs no command there, because Ctrl-C has ended the holder of its mounts too."""
        self.kill_everything()
        self.holder.kill()
        self.holder.wait()


@contextlib.contextmanager
def machines(count=3):
    """{"db1": Machine, ...}; 10.0.0.N is the address of dbN."""
    with tempfile.TemporaryDirectory() as top, Network(count, "10.0.0") as places:
        found = {}
        try:
            for n, place in enumerate(places, 1):
                found["db%d" % n] = Machine(place, os.path.join(top, "db%d" % n))
            yield found
        finally:
            for m in found.values():
                m.end()


def type_all(found, said):
    """The machines run these lines, (where, command) each, in order; shows what they say.
    Returns the last answer."""
    answer = ""
    for where, command in said:
        for name in found if where == "each" else [where]:
            print("%s$ %s" % (name, command), flush=True)
            answer = found[name].run(command)
            if answer:
                print(answer, flush=True)
        if isinstance(command, Line):
            Line.used.add(command.place)
    return answer
