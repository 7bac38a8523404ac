"""Publish events to Surehook, directly or from a database transaction."""

from ._async import AsyncSurehook
from ._errors import BatchError, SurehookError
from ._events import Event, outbox_row
from ._sync import Surehook
from ._types import Endpoint, Receipt, Tenant
from ._values import PLATFORM

__all__ = [
    "PLATFORM",
    "AsyncSurehook",
    "BatchError",
    "Endpoint",
    "Event",
    "Receipt",
    "Surehook",
    "SurehookError",
    "Tenant",
    "outbox_row",
]
