"""Which schedules a node accepts. tests/vectors/schedules.json holds the cases on which this and the node agree."""
from __future__ import annotations

import datetime
import pathlib
import re
import zoneinfo
from typing import NamedTuple

from .protocol import Json

DAY = datetime.timedelta(days=1)
INTERVAL_MIN_MS, INTERVAL_MAX_MS = 1_000, 100 * 366 * 86_400_000
SEARCH_DAYS = 41 * 366  # the rarest rule, 29 February on one day of the week, has gaps of up to 40 years
SHORTHANDS = {
    "@hourly": "0 * * * *",
    "@daily": "0 0 * * *",
    "@weekly": "0 0 * * 0",
    "@monthly": "0 0 1 * *",
    "@yearly": "0 0 1 1 *",
}


class Field(NamedTuple):
    title: str
    least: int
    most: int
    names: str = ""

    def parse(self, text: str) -> list[int]:
        return sorted({value for item in text.split(",") for value in self._parse_item(item)})

    def _parse_item(self, item: str) -> range:
        span, slash, step = item.partition("/")
        start, dash, end = span.partition("-")
        first, last = (
            (self.least, self.most) if span == "*" else map(self._parse_value, (start, end if dash else start))
        )
        if last == 0 < first and self.names.startswith("sun"):  # Sunday also ends the week
            last = self.most
        if last < first:
            raise ValueError(f'the range "{span}" ends before it starts; write it as a list')
        if slash and not dash and span != "*":
            raise ValueError(f'the step in "{item}" must follow * or a range')
        if slash and not (step.isdigit() and 1 <= int(step) <= self.most + 1):
            raise ValueError(f'the step in "{item}" must be from 1 to {self.most + 1}')
        return range(first, last + 1, int(step or 1))

    def _parse_value(self, word: str) -> int:
        if word in self.names.split():
            return self.least + self.names.split().index(word)
        if not (word.isdigit() and self.least <= int(word) <= self.most):
            raise ValueError(f'the {self.title} must be from {self.least} to {self.most}, not "{word}"')
        return int(word)


FIELDS = (
    Field("minute", 0, 59),
    Field("hour", 0, 23),
    Field("day of the month", 1, 31),
    Field("month", 1, 12, "jan feb mar apr may jun jul aug sep oct nov dec"),
    Field("day of the week", 0, 7, "sun mon tue wed thu fri sat"),
)


def _check_rule(text: str, today: datetime.date) -> None:
    words = SHORTHANDS.get(text.strip().lower(), text.lower()).split()
    if len(words) != len(FIELDS):
        raise ValueError(f"write five fields, or one of {', '.join(SHORTHANDS)}")
    _, _, days, months, weekdays = map(Field.parse, FIELDS, words)
    combine = all if words[2].startswith("*") or words[4].startswith("*") else any
    for day in (today + count * DAY for count in range(SEARCH_DAYS)):
        is_weekday = any(each % 7 == day.isoweekday() % 7 for each in weekdays)
        if day.month in months and combine((day.day in days, is_weekday)):
            return
    raise ValueError("it never matches")


def _resolve_link(name: str) -> str:
    """Browsers report older names such as Asia/Calcutta. Debian 13 has no files for them, but lists them in tzdata.zi."""
    for directory in map(pathlib.Path, zoneinfo.TZPATH):
        if (directory / name).exists():
            break
        if (index := directory / "tzdata.zi").exists():
            if link := re.search(rf"^L (\S+) {re.escape(name)}$", index.read_text("utf-8"), re.M):
                return link[1]
    return name


def _check_zone(name: str) -> None:
    if name in ("", "UTC"):
        return
    if len(name) > 64 or not re.fullmatch(r"[A-Z][\w+-]*(/[A-Z][\w+-]*)*", name, re.ASCII):
        raise ValueError('invalid time zone name; use a capitalised IANA name without spaces, such as "Europe/Berlin"')
    try:
        zoneinfo.ZoneInfo(_resolve_link(name))
    except (zoneinfo.ZoneInfoNotFoundError, OSError, ValueError):
        advice = 'use an IANA name such as "Europe/Berlin", and check that tzdata is installed'
        raise ValueError(f'unknown time zone "{name}"; {advice}') from None


def check_schedule(schedule: Json, now_ms: int) -> None:
    """Raises ValueError if the schedule is invalid."""
    if "cron" not in schedule:
        if not INTERVAL_MIN_MS <= schedule["every_ms"] <= INTERVAL_MAX_MS:
            raise ValueError("a recurring timer needs a cron rule, or an interval from 1 second to 100 years")
        return
    if not re.fullmatch("[\t -~]{0,256}", schedule["cron"]):  # other errors quote the rule
        raise ValueError("invalid cron rule: use at most 256 printable ASCII characters")
    _check_zone(schedule.get("zone", ""))
    try:
        _check_rule(schedule["cron"], datetime.date(1970, 1, 1) + now_ms // 86_400_000 * DAY)
    except ValueError as why:
        raise ValueError(f'invalid cron rule "{schedule["cron"]}": {why}') from None
