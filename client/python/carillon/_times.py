"""Times as callers and events give them. Pure."""

import math
import re
from datetime import datetime, timedelta, timezone

Time = float | datetime | timedelta | str

_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86_400, "w": 604_800}
_PART = r"(\d+(?:\.\d+)?)(ms|[smhdw])"
_LAST_SECOND = 10 ** 11  # in the year 5138; larger numbers count smaller units


def seconds_of(time: Time, now: float) -> float:
    """Unix time of a number of seconds, a datetime, an offset from `now`, or a string.

    A string is "now", an offset such as "-1h30m", or ISO 8601, which is in UTC unless it names a
    zone. Raises ValueError for anything else, and for a datetime without a zone."""
    if isinstance(time, timedelta):
        seconds = now + time.total_seconds()
    elif isinstance(time, datetime):
        if time.utcoffset() is None:
            raise ValueError(f"the datetime {time} has no time zone")
        seconds = time.timestamp()
    elif not isinstance(time, str):
        seconds = time
    elif time == "now":
        seconds = now
    elif offset := re.fullmatch(rf"(?:now)?([-+])(?:{_PART})+", time):
        length = sum(float(count) * _SECONDS[unit] for count, unit in re.findall(_PART, time))
        seconds = now - length if offset[1] == "-" else now + length
    else:
        seconds = _seconds_of_iso(time)
    if not 0 <= seconds < _LAST_SECOND:
        raise ValueError(f"{time!r} is not a time in seconds since 1970")
    return seconds


def seconds_of_field(value: object) -> float | None:
    """Unix time of an event's field: a datetime, ISO 8601, or a number of s, ms, us, or ns."""
    if isinstance(value, datetime):
        return seconds_of(value, 0)
    if isinstance(value, str):
        try:
            if not re.fullmatch(r"\d+(\.\d+)?", value):
                return _seconds_of_iso(value)
            value = float(value) if "." in value else int(value)
        except ValueError:
            return None
    if isinstance(value, bool) or not isinstance(value, (int, float)):
        return None
    for unit in (1, 10 ** 3, 10 ** 6, 10 ** 9):
        if abs(value) < _LAST_SECOND * unit:
            return math.floor(value // unit) if unit > 1 else value
    return None


def _seconds_of_iso(text: str) -> float:
    time = datetime.fromisoformat(text)
    return time.replace(tzinfo=time.tzinfo or timezone.utc).timestamp()
