#!/usr/bin/python3
"""scripts/release makes files and a tag only for a commit that has passed every step unchanged.

It runs in a small repository of its own. There each step is a stand-in, which notes that it ran,
and then does what the test has put into the file of its name.
"""
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

STAND_IN = """#!/bin/sh -e
echo "${0##*/}" >>../ran
[ -z "$KVSTASH$SOURCE_COMMIT$IMAGE$DEB_BUILD_OPTIONS" ]
[ ! -e "../${0##*/}.sh" ] || . "../${0##*/}.sh"
"""
PACKAGE = """
mkdir -p "$1/tree/DEBIAN" "$1/tree/usr/bin"
chmod 755 "$1/tree/DEBIAN"
chmod g-s "$1/tree/DEBIAN"
printf 'Package: kvstash\\nVersion: 1\\nArchitecture: all\\n' >"$1/tree/DEBIAN/control"
echo "${named:-$(git rev-parse HEAD)}" >"$1/tree/usr/bin/kvstash"
dpkg-deb -Znone -b "$1/tree" "$1/kvstash_1_all.deb"
echo symbols >"$1/kvstash-dbgsym_1_all.deb"
"""
STEPS = {
    "tests/package/distcheck": 'mkdir -p "$1"; git rev-parse HEAD >"$1/kvstash-1.2.3.tar.xz"\n',
    "scripts/package": PACKAGE,
    "tests/package/systemd": 'ls "$PACKAGES"/kvstash_*.deb\n',
    "scripts/setup": "",
    "tests/package/root": "",
    "tests/package/life": 'ls "$2"\n',
    "scripts/archive": 'for end in .tar.gz -sources.tar; do\n'
                       'echo programs >"$1/kvstash-1.2.3-linux-amd64$end"; done\n',
    "tests/package/archive": 'ls "$1"; [ $# = 1 ]\n',
    **{"tests/package/" + name: ""
       for name in ("container", "group", "compose", "other-images", "image-upgrade")},
    ".ci/run": '[ "$*" = all ]\n',
    **{path: "" for path in ("scripts/soak", "scripts/torture", "scripts/peers")},
    "scripts/storm": "",
    "scripts/compare": "",
}
ALL = [os.path.basename(path) for path in STEPS]
ALL.insert(ALL.index("soak"), "peers")
ALL.insert(ALL.index("torture"), "peers")
ALL[-1:-1] = "storm", "peers"


class Repository:
    def __init__(self, folder):
        self.folder, self.top = pathlib.Path(folder), pathlib.Path(folder, "clone")
        self.env = {
            "PATH": "%s/bin:%s" % (folder, os.environ["PATH"]), "GIT_CONFIG_NOSYSTEM": "1",
            "HOME": folder, "KVTEST_PROGRESS_S": "0.05",
            **dict.fromkeys(("KVSTASH", "SOURCE_COMMIT", "IMAGE", "DEB_BUILD_OPTIONS"), "other")}
        self.write("../bin/id", "#!/bin/sh\necho 0\n")
        self.write("../.gitconfig", "[user]\nname = test\nemail = test@example.invalid\n"
                   "[maintenance]\nauto = false\n")
        for path, text in STEPS.items():
            self.write(path, STAND_IN + text)
        for path in "scripts/release", "scripts/excerpt":
            shutil.copy(os.path.join(harness.TOP, path), self.top / path)
        self.write(".gitignore", "build-*/\n")
        self.write("lib/base/version.h", '#define KVSTASH_VERSION "1.2.3"\n')
        self.write("CHANGELOG.md", "# Changelog\n\n## 1.2.3\n\n## 1.2.2\n")
        self.git("init", "-q")
        self.commit()

    def write(self, path, text):
        file = pathlib.Path(os.path.normpath(self.top / path))
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(0o755)

    def git(self, *words):
        return subprocess.check_output(["git", *words], cwd=self.top, env=self.env, text=True)

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "-q", "--allow-empty", "-m", "a commit")

    def ran(self):
        """The stand-ins that have run since the last call."""
        file = self.folder / "ran"
        names = file.read_text().split() if file.exists() else []
        file.unlink(missing_ok=True)
        return names

    def release(self, *words, status=0, says=""):
        done = subprocess.run(["scripts/release", *words], cwd=self.top, env=self.env, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                              timeout=harness.START_S)
        assert done.returncode == status and says in done.stdout, done

    def refuses(self, says):
        self.release(status=1, says=says)
        assert not self.git("tag") and not list(self.top.glob("build-release/*/files"))


def makes_files_and_a_tag(r):
    r.git("init", "-q", "--bare", "../origin")
    r.git("remote", "add", "origin", "../origin")
    r.release()
    assert r.ran() == ALL
    commit = r.git("rev-parse", "HEAD")
    assert r.git("rev-parse", "v1.2.3^{commit}") == commit and not r.git("ls-remote", "origin")
    files = r.top / "build-release" / commit.strip() / "files"
    sums = (files / "SHA256SUMS").read_text()
    assert set(sums.split()[1::2]) == {
        "kvstash-1.2.3.tar.xz", "kvstash-1.2.3-linux-amd64.tar.gz", "kvstash_1_all.deb",
        "kvstash-1.2.3-linux-amd64-sources.tar", "kvstash-dbgsym_1_all.deb"}, sums
    subprocess.run(["sha256sum", "--quiet", "-c", "SHA256SUMS"], cwd=files, check=True)
    assert sums in r.git("cat-file", "tag", "v1.2.3")
    r.commit()
    r.release(status=1, says="the tag v1.2.3 exists")
    assert not r.ran() and r.git("rev-parse", "v1.2.3^{commit}") == commit


def refuses_before_any_step(r):
    r.write("new.c", "")
    r.refuses("new.c")
    r.commit()
    r.write("new.c", "changed")
    r.refuses("new.c")
    for text in "## 1.2.3\n\nNot released yet.\n", "## 1.2.2\n":
        r.write("CHANGELOG.md", text)
        r.commit()
        r.refuses("CHANGELOG.md")
    for words in ["ci"], ["--try", "ci soak"], ["--try", "c"]:
        r.release(*words, status=2, says="usage")
    r.write("../bin/id", "#!/bin/sh\necho 1000\n")
    r.release("--try", status=1, says="need root")
    assert not r.ran()


def stops_at_each_failure_and_goes_on(r):
    for name in ALL:
        if name != "peers":  # without its programs, compare takes Debian's redis-server
            r.write("../%s.sh" % name, "echo the reason; exit 1")
            r.refuses("the reason")
            assert r.ran()[-1] == name
            r.write("../%s.sh" % name, "")
    r.release(says="soak.failed")
    assert r.ran() == ["peers", "compare"]


def counts_no_step_of_another_commit(r):
    r.release("--try", "soak")
    assert r.ran() == ["peers", "soak"]
    r.release("--try")
    soak = ALL.index("soak")
    assert r.ran() == ALL[:soak - 1] + ALL[soak + 1:] and not r.git("tag")
    r.commit()
    r.release()
    assert r.ran() == ALL


def counts_no_step_that_saw_a_change(r):
    for change in ("echo >>CHANGELOG.md", "git commit -q --allow-empty -m other",
                   "touch -d 2001-01-01 CHANGELOG.md"):  # an edit that was taken back
        commit = r.git("rev-parse", "HEAD").strip()
        r.write("../distcheck.sh", change)
        r.refuses("the tree changed")
        assert r.ran() == ["distcheck"]
        r.git("reset", "-q", "--hard", commit)
    r.write("../distcheck.sh", "touch left.c")
    r.refuses("left.c")
    assert r.ran() == ["distcheck"]


def refuses_a_package_of_another_commit(r):
    r.write("../package.sh", "named=unknown")
    r.refuses("does not name this commit")


def shows_progress_and_goes_on_after_an_interruption(r):
    output = r.folder / "output"
    for number in signal.SIGINT, signal.SIGKILL:
        r.write("../soak.sh", "echo half done; exec sleep 600")
        # A shell starts its background jobs with SIGINT ignored.
        command = "env", "--default-signal=INT", "scripts/release"
        with output.open("w") as f, subprocess.Popen(command, cwd=r.top, env=r.env, stdout=f,
                                                     stderr=f, start_new_session=True) as release:
            try:
                harness.wait_for("the progress", lambda: "min: half done" in output.read_text())
                r.refuses("already runs")
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(release.pid, number)
        assert release.returncode != 0 and r.ran()[-1] == "soak"
    assert not list(r.top.glob("build-release/*/*.failed"))
    r.write("../soak.sh", "")
    r.release()
    assert r.ran() == ALL[ALL.index("soak") - 1:]


def main():
    if not shutil.which("git") or not shutil.which("dpkg-deb"):
        raise harness.Skip("scripts/release needs git and dpkg-deb")
    for case in (makes_files_and_a_tag, refuses_before_any_step, stops_at_each_failure_and_goes_on,
                 counts_no_step_of_another_commit, counts_no_step_that_saw_a_change,
                 refuses_a_package_of_another_commit,
                 shows_progress_and_goes_on_after_an_interruption):
        with tempfile.TemporaryDirectory() as folder:
            harness.case(case, Repository(folder))


harness.run(main)
