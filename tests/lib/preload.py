"""preload.py - compiles a library for LD_PRELOAD, and gives the variables that load it."""
import os
import shlex
import subprocess


def build(path, *arguments, text=None):
    """Writes the library, and returns its path. The arguments are source files and flags; `text`
    is source code."""
    compiler = shlex.split(os.environ.get("CC", "cc"))
    subprocess.run([*compiler, "-O1", "-shared", "-fPIC", "-o", path, *arguments,
                    *(["-xc", "-"] if text else [])], input=text, text=True, check=True)
    return path


def variables(library):
    """Without that option, AddressSanitizer insists on being the first library."""
    sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    return {"LD_PRELOAD": library, "ASAN_OPTIONS": sanitizer}


def words(library):
    """The same as words in front of a program. Further NAME=VALUE may follow them."""
    return ["env", *map("=".join, variables(library).items())]
