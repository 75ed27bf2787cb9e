#!/usr/bin/env python3
"""Writes the files at the top of a folder as a C++ source: what server/http/web_files.h declares.

    embed_web.py OUT FOLDER ESBUILD

A page has its script and its styles in it, and they what they import: a browser spends more time on
asking for them than on reading them. Its content policy names them by their hashes.
"""

import base64
import gzip
import hashlib
import re
import subprocess
import sys
from pathlib import Path

TYPES = {
    ".html": "text/html; charset=utf-8",
    ".svg": "image/svg+xml",
    ".woff2": "font/woff2",
    ".png": "image/png",
}
# Bytes that stand for themselves in a literal. Without '?' there are no trigraphs.
PLAIN = set(range(0x20, 0x7F)) - set(b'"\\?')


def literal(data: bytes) -> str:
    """`data` as string literals, a line each."""
    text = [chr(one) if one in PLAIN else f"\\{one:03o}" for one in data]
    return "\n".join(f'"{"".join(text[at:at + 64])}"' for at in range(0, len(text), 64))


SCRIPT = re.compile(r'<script type="module" src="([^"]+)"></script>')
STYLE = re.compile(r'<link rel="stylesheet" href="([^"]+)">')


def source_of(text: str) -> str:
    """How a content policy names an inline text."""
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


def bundle(path: Path, esbuild: str) -> str:
    """A script or a style sheet with all that it imports."""
    command = [esbuild, path.name, "--bundle", "--format=esm", "--charset=utf8",
               "--minify", "--log-level=warning"]
    return subprocess.check_output(command, cwd=path.parent).decode()


def read(path: Path, esbuild: str) -> tuple[bytes, str, str]:
    """With what a content policy says of its scripts and styles."""
    sources = {"script": "'none'", "style": "'none'"}
    if path.suffix != ".html":
        return path.read_bytes(), sources["script"], sources["style"]

    def inline(tag: str, attributes: str, name: str) -> str:
        text = bundle(path.parent / name, esbuild)
        if f"</{tag}" in text or "<!--" in text:
            raise SystemExit(f"{path}: its {tag} would end too early")
        sources[tag] = source_of(text)
        return f"<{tag}{attributes}>{text}</{tag}>"

    page = path.read_text(encoding="utf-8")
    page = SCRIPT.sub(lambda found: inline("script", ' type="module"', found[1]), page)
    page = STYLE.sub(lambda found: inline("style", "", found[1]), page)
    return page.encode(), sources["script"], sources["style"]


def main() -> None:
    out, folder = Path(sys.argv[1]), Path(sys.argv[2])
    entries = []
    for path in sorted(one for one in folder.glob("*") if one.suffix in TYPES):
        data, scripts, styles = read(path, sys.argv[3])
        packed = gzip.compress(data, 9, mtime=0)  # the same bytes from every build
        tag = hashlib.sha256(data).hexdigest()[:16]
        entries.append(f'{{"/{path.name}", "{TYPES[path.suffix]}", "\\"{tag}\\"",\n'
                       f'"{scripts}", "{styles}",\n'
                       f"std::string_view({literal(data)}, {len(data)}),\n"
                       f"std::string_view({literal(packed)}, {len(packed)})}},\n")
    out.write_text('#include "server/http/web_files.h"\n\n'
                   '#pragma GCC diagnostic ignored "-Woverlength-strings"\n\n'
                   "namespace carillon {\nnamespace {\n\n"
                   f"constexpr WebFile kFiles[] = {{\n{''.join(entries)}}};\n\n"
                   "}  // namespace\n\n"
                   "std::span<const WebFile> WebFiles() {\n  return kFiles;\n}\n\n"
                   "}  // namespace carillon\n")


if __name__ == "__main__":
    main()
