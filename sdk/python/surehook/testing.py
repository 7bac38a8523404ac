"""Test an application without a server. For the outbox, see `enqueued` in surehook.django and surehook.sqlalchemy."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from urllib.parse import urlencode

from ._calls import Call
from ._events import Event, decode
from ._transport import interceptors

__all__ = ["capture"]


@contextmanager
def capture() -> Iterator[list[Event]]:
    """Collects the events that any client in this process publishes, and sends nothing.

    Events are validated and encoded as usual. `portal_url` returns a placeholder, and other calls fail.
    """
    events: list[Event] = []

    def respond(call: Call[Any]) -> object:
        if call.path == "/v1/portal-links":
            tenant = json.loads(call.body or "{}")["tenant_id"]
            return {"url": "https://surehook.invalid/portal/open?" + urlencode({"tenant": tenant})}
        if not call.events:
            raise AssertionError(f"capture() does not simulate {call.method} {call.path}; mock that method")
        events.extend(decode(event.body) for event in call.events)
        receipts = [{"id": event.id, "duplicate": False, "deliveries": 0} for event in call.events]
        return receipts[0] if call.path == "/v1/events" else {"results": receipts}

    interceptors.append(respond)
    try:
        yield events
    finally:
        interceptors.remove(respond)
