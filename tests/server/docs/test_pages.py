#!/usr/bin/python3
"""test_pages.py - README, CHANGELOG and the pages of docs/ keep their form.

Links, anchors and pictures resolve, also in an installed copy. Every page can be reached from
docs/README.md, and none sends its reader to a folder's README. README keeps its size. Sources name
only pages that exist. All files name the same version.
"""
import glob
import os
import re
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

MAX_README_WORDS, MAX_COLUMNS = 750, 120
INDEX = "docs/README.md"
IMAGE_ROOT = "packaging/container/root.sh"


def read(path):
    with open(os.path.join(harness.TOP, path), encoding="utf-8", errors="replace") as f:
        return f.read()


def links(page):
    """(file, anchor) of each link or picture of the page that stays in the project."""
    prose = re.sub(r"`[^`]*`", "", re.sub(r"^    .*", "", read(page), flags=re.M))
    for target in re.findall(r"\]\(([^)]+)\)", prose):
        if "://" not in target:
            path, _, anchor = target.partition("#")
            file = os.path.normpath(os.path.join(os.path.dirname(page), path)) if path else page
            yield file, anchor


def anchors(page):
    """The anchors that GitHub gives to the page's headings."""
    headings = re.findall(r"^#+ (.+)$", read(page), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def installed_files():
    """The files that `make install` puts into the directory of the documentation."""
    text = read("Makefile.am").replace("\\\n", "")
    lists = re.findall(r"^\w*dist_doc\w*_DATA \+?=(.*)", text, re.M)
    return set(" ".join(lists).split())


def misplaced_pages():
    """A page that `make install` puts into another folder breaks the links to it and from it."""
    text = read("Makefile.am").replace("\\\n", "")
    for name, files in re.findall(r"^dist_doc(pages|details)_DATA =(.*)", text, re.M):
        folder = "docs" if name == "pages" else "docs/details"
        for file in files.split():
            if os.path.dirname(file) != folder:
                yield "Makefile.am installs %s in %s" % (file, folder)


def broken_links(pages):
    installed = installed_files()
    for page in pages:
        for file, anchor in links(page):
            if not os.path.isfile(os.path.join(harness.TOP, file)):
                yield "%s: %s does not exist" % (page, file)
            elif file not in installed:
                yield "%s: %s is not installed; name it without a link" % (page, file)
            elif anchor and anchor not in anchors(file):
                yield "%s: %s has no heading #%s" % (page, file, anchor)


def ways_into_readmes(pages):
    """A folder's README is for those who change that folder. No link or name leads there."""
    for page in pages:
        named = re.findall(r"`([\w/]+/README\.md)`", read(page))
        for file in [file for file, _ in links(page)] + named:
            if file.endswith("/README.md") and file != INDEX:
                yield "%s: leads to %s; move what users need into docs/" % (page, file)


def oversized_readme():
    """Words are counted as by `wc -w`, so the bars of tables count too."""
    words = len(read("README.md").split())
    if words > MAX_README_WORDS:
        yield "%d words in README.md, more than %d" % (words, MAX_README_WORDS)


def long_lines(pages):
    for page in pages:
        for number, line in enumerate(read(page).splitlines(), 1):
            if len(line) > MAX_COLUMNS:
                yield "%s:%d: %d columns, more than %d" % (page, number, len(line), MAX_COLUMNS)


def unlisted(manual):
    listed = {INDEX, *(file for file, _ in links(INDEX))}
    for page in sorted(set(manual) - listed):
        yield "%s has no link to %s" % (INDEX, page)


def stale_references():
    """Comments, messages and alerts name pages too."""
    command = ["git", "grep", "-I", "-o", "-E", r"docs/[a-z/-]+\.md"]
    if not os.path.exists(os.path.join(harness.TOP, ".git")):
        print("skipped: this tree has no git, so references in the sources were not checked")
        return
    for line in subprocess.check_output(command, cwd=harness.TOP, text=True).splitlines():
        source, page = line.rsplit(":", 1)
        if not os.path.isfile(os.path.join(harness.TOP, page)):
            yield "%s: %s does not exist" % (source, page)


def other_versions():
    said = subprocess.check_output([harness.KVSTASH, "--version"], text=True).split()[-1]
    for file, pattern in (
        ("lib/base/version.h", r'define KVSTASH_VERSION "(.*)"'),
        ("configure.ac", r"AC_INIT\(\[kv-stash\],\[(.*?)\]"),
        ("debian/changelog", r"kvstash \((.*?)\)"),
        ("packaging/helm/Chart.yaml", r"\nversion: (\S+)"),
        ("packaging/helm/Chart.yaml", r"appVersion: (\S+)"),
        ("CHANGELOG.md", r"\n## (\S+)"),
        ("README.md", r"Version (\d+\.\d+\.\d+)"),
    ):
        version = re.search(pattern, read(file))[1]
        if version != said:
            yield "%s: version %s, but kvstash --version shows %s" % (file, version, said)


def libraries_without_notice():
    """The image installs every library that the programs load."""
    lists = re.findall(r'^(?:apt-get install|12\..*libraries=")(.*)', read(IMAGE_ROOT), re.M)
    installed = [word for word in re.split('[ "]', " ".join(lists)) if word.startswith("lib")]
    assert len(lists) == 2 and installed, IMAGE_ROOT
    for package in installed:
        if "| %s |" % package not in read("NOTICE.md"):
            yield "NOTICE.md lacks %s" % package


def main():
    manual = sorted(glob.glob("docs/*.md", root_dir=harness.TOP) +
                    glob.glob("docs/details/*.md", root_dir=harness.TOP))
    assert manual, "docs/ has no pages"
    pages = ["README.md", "CHANGELOG.md", "SECURITY.md", "NOTICE.md", *manual]
    generated = glob.glob("docs/reference/*.md", root_dir=harness.TOP)
    faults = [*broken_links(pages + generated), *oversized_readme(), *long_lines(pages)]
    faults += ways_into_readmes(manual + generated)
    faults += [*unlisted(manual + generated), *stale_references(), *other_versions()]
    faults += [*libraries_without_notice(), *misplaced_pages()]
    assert not faults, "\n" + "\n".join(faults)


harness.run(main)
