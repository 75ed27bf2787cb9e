"""Libraries that tests load into programs with LD_PRELOAD."""

import glob
import os
import subprocess
import time

from harness import programs

DEADLINE_SOURCE = "deadline_shim.c"
SYSROOT = os.environ.get("CARILLON_SYSROOT", "")  # set if the programs run under qemu
COMPILER = "aarch64-linux-gnu-gcc" if SYSROOT else "gcc"
LIBRARY_DIRECTORIES = (programs.PREFIX + "/lib", SYSROOT + "/usr/lib/*", SYSROOT + "/usr/lib64")


def build(folder, *sources):
    """Returns the path of a library in `folder`, compiled once from C files of this package."""
    library = os.path.join(folder, sources[0].replace(".c", ".so"))
    if not os.path.exists(library):
        subprocess.run(
            [COMPILER, "-O1", "-Wall", "-shared", "-fPIC", "-o", library, *sources, "-ldl"],
            cwd=os.path.dirname(os.path.realpath(__file__)), check=True, timeout=60)
    return library


def moved_clock(folder, moment):
    """The variables with which a program takes `moment` for now. `folder` gets a library."""
    found = [path for directory in LIBRARY_DIRECTORIES
             for path in glob.glob(directory + "/faketime/libfaketimeMT.so.1")]
    if not found:
        raise AssertionError("faketime is missing: run tools/setup test")
    return {"LD_PRELOAD": f"{found[0]}:{build(folder, DEADLINE_SOURCE)}",
            "FAKETIME": f"{moment - int(time.time()):+d}s", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
