"""The outbox for Django. Add "surehook.django" to INSTALLED_APPS, and run `manage.py migrate`."""

from typing import Unpack

from django.db import DEFAULT_DB_ALIAS, connections

from .._events import Event, OutboxOptions, decode, encode_row

__all__ = ["enqueue", "enqueued"]


def enqueue(type: str, data: object, *, using: str | None = None, **options: Unpack[OutboxOptions]) -> str:
    """Inserts an event in the current transaction of the database `using`, and returns its ID."""
    row = encode_row(type, data, **options)
    with connections[using or DEFAULT_DB_ALIAS].cursor() as cursor:
        cursor.execute("INSERT INTO surehook_outbox (event) VALUES (%s)", [row.body.decode()])
    return row.id


def enqueued(*, using: str | None = None) -> list[Event]:
    """Returns the events in the outbox table, oldest first. It is meant for tests."""
    with connections[using or DEFAULT_DB_ALIAS].cursor() as cursor:
        cursor.execute("SELECT event FROM surehook_outbox ORDER BY id")
        return [decode(text) for (text,) in cursor.fetchall()]
