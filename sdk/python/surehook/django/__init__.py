"""The outbox for Django. Add "surehook.django" to INSTALLED_APPS, and run `manage.py migrate`."""

from typing import Unpack

from django.apps import apps as installed_apps
from django.db import DEFAULT_DB_ALIAS, connections, router
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.transaction import TransactionManagementError

from .._events import Event, OutboxOptions, decode, encode_row

__all__ = ["enqueue", "enqueued"]


def enqueue(type: str, data: object, *, using: str | None = None, **options: Unpack[OutboxOptions]) -> str:
    """Inserts an event in the current transaction of the database `using`, and returns its ID.

    Without `using`, the routers choose the database. The call then fails if only another one is in a transaction.
    """
    row = encode_row(type, data, **options)
    connection = connections[using or _routed_alias()]
    with connection.cursor() as cursor:
        if not using:
            _check_joins_transaction(connection)
        cursor.execute("INSERT INTO surehook_outbox (event) VALUES (%s)", [row.body.decode()])
    return row.id


def enqueued(*, using: str | None = None) -> list[Event]:
    """Returns the events in the table that `enqueue` writes to, oldest first. It is meant for tests."""
    with connections[using or _routed_alias()].cursor() as cursor:
        cursor.execute("SELECT event FROM surehook_outbox ORDER BY id")
        return [decode(text) for (text,) in cursor.fetchall()]


def _routed_alias() -> str:
    try:
        model = installed_apps.get_registered_model("surehook", "OutboxRow")
    except LookupError:  # the application has created the table with SQL, so routers have no model to decide on
        return DEFAULT_DB_ALIAS
    return router.db_for_write(model)


def _check_joins_transaction(target: BaseDatabaseWrapper) -> None:
    if _in_transaction(target):
        return
    for other in connections.all(initialized_only=True):
        if _in_transaction(other) and not _between_transactions(other):
            raise TransactionManagementError(
                f"enqueue would commit the event in the database {target.alias!r}, outside the open transaction of "
                f"{other.alias!r}; pass using={other.alias!r} to join it, or using={target.alias!r} to commit at once"
            )


def _in_transaction(connection: BaseDatabaseWrapper) -> bool:
    if connection.in_atomic_block:
        # TestCase wraps every database in a block that production lacks. atomic(durable=True) ignores it in this way.
        return not all(getattr(block, "_from_testcase", False) for block in connection.atomic_blocks)
    return connection.connection is not None and not connection.autocommit


def _between_transactions(connection: BaseDatabaseWrapper) -> bool:
    """Only the driver knows whether a database with AUTOCOMMIT off has begun a transaction. MySQL's does not say."""
    if connection.in_atomic_block or connection.settings_dict["AUTOCOMMIT"]:
        return False
    if connection.vendor == "postgresql":
        return not connection.connection.info.transaction_status
    return not getattr(connection.connection, "in_transaction", True)
