"""Encodes Python values. The TypeScript package follows the same rules."""

import json
import math
import re
import sys
from collections.abc import Mapping
from datetime import UTC, date, datetime, time
from decimal import Decimal
from enum import Enum
from typing import Final
from uuid import UUID

from ._errors import invalid

MAX_DEPTH = 200
MAX_EXPONENT = 1000

ID = str | int | UUID  # isinstance refuses an alias made by a type statement


class Platform(Enum):
    PLATFORM = None


PLATFORM: Final = Platform.PLATFORM
"""As a tenant, it marks an event or endpoint that belongs to no customer."""


def identifier(field: str, value: object) -> str:
    if isinstance(value, Enum):
        value = value.value
    if isinstance(value, bool) or not isinstance(value, ID):
        raise invalid(field, f"must be a string, an integer or a UUID, not {type(value).__name__}")
    text = str(value)
    if not re.fullmatch(r"[!-~]{1,200}", text):
        raise invalid(field, "must be 1 to 200 printable ASCII characters without spaces")
    return text


def tenant_field(tenant: object) -> dict[str, str | bool]:
    if tenant is PLATFORM:
        return {"platform": True}
    if tenant is None:
        raise invalid("tenant_id", "is None; pass a customer's ID, or PLATFORM if no customer is meant")
    return {"tenant_id": identifier("tenant_id", tenant)}


def timestamp(field: str, value: object) -> str:
    if not isinstance(value, datetime) or value.utcoffset() is None:
        raise invalid(field, "must be a datetime with a time zone; astimezone() adds the local one")
    precision = "microseconds" if value.microsecond % 1000 else "milliseconds"
    return value.astimezone(UTC).isoformat(timespec=precision).replace("+00:00", "Z")


def to_json(field: str, value: object) -> bytes:
    text = json.dumps(plain(field, value), ensure_ascii=False, separators=(",", ":"))
    # UTF-8 cannot encode half a surrogate pair. Its replacement is also its JSON escape.
    return text.encode(errors="backslashreplace")


def plain(field: str, value: object, depth: int = 0) -> object:
    """Converts a value to the types that JSON has."""
    if depth > MAX_DEPTH:
        raise invalid(field, f"is circular, or nested more than {MAX_DEPTH} levels deep")
    match value:
        case Enum():
            return plain(field, value.value, depth + 1)
        case float() if not math.isfinite(value):
            raise invalid(field, "must be a finite number")
        case None | str() | int() | float():
            return value
        case Decimal():
            return _decimal(field, value)
        case datetime():
            return timestamp(field, value)
        case date() | time() | UUID():
            return str(value)
        case list() | tuple():
            return [plain(f"{field}[{i}]", item, depth + 1) for i, item in enumerate(value)]
        case Mapping():
            return _object(field, value, depth)
    if _is_lazy_text(value):
        return str(value)
    raise invalid(field, f"has the type {type(value).__name__}; convert it to a dict, list, string or number")


def _is_lazy_text(value: object) -> bool:
    """Recognizes the result of gettext_lazy or reverse_lazy without importing Django."""
    functional = sys.modules.get("django.utils.functional")
    return functional is not None and isinstance(value, functional.Promise)


def _decimal(field: str, value: Decimal) -> str:
    if not value.is_finite():
        raise invalid(field, "must be a finite number")
    if abs(value.adjusted()) > MAX_EXPONENT:
        raise invalid(field, f"must have an exponent from -{MAX_EXPONENT} to {MAX_EXPONENT}")
    return format(value, "f")


def _object(field: str, value: Mapping[object, object], depth: int) -> dict[str, object]:
    members = {}
    for key, item in value.items():
        name = plain(field, key, depth + 1)
        if isinstance(name, bool) or not isinstance(name, str | int):
            raise invalid(field, f"has a key of the type {type(key).__name__}")
        members[str(name)] = plain(f"{field}.{name}".removeprefix("."), item, depth + 1)
    if len(members) < len(value):
        raise invalid(field, "has two keys with the same text")
    return members
