#!/usr/bin/python3
"""filters.py - filters of system calls, as supervisors and containers set them: some calls are
refused, or answered with death.

    filters.py CALL ... -- COMMAND ...     runs the command, to which these calls say EPERM
"""
import contextlib
import ctypes
import os
import struct
import subprocess
import sys
from typing import Iterable, Iterator, List, Union

KILL, REFUSE, ALLOW = 0x80000000, 0x00050001, 0x7FFF0000  # of the process; with EPERM
ARM64 = os.uname().machine == "aarch64"
NUMBERS = {  # otherwise of x86-64
    "sched_setattr": 274 if ARM64 else 314,
    "setrlimit": 164 if ARM64 else 160,
    "sched_yield": 124 if ARM64 else 24,
    "io_uring_setup": 425,
    "futex_waitv": 449,
    "unshare": 97 if ARM64 else 272,
    "close_range": 436,
    "faccessat2": 439,
    "epoll_pwait2": 441,
    "seccomp": 277 if ARM64 else 317,
}
PR_SET_NO_NEW_PRIVS, PR_SET_SECCOMP, SECCOMP_MODE_FILTER = 38, 22, 2
LOAD_NUMBER, JUMP_EQUAL, RETURN = 0x20, 0x15, 0x06  # of the classic BPF, with a constant


def numbers_of(names: Iterable[str]) -> List[int]:
    """As libseccomp knows them; names of other machines or kernels are left out."""
    resolve = ctypes.CDLL("libseccomp.so.2").seccomp_syscall_resolve_name
    return [n for n in (resolve(name.encode()) for name in names) if n >= 0]


def install(action: int, *calls: Union[str, int], otherwise: int = ALLOW) -> None:
    """For this process and all that it starts."""
    code = struct.pack("HBBI", LOAD_NUMBER, 0, 0, 0)
    for call in calls:
        number = call if isinstance(call, int) else NUMBERS[call]
        code += struct.pack("HBBI", JUMP_EQUAL, 0, 1, number) + struct.pack(
            "HBBI", RETURN, 0, 0, action
        )
    code += struct.pack("HBBI", RETURN, 0, 0, otherwise)
    text = ctypes.create_string_buffer(code)
    program = ctypes.create_string_buffer(
        struct.pack("H6xP", len(code) // 8, ctypes.addressof(text))
    )
    libc = ctypes.CDLL(None, use_errno=True)
    if (
        libc.prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0
        or libc.prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, program, 0, 0) != 0
    ):
        raise OSError(ctypes.get_errno(), "no filter of system calls")


@contextlib.contextmanager
def filtered(action: int, *calls: Union[str, int], otherwise: int = ALLOW) -> Iterator[None]:
    """Every process that is started meanwhile gets this answer to these system calls."""
    popen = subprocess.Popen
    subprocess.Popen = lambda *a, **k: popen(  # type: ignore[misc,assignment]
        *a, preexec_fn=lambda: install(action, *calls, otherwise=otherwise), **k
    )
    try:
        yield
    finally:
        subprocess.Popen = popen  # type: ignore[misc]


if __name__ == "__main__":
    rest = sys.argv.index("--")
    install(REFUSE, *sys.argv[1:rest])
    os.execvp(sys.argv[rest + 1], sys.argv[rest + 1:])
