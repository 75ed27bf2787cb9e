#!/usr/bin/env python3
"""Lets programs and libraries that were linked with glibc 2.36 load with glibc 2.34.

    older_glibc.py FILE...      changes the files, and prints those that need older_glibc.c

It removes the versions of the few newer symbols that it knows, and fails for any other.
"""

import struct
import sys
from pathlib import Path
from typing import NamedTuple

OLDEST = (2, 34)
IN_OLDEST = {"hypot"}  # under an older version
SUPPLIED = {"arc4random", "arc4random_buf", "_dl_find_object"}  # by older_glibc.c

SHT_DYNSYM, SHT_GNU_VERNEED, SHT_GNU_VERSYM = 11, 0x6FFFFFFE, 0x6FFFFFFF
SYMBOL_BYTES = 24
NO_VERSION = 1


class Section(NamedTuple):
    type: int
    offset: int
    size: int
    link: int
    info: int


class Need(NamedTuple):
    """A version that the file needs of a library: an Elf64_Vernaux."""
    offset: int
    number: int
    name: str

    def is_too_new(self) -> bool:
        parts = self.name.removeprefix("GLIBC_").split(".")
        return self.name.startswith("GLIBC_") and (
            not parts[0].isdigit() or tuple(map(int, parts[:2])) > OLDEST)


class Elf:
    """A 64-bit little-endian file."""

    def __init__(self, data: bytes) -> None:
        self.data = bytearray(data)
        table, size, count = struct.unpack_from("<Q10xHH", data, 0x28)
        sections = [Section(*struct.unpack_from("<4xI16xQQII", data, table + size * number))
                    for number in range(count)]
        self.sections = {section.type: section for section in sections}
        self.strings = sections[self.sections[SHT_DYNSYM].link].offset

    def string(self, offset: int) -> str:
        start = self.strings + offset
        return self.data[start:self.data.index(0, start)].decode()

    def needs(self) -> list[list[Need]]:
        """A list for each library."""
        section = self.sections.get(SHT_GNU_VERNEED, Section(0, 0, 0, 0, 0))
        libraries, library = [], section.offset
        for _ in range(section.info):
            count, first, next_library = struct.unpack_from("<2xH4xII", self.data, library)
            needs, offset = [], library + first
            for _ in range(count):
                number, name, next_need = struct.unpack_from("<6xHII", self.data, offset)
                needs.append(Need(offset, number, self.string(name)))
                offset += next_need
            libraries.append(needs)
            library += next_library
        return libraries

    def drop(self, need: Need, older: Need) -> set[str]:
        """Makes `need` a repetition of `older`. Returns its symbols, which lose their version."""
        symbols, names = self.sections[SHT_DYNSYM], set()
        for index in range(symbols.size // SYMBOL_BYTES):
            version = self.sections[SHT_GNU_VERSYM].offset + 2 * index
            if struct.unpack_from("<H", self.data, version)[0] == need.number:
                struct.pack_into("<H", self.data, version, NO_VERSION)
                name, = struct.unpack_from("<I", self.data, symbols.offset + SYMBOL_BYTES * index)
                names.add(self.string(name))
        for field in (0, 8):  # the hash and the name
            value, = struct.unpack_from("<I", self.data, older.offset + field)
            struct.pack_into("<I", self.data, need.offset + field, value)
        return names


def lower(path: Path) -> set[str]:
    """Returns the symbols that have lost their version."""
    elf, dropped = Elf(path.read_bytes()), set()
    for needs in elf.needs():
        older = next((need for need in needs if not need.is_too_new()), None)
        for need in filter(Need.is_too_new, needs):
            names = elf.drop(need, older or need)
            if not older or not names or not names <= IN_OLDEST | SUPPLIED:
                sys.exit(f"{path.name} needs {need.name}: {' '.join(sorted(names))}")
            dropped |= names
    if dropped:
        path.write_bytes(elf.data)
    return dropped


if __name__ == "__main__":
    for argument in sys.argv[1:]:
        if lower(Path(argument)) & SUPPLIED:
            print(argument)
