#!/usr/bin/env python3
"""Copies the headers that users of the C++ client need, as <carillon/...>.

    public_headers.py OUT SOURCE_ROOT

Writes OUT/carillon/client.h and its like: those of client/ that are named below, and all they
include, of other folders as carillon/FOLDER/. They name each other by these paths, so that no
header of the user's is taken for one of ours.
"""

import re
import sys
from pathlib import Path

PUBLIC = [
    "client/client.h",
    "client/second_writer.h",
    "client/chunk_decoder.h",
    "client/group_member.h",
    "client/range_removal.h",
    "base/chunk/chunk_codec.h",
]
OURS = re.compile(r'^#include "([^"]+)"', re.MULTILINE)


def public_name(header: str) -> str:
    """Released paths do not follow a move in the source tree."""
    header = re.sub(r"^base/(model|process|text|time)/", "base/", header)
    return "carillon/" + header.removeprefix("client/").replace("base/chunk/", "crunch/")


def main() -> None:
    out, root = Path(sys.argv[1]), Path(sys.argv[2])
    waiting, seen = list(PUBLIC), set(PUBLIC)
    while waiting:
        header = waiting.pop()
        text = (root / header).read_text()
        included = OURS.findall(text)
        waiting += [one for one in included if one not in seen]
        seen |= set(included)
        text = OURS.sub(lambda match: f"#include <{public_name(match[1])}>", text)
        path = out / public_name(header)
        path.parent.mkdir(parents=True, exist_ok=True)
        if not path.exists() or path.read_text() != text:  # else users compile again
            path.write_text(text)
    print(";".join(sorted(seen)))


if __name__ == "__main__":
    main()
