"""Finds the numbers of events in output and in files, without the product's own readers."""

import contextlib
import ctypes
import pathlib
import re

ZSTD = ctypes.CDLL("libzstd.so.1")
ZSTD.ZSTD_compress.restype = ctypes.c_size_t
ZSTD.ZSTD_decompress.restype = ZSTD.ZSTD_findFrameCompressedSize.restype = ctypes.c_size_t
ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
BUFFER = ctypes.create_string_buffer(16 << 20)


def ks_in(data):
    """The k of each event whose message is in `data`."""
    return [int(k) for k in re.findall(rb"zq(\d+)qz", data)]


def contents(directory, pattern):
    """The bytes of the matching files at any depth. Their writers may remove them meanwhile."""
    found = []
    with contextlib.suppress(FileNotFoundError):
        for path in pathlib.Path(directory).rglob(pattern):
            with contextlib.suppress(FileNotFoundError):
                found.append(path.read_bytes())
    return found


def zstd_frame(data, level):
    frame = ctypes.create_string_buffer(len(data) + 1024)
    size = ZSTD.ZSTD_compress(frame, ctypes.c_size_t(len(frame)), data, ctypes.c_size_t(len(data)),
                              level)
    return frame.raw[:size]


def zstd_frames(data):
    """The decompressed content of all zstd frames in a file of any format."""
    frames, start = [], data.find(ZSTD_MAGIC)
    while start >= 0:
        rest, step = data[start:], len(ZSTD_MAGIC)
        size = ZSTD.ZSTD_findFrameCompressedSize(rest, ctypes.c_size_t(len(rest)))
        if size <= len(rest):  # an error is a huge number
            length = ZSTD.ZSTD_decompress(BUFFER, ctypes.c_size_t(len(BUFFER)), rest,
                                          ctypes.c_size_t(size))
            if length <= len(BUFFER):
                frames.append(ctypes.string_at(BUFFER, length))
                step = size
        start = data.find(ZSTD_MAGIC, start + step)
    return b"\n".join(frames)
