#!/usr/bin/python3
"""test_start_rules.py - "Which data a start loads" in docs/persistence.md, with real servers,
regions and files: one test for each kind. Which combination leads to what is
tests/unit/master/test_boot.c's."""
import concurrent.futures
import contextlib
import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import frozen  # noqa: E402
import harness  # noqa: E402

ON = ["--appendonly", "yes"]
PAGE, HOME_AT = 4096, 2048  # a region's first page; what it notes of its data directory
LIBRARY = "#!lua name=lib\nredis.register_function('f', function() return 7 end)"


OWN_ROOT = """mount -t tmpfs none /mnt
for d in /*; do
    if [ -L "$d" ]; then cp -P "$d" /mnt
    elif [ -d "$d" ] && [ "$d" != /mnt ]; then mkdir "/mnt$d"; mount --rbind "$d" "/mnt$d"; fi
done
mount --bind "$1" "/mnt$2"
shift 2
PATH=$PATH:/usr/sbin
exec chroot /mnt "$@"
"""


class Container(harness.Kvstash):
    """A server that sees its directory as /.../data, as containers with a volume do, and shares the
    place of its region with others. Nobody says where the region is."""

    mounted = 'mount --bind "$1" "$2"; shift 2; exec "$@"'

    def __init__(self, data, *options, port=None):
        super().__init__(*options, region_size=128 << 20)
        self.data, self.fixed, self.region = data, port or harness.free_port(), ""

    port = property(lambda self: self.fixed, lambda self, _: None)

    def arguments(self):
        os.makedirs(self.data, exist_ok=True)
        known = ["--port", str(self.port), "--dir", self.data, "--region-size", "128mb"]
        more = ["--enable-debug-command", "yes", "--workers", "2", "--save", ""]
        place = ["sh", "-ec", self.mounted, "sh", self.dir, self.data]
        return [*in_namespace(), *place, harness.KVSTASH, *known, *more]

    def region_file(self):
        return re.findall(r"region (/\S+): (?:made|found)", self.read_log())[-1]


class ContainerOfPod(Container):
    """It has a root directory of its own, too."""

    mounted = OWN_ROOT


class Unnamed(harness.Kvstash):
    """Nobody says where its region is."""

    def arguments(self):
        arguments = super().arguments()
        at = arguments.index("--region")
        return arguments[:at] + arguments[at + 2:]


class FirstProcess(Unnamed):
    """A server with process number 1, as in most containers."""

    def arguments(self):
        return [*in_namespace(), "-pf", "--mount-proc", "--kill-child", *super().arguments()]


def in_namespace():
    return ["unshare", "-m"] if os.geteuid() == 0 else ["unshare", "-rm"]


def may_mount():
    tried = subprocess.run([*in_namespace(), "true"], stderr=subprocess.DEVNULL, check=False)
    return tried.returncode == 0


def kept(server):
    return sorted(glob.glob(os.path.join(glob.escape(server.dir), "dump.rdb.kept-*")))


def this_start(server):
    return server.read_log()[server.begun:]


def logged(server, *parts):
    for part in parts:
        server.expect_logged(part, server.begun)


# ---- whose region it is ----------------------------------------------------------------------


def containers_of_a_pod():
    """Each has its own /data, and all share /dev/shm: each finds its own region, in whatever order
    they come back."""
    with tempfile.TemporaryDirectory() as parent:
        data = os.path.join(parent, "data")
        servers = [Container(data) for _ in range(3)]
        for s in servers:
            s.start()
        for i, s in enumerate(servers):
            assert s.command("SET", "container", i) == "OK"
        assert len({s.region_file() for s in servers}) == 3
        for _ in range(2):
            for s in servers:
                s.kill_everything()
            for s in reversed(servers):
                s.start()
            assert [s.command("GET", "container") for s in servers] == [b"0", b"1", b"2"]
        for s in servers:
            s.stop()
            assert not os.path.exists(s.region_file())
            s.discard()


def containers_at_once():
    """They make their regions at the same moment."""
    servers = [FirstProcess(region_size=64 << 20) for _ in range(6)]
    with concurrent.futures.ThreadPoolExecutor(len(servers)) as threads:
        list(threads.map(FirstProcess.start, servers))
    for s in servers:
        s.cli("shutdown", "nosave")
        assert s.wait_end() == 0
        s.discard()


def another_disk():
    """A server is killed, and the next one at its address has another disk under the same path,
    in the same root directory or in another container's: the first disk may be mounted again."""
    for kind in Container, ContainerOfPod:
        if kind is ContainerOfPod and not os.path.exists("/proc/sys/net/core/netdev_max_backlog"):
            print("skipped: another container's disk: in a network namespace both are of one pod")
            continue
        with tempfile.TemporaryDirectory() as parent:
            data = os.path.join(parent, "data")
            with kind(data) as old:
                assert old.command("SET", "a", "1") == "OK"
                old.kill_everything()
                with kind(data, port=old.port) as new:
                    assert new.command("DBSIZE") == 0
                old.start()
                assert old.command("GET", "a") == b"1"


def copy_of_a_volume():
    """Its original is served in another container, under the same path: both go on."""
    with tempfile.TemporaryDirectory() as parent:
        data = os.path.join(parent, "data")
        with Container(data) as old, Container(data) as new:
            assert old.command("SET", "a", "1") == old.command("SAVE") == "OK"
            new.stop()
            frozen.copy_files(old.process, old.dir, new.dir, dirs_exist_ok=True)
            new.start()
            assert new.command("GET", "a") == b"1" and new.command("SET", "a", "2") == "OK"
            assert old.command("GET", "a") == b"1"


def region_of_no_use():
    """A region that cannot be opened is not passed over for old files, though an older version did
    not note whose it is."""
    with tempfile.TemporaryDirectory() as parent:
        with Container(os.path.join(parent, "data")) as server:
            assert server.command("SET", "a", "1") == server.command("SAVE") == "OK"
            server.kill_everything()
            region = server.region_file()
            with open(region, "r+b") as f:
                f.seek(HOME_AT)
                f.write(bytes(PAGE - HOME_AT))
            os.truncate(region, PAGE)
            assert region in refused(server)
            os.unlink(region)
            server.start()


def container_without_a_volume():
    """In a pod, which has a network of its own."""
    network = ["unshare", "-n" if os.geteuid() == 0 else "-rn"]
    if subprocess.run([*network, "true"], stderr=subprocess.DEVNULL, check=False).returncode:
        print("skipped: no network of its own here: a pod is not tested")
        return
    script = 'ip link set lo up; exec "$@"'
    test = [sys.executable, os.path.abspath(__file__), "pod_without_a_volume"]
    subprocess.run([*network, "sh", "-ec", script, "sh", *test], check=True)


def pod_without_a_volume():
    """Its server is killed, and the next one has a new /data at the same address: that begins
    empty, and the old region's memory comes back. Its neighbour, which is dead too, is not
    touched."""
    with tempfile.TemporaryDirectory() as parent:
        data = os.path.join(parent, "data")
        neighbour, old = ContainerOfPod(data), ContainerOfPod(data)
        for s in neighbour, old:
            s.start()
            assert s.command("SET", "a", "1") == "OK"
        for s in neighbour, old:
            s.kill_everything()
        with ContainerOfPod(data, port=old.port) as new:
            assert new.command("DBSIZE") == 0
            logged(new,
                   "region %s of the data directory %s was removed" % (old.region_file(), data))
            with neighbour:
                assert neighbour.command("GET", "a") == b"1"
        old.discard()


def emptied_directory():
    """By hand, or removed and made anew; the region's place is named by a parameter."""
    for remove in True, False:
        with harness.Kvstash("--dir", tempfile.mkdtemp(prefix="kvstash-test-")) as server:
            data = server.options[1]
            assert server.command("SET", "a", "1") == "OK"
            server.kill_everything()
            shutil.rmtree(data)
            if not remove:
                os.mkdir(data)
            server.start()
            assert server.command("DBSIZE") == 0
            (file,) = glob.glob(data + "/dump.rdb.kept-*")
            logged(server, "are kept as " + file)
            assert ("was missing and has been" in this_start(server)) == remove
            server.stop()
            server.options += ["--restore-from", file]
            server.start()
            assert server.command("GET", "a") == b"1"
            server.stop()
            shutil.rmtree(data)


def emptied_by_others():
    """A server was killed, and somebody empties its directory to put a backup there: another
    server's start in between leaves the region alone, and the data are kept."""
    for remove in True, False:
        with harness.Kvstash(region_size=64 << 20) as server:
            assert server.command("SET", "a", "new") == "OK"
            server.kill_everything()
            with harness.Kvstash(region_size=64 << 20, saves=True) as other:
                assert other.command("SET", "a", "old") == other.command("SAVE") == "OK"
                shutil.rmtree(server.dir)
                os.mkdir(server.dir)
                if not remove:
                    frozen.copy_files(other.process, other.dir, server.dir, dirs_exist_ok=True)
            with harness.Kvstash(region_size=64 << 20):
                assert "orphaned" not in listed()[os.path.basename(server.region)]
            server.start()
            assert server.command("GET", "a") == (None if remove else b"old")
            goes_back(server, a=b"new")


def moved_directory_with_a_link():
    """It has gone to another disk, and the configuration still has the former path."""
    with tempfile.TemporaryDirectory() as parent:
        old, new = parent + "/old", parent + "/new"
        os.makedirs(old + "/data")
        with Unnamed("--dir", old + "/data", saves=True) as server:
            assert server.command("SET", "a", "old") == server.command("SAVE") == "OK"
            assert server.command("SET", "a", "new") == "OK"
            server.kill_everything()
            shutil.copytree(old, new)
            shutil.rmtree(old)
            os.symlink(new, old)
            server.start()
            assert server.command("GET", "a") == b"new"


def copied_directory():
    """A copy of a killed server's directory does not begin with old files without a word, and
    takes the region only if somebody says so."""
    with harness.Kvstash(region_size=64 << 20, saves=True) as server:
        assert server.command("SET", "a", "old") == server.command("SAVE") == "OK"
        assert server.command("SET", "a", "new") == "OK"
        server.kill_everything()
        with tempfile.TemporaryDirectory() as parent:
            data = os.path.join(parent, "data")
            shutil.copytree(server.dir, data)
            copy = harness.Kvstash("--dir", data, region_size=64 << 20, saves=True)
            copy.port = harness.free_port()
            told = refused(copy)
            assert "copy of " + server.dir in told and "--region " + server.region in told, told
            copy.options += ["--restore-from", data + "/dump.rdb"]
            with copy:
                assert copy.command("GET", "a") == b"old"
            server.start()
            assert server.command("GET", "a") == b"new"
            server.kill_everything()
            shutil.rmtree(data)
            shutil.copytree(server.dir, data)
            copy = harness.Kvstash("--dir", data, region_size=64 << 20, saves=True)
            copy.region = server.region
            with copy:
                assert copy.command("GET", "a") == b"new"
            server.start()


def listed():
    """What the command shows, by the names of the regions in /dev/shm."""
    done = subprocess.run([harness.KVSTASH, "--regions"], stdout=subprocess.PIPE, check=True)
    lines = done.stdout.decode("utf-8", "backslashreplace").splitlines()
    return {line.split("/dev/shm/")[1].split()[0]: line for line in lines if "/dev/shm/" in line}


def regions_of_others():
    """The next start removes those whose directory is gone, and no other: not one in use, nor one
    whose directory was renamed, or replaced by a copy of itself."""
    small = {"region_size": 64 << 20}
    killed = {name: harness.Kvstash(**small) for name in ("there", "renamed", "copied", "gone")}
    names = {name: os.path.basename(s.region) for name, s in killed.items()}
    for s in killed.values():
        s.start()
        assert s.command("SET", "a", "1") == "OK"
        s.kill_everything()
    with harness.Kvstash(**small) as running:
        own = os.path.basename(running.region)
        os.rename(killed["renamed"].dir, killed["renamed"].dir + "-away")
        shutil.rmtree(killed["gone"].dir)
        copied = killed["copied"].dir
        subprocess.run(["cp", "-a", copied, copied + "-copy"], check=True)
        shutil.rmtree(copied)
        os.rename(copied + "-copy", copied)
        lines = listed()
        assert "runs, process %d" % running.process.pid in lines[own]
        assert killed["there"].dir in lines[names["there"]]
        assert "was killed" in lines[names["there"]] and "was killed" in lines[names["renamed"]]
        assert "orphaned" in lines[names["gone"]]
        with harness.Kvstash(**small) as server:
            logged(server, "%s was removed" % killed["gone"].dir)
            assert names["gone"] not in listed()
            assert {names["there"], names["renamed"], names["copied"], own} <= set(listed())
    os.rename(killed["renamed"].dir + "-away", killed["renamed"].dir)
    for name in "there", "renamed", "copied":
        with killed[name] as s:
            assert s.command("GET", "a") == b"1"


def note_of_no_use():
    """A file that tells of more directories than a region has room for is no region."""
    with harness.Kvstash(region_size=64 << 20) as server:
        with open(server.region, "rb") as f:
            page = f.read(PAGE)
        for depth, shown in (30, True), (33, False):
            path = b"/a" * depth
            with open(server.region + "-note", "wb") as f:
                f.write(page[:HOME_AT] + path + bytes(PAGE - HOME_AT - len(path)))
            assert (os.path.basename(f.name) in listed()) == shown, depth
        os.unlink(f.name)


def disk_that_is_not_mounted():
    """A server that begins on the empty mount point leaves the region alone whose disk is away."""
    with tempfile.TemporaryDirectory() as parent:
        data = os.path.join(parent, "data")
        server = Container(data)
        with server:
            assert server.command("SET", "a", "1") == "OK"
            server.kill_everything()
            with harness.Kvstash("--dir", data + "/redis", region_size=64 << 20) as other:
                logged(other, "the data directory %s/redis was missing and has been" % data)
                assert other.command("DBSIZE") == 0
            server.start()
            assert server.command("GET", "a") == b"1"


# ---- which data are the newest ---------------------------------------------------------------


def goes_back(server, **wanted):
    """To what the region had, by the file that the log names."""
    (file,) = kept(server)
    logged(server, "are kept as " + file)
    server.stop()
    before = server.options
    server.options = [*before, "--restore-from", file]
    server.start()
    for key, value in wanted.items():
        assert server.command("GET", key) == value, key
    server.stop()
    server.options = before


def snapshot_put_back():
    """Copied or moved into place; also in the place of a log."""
    for how, more in ("copy", ([], ON)), ("move", ([],)):
        for options in more:
            with harness.Kvstash(*options, saves=True) as server:
                dump, backup = (os.path.join(server.dir, name) for name in ("dump.rdb", "backup"))
                assert server.command("SET", "order", "paid") == server.command("SAVE") == "OK"
                shutil.copy(dump, backup)
                assert server.command("DEL", "order") == 1
                assert server.command("SET", "later", "1") == server.command("SAVE") == "OK"
                server.kill_everything()
                if options:
                    shutil.rmtree(os.path.join(server.dir, "appendonlydir"))
                (shutil.copy if how == "copy" else os.rename)(backup, dump)
                server.start()
                assert server.command("MGET", "order", "later") == [b"paid", None], (how, options)
                server.kill_everything()  # what was loaded is the region's now
                server.start()
                assert server.command("GET", "order") == b"paid"
                server.stop()
                server.start()
                assert server.command("GET", "order") == b"paid"
                assert len(kept(server)) == 1, kept(server)


def own_snapshot_changes():
    """The last snapshot gets a second name after the server's death, or another time: it has
    nothing that the region lacks, and whoever wants it finds it."""
    for options in [], ON:
        with harness.Kvstash(*options, saves=True) as server:
            dump = os.path.join(server.dir, "dump.rdb")
            assert server.command("SET", "a", "old") == server.command("SAVE") == "OK"
            assert server.command("SET", "a", "new") == "OK"
            server.kill_everything()
            time.sleep(1)  # a server that dies may have renamed a file itself
            os.link(dump, dump + "-safe")
            os.chown(dump, os.geteuid(), os.getegid())
            server.start()
            assert server.command("GET", "a") == b"new", this_start(server)
            if options:
                continue
            (file,) = kept(server)
            logged(server, "%s is not loaded" % dump, "--restore-from " + file)
            assert server.command("SAVE") == "OK"
            server.stop()
            server.options = ["--restore-from", file]
            server.start()
            assert server.command("GET", "a") == b"old"


def start_that_ends_early():
    """It has kept a snapshot that it did not load, which the next start does not load either."""
    with harness.Kvstash(saves=True) as server:
        dump, backup = (os.path.join(server.dir, name) for name in ("dump.rdb", "backup"))
        assert server.command("SET", "order", "old") == server.command("SAVE") == "OK"
        shutil.copy(dump, backup)
        assert server.command("SET", "order", "saved") == server.command("SAVE") == "OK"
        os.rename(backup, dump)
        assert server.command("SET", "order", "new") == "OK"
        server.kill_everything()
        os.rename(server.region, server.region + "-moved")  # so kvstash.id has to change,
        server.region += "-moved"
        os.mkdir(os.path.join(server.dir, "kvstash.id.new"))  # and cannot
        assert "kvstash.id" in refused(server) and len(kept(server)) == 1
        os.rmdir(os.path.join(server.dir, "kvstash.id.new"))
        server.start()
        assert server.command("GET", "order") == b"new"


def killed_while_loading():
    """The next start loads the backup too, though it has no log and appendonly is yes."""
    with harness.Kvstash(*ON, saves=True) as server:
        assert server.command("SET", "order", "paid") == server.command("SAVE") == "OK"
        dump = os.path.join(server.dir, "dump.rdb")
        shutil.copy(dump, dump + "-backup")
        assert server.command("DEL", "order") == 1 and server.command("SAVE") == "OK"
        server.kill_everything()
        shutil.rmtree(os.path.join(server.dir, "appendonlydir"))
        os.rename(dump + "-backup", dump)
        slow = [*server.arguments(), *ON, "--key-load-delay", "100000000"]
        with open(server.log_path, "ab") as log:
            server.process = subprocess.Popen(slow, stdout=log, stderr=subprocess.STDOUT)
        harness.wait_for("a load", lambda: is_loading(server))
        server.kill_everything()
        server.start()
        assert server.command("GET", "order") == b"paid"


def is_loading(server):
    try:
        return server.info("persistence")["loading"] == "1"
    except (OSError, EOFError):
        return False


def region_is_kept():
    with harness.Kvstash(saves=True) as server:
        assert server.command("SET", "a", "old") == server.command("SAVE") == "OK"
        shutil.copy(server.dir + "/dump.rdb", server.dir + "/backup")
        with server.connect() as c:
            c.pipeline([("SET", "a", "new"), ("SET", "large", "x" * 3000000)])
            c.pipeline([("SELECT", 3), ("RPUSH", "l", *range(3000)), ("FUNCTION", "LOAD", LIBRARY)])
            c.command("HSETEX", "h", "EX", 1000, "FIELDS", 1, "f", "v")
        digest = server.command("DEBUG", "DIGEST")
        assert server.command("SAVE") == "OK"
        server.kill_everything()
        os.rename(server.dir + "/backup", server.dir + "/dump.rdb")
        server.start()
        assert server.command("GET", "a") == b"old"
        (file,) = kept(server)
        with open(file, "rb") as f:
            assert f.read(9) == b"REDIS0012", "older versions know no fields that expire"
        with harness.Kvstash("--restore-from", file) as other:
            assert other.command("DEBUG", "DIGEST") == digest
            assert other.command("FCALL", "f", 0) == 7
        goes_back(server, a=b"new")
        server.start()


def log_put_back():
    """A backup of appendonlydir, in place of the server's own."""
    with harness.Kvstash(*ON, "--appendfsync", "always") as server:
        log = os.path.join(server.dir, "appendonlydir")
        assert server.command("SET", "order", "paid") == "OK"
        frozen.copy_files(server.process, log, log + "-backup")
        assert server.command("DEL", "order") == 1 and server.command("SET", "later", "1") == "OK"
        server.kill_everything()
        shutil.rmtree(log)
        os.rename(log + "-backup", log)
        server.start()
        assert server.command("MGET", "order", "later") == [b"paid", None]
        goes_back(server, order=None, later=b"1")
        server.start()


def refused(server):
    """What the start says that must not succeed."""
    command = server.arguments() + server.options
    done = subprocess.run(command, capture_output=True, timeout=harness.START_S, check=False)
    assert done.returncode == 1, done
    return done.stderr.decode()


def damaged_backup():
    """It is not passed over, and nothing is lost."""
    with harness.Kvstash() as server:
        assert server.command("SET", "a", "1") == "OK"
        server.kill_everything()
        time.sleep(0.05)  # the times of files are coarse
        dump = os.path.join(server.dir, "dump.rdb")
        with open(dump, "wb") as f:
            f.write(b"REDIS0010\xfe\x00\x00\x01a")
        told = refused(server)
        assert dump in told and server.region in told, told
        os.unlink(dump)
        server.start()
        assert server.command("GET", "a") == b"1"


def damaged_backup_alone():
    """The directory was emptied for it. Whoever does what the refusal says has the data."""
    for size in 13, 5000:
        with harness.Kvstash(saves=True) as server:
            with server.connect() as c:
                c.pipeline([("SET", "k%d" % i, i) for i in range(1000)])
            assert server.command("SAVE") == "OK"
            with open(os.path.join(server.dir, "dump.rdb"), "rb") as f:
                damaged = f.read()[:size]
            server.kill_everything()
            shutil.rmtree(server.dir)
            os.mkdir(server.dir)
            dump = os.path.join(server.dir, "dump.rdb")
            with open(dump, "wb") as f:
                f.write(damaged)
            told = refused(server)
            assert dump in told and server.region in told and "move the file away" in told, told
            os.unlink(dump)
            server.start()
            goes_back(server, k999=b"999")


def damaged_in_the_middle():
    """No region is given up for such a file, not even one that this start cannot serve."""
    with harness.Kvstash(saves=True) as server:
        with server.connect() as c:
            c.pipeline([("SET", "k%d" % i, i) for i in range(1000)])
        assert server.command("SAVE") == "OK" and server.command("SET", "later", "1") == "OK"
        backup = os.path.join(server.dir, "backup")
        shutil.copy(os.path.join(server.dir, "dump.rdb"), backup)
        with open(backup, "r+b") as f:
            f.seek(os.path.getsize(backup) // 2)
            f.write(b"\xff" * 16)
        server.kill_everything()
        for more in [], ["--cluster-enabled", "yes"]:
            server.options = ["--restore-from", backup, *more]
            told = refused(server)
            assert backup in told and server.region in told, told
        server.options = []
        server.start()
        assert server.command("GET", "later") == b"1"


def region_of_the_other_kind():
    """It is kept as well when a start with the other cluster-enabled gives it up."""
    with harness.Kvstash(saves=True) as server:
        assert server.command("SET", "a", "old") == server.command("SAVE") == "OK"
        backup = os.path.join(server.dir, "backup")
        os.rename(os.path.join(server.dir, "dump.rdb"), backup)  # or the start keeps that too
        assert server.command("SET", "a", "new") == "OK"
        server.kill_everything()
        server.options = ["--restore-from", backup, "--cluster-enabled", "yes"]
        server.start()
        server.options = []
        goes_back(server, a=b"new")
        server.start()


class Machine(harness.Kvstash):
    """One of two machines that share a disk: it has a /dev/shm of its own."""

    def __init__(self, memory, data, *options):
        super().__init__("--dir", data, *options, region_size=64 << 20, saves=True)
        self.memory, self.region = memory, ""

    def arguments(self):
        arguments = super().arguments()
        at = arguments.index("--region")
        mounted = 'mount --bind "$1" /dev/shm && shift && exec "$@"'
        del arguments[at:at + 2]
        return [*in_namespace(), "sh", "-c", mounted, "sh", self.memory, *arguments]


def shared_disk():
    """Killed on one machine; the other takes over, and ends in order or is killed too; back to the
    first. The newest data count that can be had there."""
    for options in [], [*ON, "--appendfsync", "always"]:
        with contextlib.ExitStack() as places:
            data = places.enter_context(tempfile.TemporaryDirectory())
            memory = places.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm"))
            for name in "12":
                os.mkdir(os.path.join(memory, name))
            first, second = (Machine(os.path.join(memory, m), data, *options) for m in "12")
            with first:
                assert first.command("SET", "a", "1") == first.command("SAVE") == "OK"
                assert first.command("SET", "first", "1") == "OK"
                first.kill_everything()
                second.start()
                assert second.command("GET", "a") == b"1"
                assert second.command("SET", "a", "2") == "OK"
                second.stop()
                first.start()
                assert first.command("GET", "a") == b"2", this_start(first)
                first.kill_everything()
                second.start()
                second.kill_everything()  # with nothing that the first one lacks
                first.start()
                assert first.command("GET", "a") == b"2"
                second.discard()


def one_directory_for_two():
    """As redis-server allows with different dbfilenames: the refusal says what to write."""
    with harness.Kvstash() as first:
        assert first.command("SET", "a", "1") == "OK"
        second = harness.Kvstash("--dir", first.dir, "--dbfilename", "second.rdb")
        second.port = harness.free_port()
        with open(os.path.join(first.dir, "second.rdb"), "wb") as f:
            f.write(b"REDIS0010\xfe\x00\x00\x01a\x01b\xff" + bytes(8))
        own = os.path.join(first.dir, str(second.port))
        told = refused(second)
        assert "set 'dir %s'" % own in told and "move second.rdb there" in told, told
        os.mkdir(own)
        os.rename(os.path.join(first.dir, "second.rdb"), os.path.join(own, "second.rdb"))
        second.options[1] = own
        with second:
            assert second.command("GET", "a") == b"b" and first.command("GET", "a") == b"1"


def have_own_memory():
    """Any server's start removes regions whose directory is gone, those of other tests too: so this
    test runs with a /dev/shm of its own."""
    if os.environ.pop("OWN_SHM", None) or not may_mount():
        return
    os.environ["OWN_SHM"] = "yes"
    mounted = ["sh", "-ec", 'mount -t tmpfs none /dev/shm; exec "$@"', "sh", sys.executable]
    os.execvp("unshare", [*in_namespace(), *mounted, *sys.argv])


def main():
    have_own_memory()
    parts = [emptied_directory, emptied_by_others, regions_of_others, copied_directory]
    parts += [snapshot_put_back, own_snapshot_changes, region_is_kept, damaged_backup_alone]
    parts += [killed_while_loading, log_put_back, damaged_backup, damaged_in_the_middle]
    parts += [region_of_the_other_kind]
    parts += [note_of_no_use, one_directory_for_two, start_that_ends_early]
    if may_mount():
        parts += [containers_of_a_pod, container_without_a_volume, another_disk]
        parts += [containers_at_once, copy_of_a_volume, region_of_no_use]
        parts += [disk_that_is_not_mounted, shared_disk, moved_directory_with_a_link]
    else:
        print("skipped: no mounts here: containers and shared disks are not tested")
    only = sys.argv[1:]
    if only == [pod_without_a_volume.__name__]:
        parts = [pod_without_a_volume]
    for part in parts:
        if not only or part.__name__ in only:
            begun = time.monotonic()
            part()
            print("%s: %.1f s" % (part.__name__, time.monotonic() - begun))


harness.run(main)
