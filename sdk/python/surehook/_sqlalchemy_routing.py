"""Finds the outbox table and its database for a SQLAlchemy session or connection."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Any

import sqlalchemy as sa
from sqlalchemy.exc import InvalidRequestError, UnboundExecutionError
from sqlalchemy.orm import Session, scoped_session

TABLE_NAME = "surehook_outbox"

# The results of outbox_table. Weak references would let the garbage collector change where events go.
declared_tables: list[sa.Table] = []

# For an application that creates the table with SQL. No bind or schema translation applies to it.
_UNDECLARED = sa.table(TABLE_NAME, sa.column("id"), sa.column("event", sa.Text))


@contextmanager
def routed(db: Session | scoped_session[Any] | sa.Connection, table: sa.Table | None) -> Iterator[sa.TableClause]:
    """Yields the outbox table. In the block, `db` routes statements on it as it routes the inserts of a flush."""
    tables = declared_tables if table is None else [table]
    if isinstance(db, sa.Connection):
        yield _only({(db, each.schema): each for each in tables})
        return
    session = db() if isinstance(db, scoped_session) else db
    in_flush_hook = session._flushing  # SQLAlchemy has no public name for this
    if session.autoflush and not in_flush_hook:
        session.flush()  # pending updates must lock their rows first, to keep an owner's events in order
    session._flushing = True  # the get_bind in SQLAlchemy's manual reads this to choose the primary over a replica
    try:
        yield _session_table(session, tables)
    finally:
        session._flushing = in_flush_hook


def _session_table(session: Session, tables: list[sa.Table]) -> sa.TableClause:
    for table in tables:
        _inherit_bind(session, table)
    if len(tables) == 1:
        return tables[0]
    destinations: dict[tuple[object, str | None], sa.Table] = {}
    for table in tables:
        with suppress(UnboundExecutionError):  # the table belongs to other sessions
            destinations[session.get_bind(clause=table.insert()), table.schema] = table
    return _only(destinations)


def _inherit_bind(session: Session, table: sa.Table) -> None:
    """Binds the table like the declarative base that owns its metadata. SQLAlchemy does so only for mapped classes."""
    binds = getattr(session, "binds", None) or vars(session).get("_Session__binds", {})  # private in SQLAlchemy 2.0
    if table in binds:
        return
    inherited = {bind for key, bind in binds.items() if _is_base_of(key, table)}
    if len(inherited) > 1:
        raise InvalidRequestError(
            f"the metadata of {table} belongs to bases that are bound to different databases; "
            "add the table to the session's binds, or pass a connection"
        )
    if inherited:
        session.bind_table(table, inherited.pop())


def _is_base_of(key: object, table: sa.Table) -> bool:
    # A model also has the attribute, but only by inheritance.
    return isinstance(key, type) and vars(key).get("metadata") is table.metadata


def _only(destinations: Mapping[tuple[object, str | None], sa.Table]) -> sa.TableClause:
    """Returns the table of the only destination, which is a database and a schema."""
    if len(destinations) > 1:
        raise InvalidRequestError(
            "there are outbox tables in several databases or schemas; "
            "pass table= with the result of outbox_table that belongs to this transaction"
        )
    return next(iter(destinations.values()), _UNDECLARED)
