"""Reads the events that meet an SQL condition, by one query for each few seconds."""

import contextlib
from collections.abc import Iterator, Sequence
from typing import Any

from ._messages import Message
from ._query import Parameter, query
from ._reader import Event, Reader

_QUERY_BYTES = 16 << 20  # of the events that one query reads, so that its answer is not too large


def _ranges_of(page: Message) -> Iterator[tuple[int, int]]:
    """The first and last second of each query. A second is listed once for each dc."""
    sizes: dict[int, int] = {}
    for second in page.seconds:
        for chunk in second.chunks:
            sizes[second.epoch] = sizes.get(second.epoch, 0) + chunk.raw_bytes
    epochs: list[int] = []
    total = 0
    for epoch, size in sorted(sizes.items()):
        if epochs and total + size > _QUERY_BYTES:
            yield epochs[0], epochs[-1]
            epochs, total = [], 0
        epochs.append(epoch)
        total += size
    if epochs:
        yield epochs[0], epochs[-1]


def _quoted(text: str, quote: str) -> str:
    return quote + text.replace(quote, 2 * quote) + quote


def _literal_of(name: str) -> str:
    """SQL shows the text that a name of a key encodes."""
    if name.startswith("xn--"):
        with contextlib.suppress(UnicodeError):
            name = name.removeprefix("xn--").encode().decode("punycode")
    return _quoted(name, "'")


def read(reader: Reader, seconds: tuple[int, int], key_filter: dict[str, Any], where: str,
         parameters: Sequence[Parameter], *, limit: int | None, partial: bool) -> Iterator[Event]:
    """`limit` applies to each query, so the caller must count too."""
    def select(clauses: str) -> Iterator[Event]:
        sql = "SELECT event FROM " + _quoted(reader.bucket, '"') + f" WHERE {clauses}"
        return (event for event, in query(reader.cluster, sql, parameters, all_time=True,
                                          partial=partial, timeout=None))

    # This refuses a malformed condition in an empty range too, and one like "a) OR (b".
    select(f"epoch < 0 AND CASE WHEN {where}\nTHEN true END LIMIT 0")
    condition = f"({where}\n)"
    for column, names in key_filter.items():
        if names or (column == "subtype" and names is not None):
            condition += f" AND {column} IN ({', '.join(map(_literal_of, names.split(',')))})"
    for page in reader.pages(*seconds, key_filter):
        for first, last in _ranges_of(page):
            yield from select(f"{condition} AND epoch BETWEEN {first} AND {last} ORDER BY time"
                              + ("" if limit is None else f" LIMIT {limit:d}"))
