"""Stores the records of the module `logging` as events."""

import json
import logging
import sys
from collections.abc import Callable

from ._errors import Error
from ._writer import Writer

_STANDARD = {*vars(logging.makeLogRecord({})), "message", "asctime"}


def _plain(value: object) -> object:
    """A value that JSON can hold."""
    try:
        return json.loads(json.dumps(value, allow_nan=False, default=str))
    except (TypeError, ValueError):
        return str(value)


def _report_error_of(call: Callable[[], None]) -> None:
    """An exception would keep `logging.shutdown` from flushing the other handlers."""
    try:
        call()
    except Error as error:
        print(f"carillon: log records are not stored: {error}", file=sys.stderr)


class Handler(logging.Handler):
    """Writes each record with `timestamp`, `type`, `level`, `logger`, `message`, `exception` and
    `stack` if it has them, and the fields of `extra`. One of those with the name of one of these
    gets the prefix `extra_`.

    It never waits for the cluster. While the writer's buffer is full, records are dropped and
    reported through `handleError`. Closing the handler closes the writer."""

    def __init__(self, writer: Writer, type: str = "log", level: int = logging.NOTSET) -> None:
        super().__init__(level)
        self._writer = writer
        self._type = type

    def emit(self, record: logging.LogRecord) -> None:
        try:
            event = {"timestamp": record.created, "type": self._type,
                     "level": record.levelname.lower(), "logger": record.name,
                     "message": record.getMessage()}
            if record.exc_info:
                formatter = self.formatter or logging.Formatter()
                event["exception"] = formatter.formatException(record.exc_info)
            if record.stack_info:
                event["stack"] = record.stack_info
            for name, value in vars(record).items():
                if name not in _STANDARD:
                    event[f"extra_{name}" if name in event else name] = _plain(value)
            self._writer.write(event, block=False)
        except (Error, TypeError, ValueError):
            self.handleError(record)

    def flush(self) -> None:
        _report_error_of(self._writer.flush)

    def close(self) -> None:
        _report_error_of(self._writer.close)
        super().close()
