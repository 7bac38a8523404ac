"""Validates and encodes events. The server reads an outbox row too late to report a mistake to the caller."""

import json
import re
import secrets
import time
from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple, NotRequired, Required, TypedDict, Unpack

from ._errors import SurehookError, invalid
from ._values import ID, PLATFORM, Platform, identifier, plain, tenant_field, timestamp, to_json

MAX_EVENT_BYTES = 1 << 20


class _Omitted(tuple[()]):
    """The default of `webhook_ids`. `None` is refused there, because a failed lookup must not reach every endpoint."""


_OMITTED = _Omitted()


@dataclass(frozen=True)
class Event:
    """An event for `publish_batch`, or one that a test has read."""

    type: str
    data: Any
    _: KW_ONLY
    tenant: ID | Platform
    id: ID | None = None
    owner: ID | None = None
    identity_id: ID | None = None
    subjects: Sequence[str] | None = None
    occurred_at: datetime | None = None
    deliver_at: datetime | None = None
    headers: Mapping[str, str] | None = None
    webhook_ids: Sequence[ID] = _OMITTED
    traceparent: str | None = None


class EventOptions(TypedDict, total=False):
    tenant: Required[ID | Platform]
    id: ID | None
    owner: ID | None
    identity_id: ID | None
    subjects: Sequence[str] | None
    occurred_at: datetime | None
    deliver_at: datetime | None
    headers: Mapping[str, str] | None
    webhook_ids: Sequence[ID]
    traceparent: str | None


class OutboxOptions(EventOptions):
    max_event_bytes: NotRequired[int]


class Encoded(NamedTuple):
    id: str
    body: bytes


def outbox_row(type: str, data: object, **options: Unpack[OutboxOptions]) -> str:
    """Returns the text to insert into the outbox table's `event` column."""
    return encode_row(type, data, **options).body.decode()


def encode_row(
    type: str, data: object, *, max_event_bytes: int = MAX_EVENT_BYTES, **options: Unpack[EventOptions]
) -> Encoded:
    return encode(Event(type, data, **options), max_event_bytes)


def encode(event: Event, max_bytes: int) -> Encoded:
    id = _new_id() if event.id is None else identifier("id", event.id)
    try:
        if not re.fullmatch(r"[A-Za-z0-9_:-]+", id):
            raise invalid("id", "must have only the characters A-Z a-z 0-9 _ : -")
        head = to_json("", {"id": id, "type": _type(event.type), **tenant_field(event.tenant), **_options(event)})
        data = to_json("data", event.data)
        if len(data) > max_bytes:
            raise invalid("data", f"has {len(data)} bytes, and max_event_bytes is {max_bytes}", "payload_too_large")
    except SurehookError as error:
        error.event_id = id
        raise
    return Encoded(id, head[:-1] + b',"data":' + data + b"}")


def decode(text: str | bytes) -> Event:
    fields = json.loads(text)
    fields.pop("platform", None)
    fields["tenant"] = fields.pop("tenant_id", PLATFORM)
    for name in fields.keys() & {"occurred_at", "deliver_at"}:
        fields[name] = datetime.fromisoformat(fields[name])
    return Event(**fields)


def _new_id() -> str:
    """Returns a ULID as the server does. IDs in time order keep its index compact."""
    bits = int(time.time() * 1000) << 80 | secrets.randbits(80)
    return "evt_" + "".join("0123456789ABCDEFGHJKMNPQRSTVWXYZ"[bits >> shift & 31] for shift in range(125, -1, -5))


def _type(value: object) -> str:
    name = plain("type", value)
    if not isinstance(name, str) or not re.fullmatch(r"(?!/$)(?=.{1,128}$)[\w/:-]+(\.[\w/:-]+)*", name, re.ASCII):
        raise invalid("type", "must be dotted names of letters, digits and - _ / :, at most 128 characters")
    if re.fullmatch(r"webhook\.(test|disabled)|surehook:.*", name):
        raise invalid("type", "is reserved for Surehook's own events")
    return name


def _options(event: Event) -> dict[str, object]:
    fields: dict[str, object] = {}
    if event.owner is not None:
        fields["owner"] = identifier("owner", event.owner)
    if event.identity_id is not None:
        fields["identity_id"] = identifier("identity_id", event.identity_id)
    if event.subjects is not None:
        fields["subjects"] = _subjects(event.subjects)
    if event.occurred_at is not None:
        fields["occurred_at"] = timestamp("occurred_at", event.occurred_at)
    if event.deliver_at is not None:
        fields["deliver_at"] = timestamp("deliver_at", event.deliver_at)
        if event.deliver_at > datetime.now(UTC) + timedelta(days=30):
            raise invalid("deliver_at", "must be at most 30 days ahead")
    if event.headers is not None:
        fields["headers"] = _headers(event.headers)
    if not isinstance(event.webhook_ids, _Omitted):
        fields["webhook_ids"] = _webhook_ids(event.webhook_ids)
    if event.traceparent is not None:
        fields["traceparent"] = _traceparent(event.traceparent)
    return fields


def _traceparent(value: object) -> str:
    """Leaves the format to the server, which ignores a malformed value: it often comes from a request's header."""
    if not isinstance(value, str):
        raise invalid("traceparent", "must be a string")
    return value


def _subjects(subjects: object) -> object:
    if not isinstance(subjects, list | tuple) or len(subjects) > 16:
        raise invalid("subjects", "must be a list of at most 16 strings")
    for i, subject in enumerate(subjects):
        if not isinstance(subject, str) or not re.fullmatch(rb"[^\0]{1,256}", subject.encode(errors="surrogatepass")):
            raise invalid(f"subjects[{i}]", "must be a string of 1 to 256 bytes without NUL")
    return subjects


def _headers(headers: object) -> object:
    if not isinstance(headers, Mapping) or not all(isinstance(value, str) for value in headers.values()):
        raise invalid("headers", "must be a dict with string values")
    if len(headers) > 32:
        raise invalid("headers", "must have at most 32 entries")
    if sum(len(f"{name}{value}".encode(errors="surrogatepass")) for name, value in headers.items()) > 8192:
        raise invalid("headers", "must have at most 8192 bytes of names and values")
    return headers


def _webhook_ids(names: object) -> list[str]:
    if not isinstance(names, list | tuple) or not 1 <= len(names) <= 20:
        raise invalid("webhook_ids", "must be a list of 1 to 20 endpoint IDs or uids; omit it to reach all")
    return [_endpoint_name(f"webhook_ids[{i}]", name) for i, name in enumerate(names)]


def _endpoint_name(field: str, value: object) -> str:
    name = value if isinstance(value, str) else identifier(field, value)
    if not re.fullmatch(r"[\w.-]{1,256}", name, re.ASCII):
        raise invalid(field, "must be 1 to 256 letters, digits, underscores, dots and hyphens")
    return name
