#!/usr/bin/env python3
"""Joins the sources of a target into few files, so that each header is read once for many of them.

    join_sources.py OUT SOURCE_ROOT FILE...

Writes OUT/joined_N.cc, which include the files by their path from SOURCE_ROOT, and prints their
names. A name that is local to a file (in an unnamed namespace, or static) and used by another of
the same joined file gets a number there: `#define Parse Parse_3` before the file, `#undef` after.
Where that would change more than the local name, the two files stand apart.
"""

import re
import sys
from dataclasses import dataclass, field
from pathlib import Path

MOST_LINES = 2200  # of one joined file: about half a minute of compiling
LEAST_LINES = 800  # fewer are not worth reading the headers once more

# A definition that begins a line: of a type, a macro, a variable, or a function.
LOCAL = re.compile(
    r"(?:(?:struct|class|enum class|enum|using|concept|#define) +(\w+)\b(?!.*;$|::)"
    r"|using (\w+) ="
    r"|[A-Za-z](?:[^=({<]|<.*>)*?\b(\w+)(?:\[.*?\])* *[=({;])"
)
# What may stand twice: a name taken from elsewhere, and what makes names of its own.
REPEATABLE = re.compile(r"using [\w:]+;|TEST|RC_GTEST|INSTANTIATE|BENCHMARK")
NO_CODE = re.compile(r'//.*|"(?:[^"\\\n]|\\.)*"')
# A word that is no member, and not the name behind a scope.
WORD = re.compile(r"(?<![.>:\w])[A-Za-z_]\w*")
MEMBER = re.compile(r"(?<=[.>:])[A-Za-z_]\w*")
INCLUDE = re.compile(r'^#include +(?:"(.+)"|<.+>)', re.MULTILINE)


def local_names(text: str) -> dict[str, str]:
    """With the lines that define them."""
    names = {}
    unnamed = False
    for line in text.splitlines():
        if line.startswith("namespace {"):
            unnamed = True
        elif line.startswith("}  // namespace"):
            unnamed = False
        elif unnamed or line.startswith(("#define", "static ")):
            found = LOCAL.match(line)
            if found and not REPEATABLE.match(line):
                names[next(name for name in found.groups() if name)] = line
    return names


class Headers:
    """The words of the project's headers, each read once."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.read: dict[str, tuple[set[str], list[str]]] = {}

    def words(self, text: str) -> set[str]:
        """Of all that `text` includes, and what that includes."""
        words: set[str] = set()
        waiting, seen = INCLUDE.findall(text), set()
        while waiting:
            name = waiting.pop()
            if name in seen or not name:
                continue
            seen.add(name)
            if name not in self.read:
                path = self.root / name
                inside = path.read_text() if path.exists() else ""  # else it is made by the build
                code = NO_CODE.sub("", INCLUDE.sub("", inside))
                self.read[name] = set(WORD.findall(code)), INCLUDE.findall(inside)
            words |= self.read[name][0]
            waiting += self.read[name][1]
        return words


class Source:
    def __init__(self, name: str, headers: Headers) -> None:
        text = (headers.root / name).read_text()
        code = NO_CODE.sub("", text)
        self.name = name
        self.lines = text.count("\n")
        self.names = local_names(text)
        self.words = set(WORD.findall(code))
        self.includes = [found.group() for found in INCLUDE.finditer(text)]
        macros = set(re.findall(r"#define +(\w+)", text))
        self.fixed = macros | set(MEMBER.findall(code))  # no number can be given to them
        if not self.fixed.issuperset(self.names):
            self.fixed |= headers.words(text)

    def clashes(self, other: "Source") -> set[str]:
        """Names of this one that mean something else in the other."""
        return {name for name, line in self.names.items() if name in other.words
                and not (line.startswith("using") and other.names.get(name) == line)}


@dataclass
class Group:
    sources: list[Source] = field(default_factory=list)
    lines: int = 0

    def allows(self, new: Source) -> bool:
        return not any(new.clashes(one) & new.fixed or one.clashes(new) & one.fixed
                       for one in self.sources)

    def takes(self, new: Source) -> bool:
        return self.lines + new.lines <= MOST_LINES and self.allows(new)

    def add(self, new: Source) -> None:
        self.sources.append(new)
        self.lines += new.lines

    def text(self) -> str:
        body, numbered = "", False
        for number, one in enumerate(self.sources):
            twice = sorted({name for other in self.sources if other is not one
                            for name in one.clashes(other)})
            numbered = numbered or bool(twice)
            body += "".join(f"#define {name} {name}_{number}\n" for name in twice)
            body += f'#include "{one.name}"\n'
            body += "".join(f"#undef {name}\n" for name in twice)
        if not numbered:
            return body
        # Headers come first, so that they are read without the numbers.
        includes = dict.fromkeys(line for one in self.sources for line in one.includes)
        return "\n".join(includes) + "\n\n" + body


def group(root: Path, files: list[str]) -> list[Group]:
    headers = Headers(root)
    groups: list[Group] = []
    for file in sorted(files):
        source = Source(file, headers)
        chosen = next((one for one in groups if one.takes(source)), None)
        if chosen is None:
            chosen = Group()
            groups.append(chosen)
        chosen.add(source)
    for small in [one for one in groups if one.lines < LEAST_LINES]:
        others = (one for one in groups if one is not small and all(map(one.allows, small.sources)))
        if host := min(others, key=lambda one: one.lines, default=None):
            for source in small.sources:
                host.add(source)
            groups.remove(small)
    return groups


def main() -> None:
    out, root = Path(sys.argv[1]), Path(sys.argv[2])
    out.mkdir(parents=True, exist_ok=True)
    for number, one in enumerate(group(root, sys.argv[3:])):
        path = out / f"joined_{number}.cc"
        text = one.text()
        if not path.exists() or path.read_text() != text:  # else it would be compiled again
            path.write_text(text)
        print(path)


if __name__ == "__main__":
    main()
