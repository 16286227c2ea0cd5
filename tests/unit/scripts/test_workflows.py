#!/usr/bin/python3
"""The workflows pass actionlint, and the chart that `publish` packs names the published image."""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

WORKFLOWS = pathlib.Path(harness.TOP, ".github", "workflows")


def step(name):
    """The commands of the step whose name begins so."""
    text = (WORKFLOWS / "publish.yml").read_text()
    return re.search(r"- name: %s.*\n +run: \|\n((?: {10}.*\n)+)" % name, text)[1]


def main():
    if not shutil.which("actionlint"):
        raise harness.Skip("actionlint is not installed")
    subprocess.run(["actionlint", *WORKFLOWS.iterdir()], cwd=harness.TOP, check=True)
    if not shutil.which("helm"):
        raise harness.Skip("helm is not installed, and Debian has no package of it")
    header = pathlib.Path(harness.TOP, "lib/base/version.h").read_text()
    version = re.search(r'KVSTASH_VERSION "(.*)"', header)[1]
    with tempfile.TemporaryDirectory() as folder:
        os.symlink(harness.TOP + "/packaging", folder + "/packaging")
        script = step("Name the image") + ". ./variables\n" + step("Pack the chart")
        env = {**os.environ, "GITHUB_ENV": "variables", "GITHUB_REPOSITORY": "OWNER/Name",
               "GITHUB_REF_NAME": "v" + version, "KUBECONFIG": os.devnull}
        said = subprocess.check_output(["bash", "-eo", "pipefail", "-c", script], cwd=folder,
                                       env=env, text=True)
    assert "ghcr.io/owner/name:" + version in said, said


harness.run(main)
