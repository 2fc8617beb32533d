"""Argument and result types for the cluster API."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal, NamedTuple, TypedDict

Encoding = Literal["utf8", "base64"]
Isolation = Literal["read_committed", "read_uncommitted"]


class Header(TypedDict):
    key: str
    value: str | None


class _WithValue(TypedDict):
    value: str | bytes | None


class NewRecord(_WithValue, total=False):
    key: str | bytes | None
    partition: int
    timestamp: int
    headers: Mapping[str, str | bytes | None]


class Receipt(TypedDict):
    partition: int
    offset: int


class Record(Receipt):
    timestamp: int
    key: str | None
    value: str | None
    headers: list[Header]


class Broker(TypedDict):
    id: int
    address: str
    isRunning: bool


class DisturbanceAction(TypedDict):
    type: str
    effect: str | None


class Address(NamedTuple):
    host: str
    port: int


class ExploreOptions(TypedDict, total=False):
    topics: list[str] | dict[str, int]
    """Names, or partition counts by name. Each run also has the cluster's current topics, without their records."""
    replay: str | None
    """Runs only this fault point."""
    start_at: str | None
    """Continues an interrupted search at this fault point."""
    skip_types: list[str]
    skip_groups: list[str]
    include: list[str]
    """Opt-in types of fault points."""
    max_runs: int
    timeout_ms: int
    """The timeout for each run."""


class FaultPoint(TypedDict):
    type: str
    replay: str


class UntriedPoint(FaultPoint):
    reason: str


@dataclass(frozen=True)
class Exploration:
    tried: list[FaultPoint]
    skipped: list[UntriedPoint]
    unreached: list[UntriedPoint]
    warnings: list[str]
    report: str
