"""The outbox for SQLAlchemy 2."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Unpack

import sqlalchemy as sa
from sqlalchemy.dialects import mysql
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.orm import Session, scoped_session
from sqlalchemy.schema import ExecutableDDLElement
from sqlalchemy.sql.compiler import DDLCompiler, SQLCompiler

from ._events import Event, OutboxOptions, decode, encode_row
from ._grants import CLOSE_TABLE
from ._sqlalchemy_routing import TABLE_NAME, declared_tables, routed

if TYPE_CHECKING:  # the module needs greenlet, which synchronous applications may not have
    from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession, async_scoped_session

__all__ = ["enqueue", "enqueue_async", "enqueued", "outbox_table"]


def enqueue(
    db: Session | scoped_session[Any] | sa.Connection,
    type: str,
    data: object,
    *,
    table: sa.Table | None = None,
    **options: Unpack[OutboxOptions],
) -> str:
    """Inserts an event in the transaction of a session or connection, and returns its ID.

    The row goes to the table of `outbox_table`, in the database that the session binds it to.
    If there are several such tables, `table` chooses one.
    """
    if not isinstance(db, Session | scoped_session | sa.Connection):
        raise TypeError("enqueue needs a Session or Connection; with asyncio, await enqueue_async")
    row = encode_row(type, data, **options)
    with routed(db, table) as outbox:
        # Without inline, the statement returns the row's id, which needs the SELECT privilege.
        db.execute(outbox.insert().inline().values(event=row.body.decode()))
    return row.id


async def enqueue_async(
    db: AsyncSession | async_scoped_session[AsyncSession] | AsyncConnection,
    type: str,
    data: object,
    *,
    table: sa.Table | None = None,
    **options: Unpack[OutboxOptions],
) -> str:
    """Works like `enqueue`, with an AsyncSession or AsyncConnection."""
    from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession, async_scoped_session

    if isinstance(db, async_scoped_session):
        db = db()
    if not isinstance(db, AsyncSession | AsyncConnection):
        raise TypeError("enqueue_async needs the AsyncSession or AsyncConnection of your transaction")
    return await db.run_sync(enqueue, type, data, table=table, **options)


def enqueued(db: Session | scoped_session[Any] | sa.Connection, *, table: sa.Table | None = None) -> list[Event]:
    """Returns the events in the table that `enqueue` writes to, oldest first. It is meant for tests."""
    with routed(db, table) as outbox:
        return [decode(text) for text in db.scalars(sa.select(outbox.c.event).order_by(outbox.c.id))]


def outbox_table(metadata: sa.MetaData, *, schema: str | None = None) -> sa.Table:
    """Adds the outbox table to your metadata, for `enqueue`, Alembic's autogenerate and `create_all`.

    Without `schema`, the table is in the connection's default schema, even if the metadata has another.
    On PostgreSQL, creating the table also revokes the access of PUBLIC and of a data API's users.
    """
    precise_time = sa.DateTime(timezone=True).with_variant(mysql.DATETIME(fsp=6), "mysql", "mariadb")
    pending = sa.text("error IS NULL")
    refused = sa.text("error IS NOT NULL")
    table = sa.Table(
        TABLE_NAME,
        metadata,
        sa.Column("id", sa.BigInteger().with_variant(sa.Integer, "sqlite"), primary_key=True),
        sa.Column("event", sa.Text().with_variant(mysql.LONGTEXT, "mysql", "mariadb"), nullable=False),
        sa.Column("created_at", precise_time.with_variant(sa.Text, "sqlite"), nullable=False, server_default=_Now()),
        sa.Column("error", sa.String(500)),
        sa.CheckConstraint("error <> ''", name="surehook_outbox_error_check"),
        # Alembic creates every index on every database. MySQL has no partial indexes, and polls by the second.
        sa.Index("surehook_outbox_pending", "id", postgresql_where=pending, sqlite_where=pending),
        sa.Index("surehook_outbox_error", "error", "id", postgresql_where=refused, sqlite_where=refused),
        schema=schema or sa.BLANK_SCHEMA,
        sqlite_autoincrement=True,
        mysql_engine="InnoDB",
        mysql_charset="utf8mb4",
        mariadb_engine="InnoDB",
        mariadb_charset="utf8mb4",
    )
    declared_tables.append(table)
    return table


# An Alembic revision declares a table of its own, which a listener on the result of outbox_table would miss.
@sa.event.listens_for(sa.Table, "after_create")
def _close_table(table: sa.Table, connection: sa.Connection, **_: object) -> None:
    if table.name == TABLE_NAME and connection.dialect.name == "postgresql":
        connection.execute(_CloseTable(table))


class _CloseTable(ExecutableDDLElement):
    def __init__(self, table: sa.Table) -> None:
        self.table = table


@compiles(_CloseTable)
def _compile_close_table(element: _CloseTable, compiler: DDLCompiler, **_: object) -> str:
    name = compiler.preparer.format_table(element.table)
    return CLOSE_TABLE.format(table=name.replace("\\", "\\\\").replace("'", "'" * 4))  # inside two literals


class _Now(sa.ColumnElement[Any]):
    """The current time with fractions of a second, which are part of a row's identity."""

    inherit_cache = True


@compiles(_Now)
def _compile_now(_: _Now, compiler: SQLCompiler, **__: object) -> str:
    if compiler.dialect.name == "sqlite":
        return "(strftime('%Y-%m-%d %H:%M:%f', 'now'))"
    return "CURRENT_TIMESTAMP(6)"
