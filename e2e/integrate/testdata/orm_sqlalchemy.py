"""Migrates DATABASE_URL with Alembic. Each kind of connection rolls one event back and commits one with NOTE."""

import asyncio
import os
import textwrap

import pytest
import sqlalchemy as sa
from alembic.autogenerate import (
    compare_metadata,
    produce_migrations,
    render_python_code,
)
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy.dialects import mysql
from sqlalchemy.ext.asyncio import (
    AsyncSession,
    async_scoped_session,
    async_sessionmaker,
    create_async_engine,
)
from sqlalchemy.orm import Session
from surehook.sqlalchemy import enqueue, enqueue_async, enqueued, outbox_table

DRIVERS = {
    "postgres": ("postgresql+psycopg", "postgresql+asyncpg"),
    "mysql": ("mysql+pymysql", "mysql+aiomysql"),
    "sqlite": ("sqlite", "sqlite+aiosqlite"),
}
url = sa.make_url(os.environ["DATABASE_URL"].replace("sqlite://", "sqlite:///")).set(query={})
sync_driver, async_driver = DRIVERS[url.drivername]
engine = sa.create_engine(url.set(drivername=sync_driver))
metadata = sa.MetaData()
outbox_table(metadata)
metadata.create_all(engine)
if url.drivername == "postgres":
    with engine.connect() as connection:
        assert not connection.scalar(sa.text("SELECT has_table_privilege('public', 'surehook_outbox', 'INSERT')"))
metadata.drop_all(engine)
with engine.begin() as connection:
    context = MigrationContext.configure(connection, opts={"compare_server_default": True})
    revision = render_python_code(produce_migrations(context, metadata).upgrade_ops, migration_context=context)
    exec(textwrap.dedent("    " + revision), {"op": Operations(context), "sa": sa, "mysql": mysql})  # noqa: S102
    assert compare_metadata(context, metadata) == []

ids = []
with Session(engine) as session, engine.connect() as connection:
    for db in (session, connection):
        enqueue(db, "rolled.back", {}, tenant=42)
        db.rollback()
        ids.append(enqueue(db, "committed", os.environ["NOTE"], tenant=42))
        db.commit()


async def main():
    engine = create_async_engine(url.set(drivername=async_driver), poolclass=sa.NullPool)
    for factory in (engine, async_sessionmaker(engine)):
        with pytest.raises(TypeError, match="your transaction"):
            await enqueue_async(factory, "never.committed", {}, tenant=42)
    async with AsyncSession(engine) as session, engine.connect() as connection:
        for db in (session, connection, async_scoped_session(lambda: session, asyncio.current_task)):
            with pytest.raises(TypeError, match="enqueue_async"):
                enqueue(db, "never.awaited", {}, tenant=42)
            await enqueue_async(db, "rolled.back", {}, tenant=42)
            await db.rollback()
            ids.append(await enqueue_async(db, "committed", os.environ["NOTE"], tenant=42))
            await db.commit()
        assert [event.id for event in await session.run_sync(enqueued)] == ids


asyncio.run(main())
