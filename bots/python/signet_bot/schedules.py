"""When a recurring timer is due. tests/vectors/schedules.json holds the cases on which this and the node agree."""
from __future__ import annotations

import datetime
import pathlib
import re
import zoneinfo
from typing import Iterator, NamedTuple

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


class CronRule:
    def __init__(self, text: str, zone: datetime.tzinfo) -> None:
        words = SHORTHANDS.get(text.strip().lower(), text.lower()).split()
        if len(words) != len(FIELDS):
            raise ValueError(f"write five fields, or one of {', '.join(SHORTHANDS)}")
        self._minutes, self._hours, self._days, self._months, weekdays = map(Field.parse, FIELDS, words)
        self._weekdays, self._zone = {each % 7 for each in weekdays}, zone
        self._follows_clock = words[1].startswith("*")
        self._either_day = not words[2].startswith("*") and not words[4].startswith("*")

    def first_run_after(self, second: int) -> int:
        # Around a change of the offset, the order of local times is not the order of instants. So the search is
        # widened at both ends by the size of such a change.
        found: list[int] = []
        for local in self._matches(self._local(second) - self._change_near(second)):
            if found and local > self._local(min(found)) + self._change_near(min(found)):
                break
            found += [each for each in self._instants(local) if each > second]
        if not found:
            raise ValueError("it never matches")
        return min(found)

    def _matches(self, start: datetime.datetime) -> Iterator[datetime.datetime]:
        """The matching local times from `start` on."""
        for day in (start.date() + count * DAY for count in range(SEARCH_DAYS)):
            matches = (day.day in self._days, day.isoweekday() % 7 in self._weekdays)
            if day.month in self._months and (any if self._either_day else all)(matches):
                times = (datetime.time(hour, minute) for hour in self._hours for minute in self._minutes)
                yield from (local for time in times if (local := datetime.datetime.combine(day, time)) >= start)

    def _instants(self, local: datetime.datetime) -> list[int]:
        """When the rule runs for a matching local time."""
        readings = sorted({int(local.replace(tzinfo=self._zone, fold=fold).timestamp()) for fold in (0, 1)})
        shown = [each for each in readings if self._local(each) == local]
        if self._follows_clock or shown:
            return shown if self._follows_clock else shown[:1]
        before, after = readings  # the clock skips this time, and the change lies between the two readings
        while after - before > 1:
            middle = (before + after) // 2
            before, after = (middle, after) if self._local(middle) < local else (before, middle)
        return [after]

    def _local(self, second: int) -> datetime.datetime:
        return datetime.datetime.fromtimestamp(second, self._zone).replace(tzinfo=None, fold=0)

    def _change_near(self, second: int) -> datetime.timedelta:
        """By how much the offset of the zone changes between the day before and the day after."""
        return abs(self._local(second + 86_400) - self._local(second - 86_400) - 2 * DAY)


def _resolve_link(name: str) -> str:
    """Browsers report older names such as Asia/Calcutta. Debian 13 has no files for them, but lists them in tzdata.zi."""
    for directory in map(pathlib.Path, zoneinfo.TZPATH):
        if (directory / name).exists():
            break
        if (index := directory / "tzdata.zi").exists():
            if link := re.search(rf"^L (\S+) {re.escape(name)}$", index.read_text("utf-8"), re.M):
                return link[1]
    return name


def _load_zone(name: str) -> datetime.tzinfo:
    if name in ("", "UTC"):
        return datetime.timezone.utc
    if len(name) > 64 or not re.fullmatch(r"[A-Z][\w+-]*(/[A-Z][\w+-]*)*", name, re.ASCII):
        raise ValueError('invalid time zone name; use a capitalised IANA name without spaces, such as "Europe/Berlin"')
    try:
        return zoneinfo.ZoneInfo(_resolve_link(name))
    except (zoneinfo.ZoneInfoNotFoundError, OSError, ValueError):
        advice = 'use an IANA name such as "Europe/Berlin", and check that tzdata is installed'
        raise ValueError(f'unknown time zone "{name}"; {advice}') from None


def next_run(schedule: Json, previous_ms: int, now_ms: int) -> int:
    """The first run after `now_ms`. `previous_ms` is when the run before was due, or `now_ms` for a new timer.

    Raises ValueError if the schedule is invalid.
    """
    after_ms = max(previous_ms, now_ms)
    if "cron" not in schedule:
        if not INTERVAL_MIN_MS <= (interval := schedule["every_ms"]) <= INTERVAL_MAX_MS:
            raise ValueError("a recurring timer needs a cron rule, or an interval from 1 second to 100 years")
        return after_ms + interval - (after_ms - previous_ms) % interval
    if not re.fullmatch("[\t -~]{0,256}", schedule["cron"]):  # other errors quote the rule
        raise ValueError("invalid cron rule: use at most 256 printable ASCII characters")
    zone = _load_zone(schedule.get("zone", ""))
    try:
        return 1000 * CronRule(schedule["cron"], zone).first_run_after(after_ms // 1000)
    except ValueError as why:
        raise ValueError(f'invalid cron rule "{schedule["cron"]}": {why}') from None
