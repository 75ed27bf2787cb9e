#!/usr/bin/env python3
"""Runs a link command with the static archives of gRPC, Protobuf, Abseil, RE2, and RocksDB.

    cmake/link_archives.py COMMAND...

As shared libraries, these are 60 files, and the loader looks up 25,000 symbols in them at each
start. A system that lacks one of the archives, such as conda-forge, links all as shared libraries:
a shared gRPC beside a static Abseil would give the program two copies of Abseil's state.
"""

import os
import re
import sys

SHARED = re.compile(r"/lib[^/]+\.so[.\d]*$")
REPLACED = re.compile(r"(.*/lib(?:absl_\w+|address_sorting|gpr|grpc|grpc\+\+|protobuf"
                      r"|protobuf-lite|re2|rocksdb|upb))\.so[.\d]*")


def with_archives(command: list[str]) -> list[str]:
    """`command` with the shared libraries last, so that they can serve the archives."""
    archives = {word: f"{found[1]}.a" for word in command if (found := REPLACED.fullmatch(word))}
    if not all(map(os.path.exists, archives.values())):
        archives = {}
    shared = [word for word in command if SHARED.search(word) and word not in archives]
    others = [word for word in command if word not in shared and word not in archives]
    return [*others, "-Wl,--start-group", *archives.values(), "-Wl,--end-group",
            "-Wl,--as-needed", *shared]


if __name__ == "__main__":
    os.execvp(sys.argv[1], with_archives(sys.argv[1:]))
