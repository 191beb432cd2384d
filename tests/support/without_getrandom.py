#!/usr/bin/python3
"""Runs a command under a seccomp filter in which the system call getrandom fails with EPERM.

    subprocess.run([*without_getrandom.PREFIX, program, argument])

The command replaces this script, so it keeps the pid. Its children inherit the filter.
"""

import ctypes
import errno
import os
import platform
import struct
import sys

PREFIX = (sys.executable, os.path.abspath(__file__))

GETRANDOM_NUMBERS = {"x86_64": 318, "aarch64": 278}

# From linux/prctl.h, linux/seccomp.h and linux/bpf_common.h.
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS = 22, 38
SECCOMP_MODE_FILTER = 2
SECCOMP_RET_ERRNO, SECCOMP_RET_ALLOW = 0x00050000, 0x7FFF0000
LOAD_WORD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06


def prctl(option: int, value: int, address: int = 0) -> None:
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.prctl(option, *(ctypes.c_ulong(word) for word in (value, address, 0, 0))) != 0:
        raise OSError(ctypes.get_errno(), f"prctl({option}) has failed")


def deny_getrandom() -> None:
    # Each instruction has its code, how far it jumps if true and if false, and its operand.
    instructions = [
        (LOAD_WORD, 0, 0, 0),  # the number of the system call
        (JUMP_IF_EQUAL, 0, 1, GETRANDOM_NUMBERS[platform.machine()]),
        (RETURN, 0, 0, SECCOMP_RET_ERRNO | errno.EPERM),
        (RETURN, 0, 0, SECCOMP_RET_ALLOW),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *each) for each in instructions))
    sock_fprog = ctypes.create_string_buffer(struct.pack("HP", len(instructions), ctypes.addressof(code)))

    prctl(PR_SET_NO_NEW_PRIVS, 1)
    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, ctypes.addressof(sock_fprog))


if __name__ == "__main__":
    deny_getrandom()
    os.execvp(sys.argv[1], sys.argv[1:])
