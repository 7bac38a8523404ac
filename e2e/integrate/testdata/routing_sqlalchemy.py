"""Checks where enqueue writes. MAIN_URL and SHOP_URL are empty PostgreSQL databases."""

import asyncio
import os
import secrets
from collections.abc import Callable, Iterator
from typing import Any

import pytest
import sqlalchemy as sa
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from sqlalchemy.exc import InvalidRequestError, ProgrammingError
from sqlalchemy.ext.asyncio import (
    async_scoped_session,
    async_sessionmaker,
    create_async_engine,
)
from sqlalchemy.orm import (
    DeclarativeBase,
    Mapped,
    Session,
    mapped_column,
    scoped_session,
    sessionmaker,
)
from surehook._sqlalchemy_routing import declared_tables
from surehook.sqlalchemy import enqueue, enqueue_async, enqueued, outbox_table

main, shop = (
    sa.create_engine(
        sa.make_url(os.environ[name]).set(drivername="postgresql+psycopg", query={}), poolclass=sa.NullPool
    )
    for name in ("MAIN_URL", "SHOP_URL")
)


class App:
    """An application's models, with their tables in both databases."""

    def __init__(self, metadata_schema: str | None = None, **outbox_options: str) -> None:
        class Base(DeclarativeBase):
            metadata = sa.MetaData(schema=metadata_schema)

        class Order(Base):
            __tablename__ = "orders"
            id: Mapped[int] = mapped_column(primary_key=True)

        self.base = Base
        self.order = Order
        self.outbox = outbox_table(Base.metadata, **outbox_options)
        for engine in (main, shop):
            Base.metadata.create_all(engine)


@pytest.fixture(autouse=True)
def new_process() -> Iterator[None]:
    for engine in (main, shop):
        with engine.begin() as connection:
            for schema in ("public", "north"):
                connection.exec_driver_sql(f"DROP SCHEMA IF EXISTS {schema} CASCADE; CREATE SCHEMA {schema}")
    yield
    declared_tables.clear()


def stored() -> dict[str, int]:
    """Counts the committed rows of each outbox table that has any."""
    counts = {}
    for name, engine in {"main": main, "shop": shop}.items():
        with engine.connect() as connection:
            for schema in ("public", "north"):
                if sa.inspect(connection).has_table("surehook_outbox", schema):
                    counts[f"{name}.{schema}"] = connection.scalar(
                        sa.text(f"SELECT count(*) FROM {schema}.surehook_outbox")
                    )
    return {place: count for place, count in counts.items() if count}


def check(db: Any, place: str, **options: Any) -> None:
    enqueue(db, "rolled.back", {}, tenant=1, **options)
    db.rollback()
    id = enqueue(db, "committed", {}, tenant=1, **options)
    db.commit()
    events = enqueued(db, **options)
    db.close()
    assert stored() == {place: 1}
    assert [event.id for event in events] == [id]


class ByTable(Session):
    def get_bind(self, mapper: Any = None, clause: Any = None) -> sa.Engine:  # type: ignore[override]
        return shop if any(isinstance(each, sa.Table) for each in sa.sql.visitors.iterate(clause)) else main


class WithReplica(Session):
    """The example in SQLAlchemy's manual, with main as the replica."""

    def get_bind(self, mapper: Any = None, clause: Any = None) -> sa.Engine:  # type: ignore[override]
        return shop if self._flushing or isinstance(clause, sa.Update | sa.Delete) else main


SESSIONS: dict[str, Callable[[App], Any]] = {
    "table": lambda app: Session(main, binds={app.outbox: shop}),
    "table before base": lambda app: Session(binds={app.base: main, app.outbox: shop}),
    "base": lambda app: Session(main, binds={app.base: shop}),
    "only base": lambda app: Session(binds={app.base: shop}),
    "another model": lambda app: Session(shop, binds={app.order: main}),
    "scoped": lambda app: scoped_session(sessionmaker(main, binds={app.base: shop})),
    "get_bind by table": lambda _: ByTable(),
    "get_bind with a replica": lambda _: WithReplica(),
    "connection": lambda _: shop.connect(),
}


@pytest.mark.parametrize("name", SESSIONS)
def test_follows_the_bind(name: str) -> None:
    check(SESSIONS[name](App()), "shop.public")


@pytest.mark.parametrize("scoped", [False, True])
def test_follows_the_bind_with_asyncio(scoped: bool) -> None:
    engine = create_async_engine(shop.url.set(drivername="postgresql+asyncpg"), poolclass=sa.NullPool)

    async def run() -> None:
        sessions = async_scoped_session(async_sessionmaker(binds={App().base: engine}), asyncio.current_task)
        async with sessions() as session, session.begin():
            await enqueue_async(sessions if scoped else session, "committed", {}, tenant=1)

    asyncio.run(run())
    assert stored() == {"shop.public": 1}


def test_a_connection_overrides_the_binds() -> None:
    app = App()
    with Session(main, binds={app.order: shop}) as session, session.begin():
        enqueue(session.connection(bind_arguments={"mapper": app.order}), "committed", {}, tenant=1)
    assert stored() == {"shop.public": 1}


@pytest.mark.parametrize("open_db", [Session, sa.Engine.connect])
def test_follows_schema_translation(open_db: Callable[[sa.Engine], Any]) -> None:
    north = shop.execution_options(schema_translate_map={None: "north"})
    App().base.metadata.create_all(north)
    check(open_db(north), "shop.north")


def test_an_explicit_schema_is_used() -> None:
    App("north", schema="north")
    check(Session(shop), "shop.north")


def test_an_existing_table_stays_outside_the_schema_of_the_metadata() -> None:
    outbox_table(sa.MetaData()).create(shop)
    app = App("north")
    check(Session(shop), "shop.public")
    with shop.connect() as connection:
        context = MigrationContext.configure(connection, opts={"include_schemas": True})
        assert compare_metadata(context, app.base.metadata) == []


def test_a_table_from_sql_needs_no_declaration() -> None:
    with shop.begin() as connection:
        connection.exec_driver_sql("CREATE TABLE surehook_outbox (id serial, event text)")
    check(Session(shop.execution_options(schema_translate_map={None: "north"})), "shop.public")


def test_a_session_finds_its_table_among_several() -> None:
    apps = [App(), App(), App()]
    check(Session(binds={apps[1].base: shop}), "shop.public")


def test_tables_in_several_databases_need_a_choice() -> None:
    first, second = App(), App()
    with Session(binds={first.base: main, second.base: shop}) as session:
        with pytest.raises(InvalidRequestError, match="table="):
            enqueue(session, "ambiguous", {}, tenant=1)
        session.commit()
        check(session, "shop.public", table=second.outbox)


@pytest.mark.parametrize("open_db", [Session, sa.Engine.connect])
def test_tables_in_several_schemas_need_a_choice(open_db: Callable[[sa.Engine], Any]) -> None:
    App()
    north = App("north", schema="north")
    with open_db(shop) as db:
        with pytest.raises(InvalidRequestError, match="table="):
            enqueue(db, "ambiguous", {}, tenant=1)
        db.commit()
        check(db, "shop.north", table=north.outbox)


def test_bases_that_share_the_metadata_need_a_choice() -> None:
    app = App()

    class Other(DeclarativeBase):
        metadata = app.base.metadata

    with Session(binds={app.base: main, Other: shop}) as session, session.begin():
        with pytest.raises(InvalidRequestError, match="binds"):
            enqueue(session, "ambiguous", {}, tenant=1)
        assert not session.connection(bind_arguments={"bind": main}).scalar(sa.select(app.outbox))
    assert stored() == {}


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(
    "hook", ["before_flush", "after_flush", "after_flush_postexec", "before_insert", "after_insert"]
)
def test_joins_the_transaction_in_a_flush_hook(hook: str) -> None:
    app = App()
    with Session(binds={app.base: shop}) as session:
        if "flush" in hook:
            sa.event.listen(session, hook, lambda db, *_: enqueue(db, "order.created", {}, tenant=1))
        else:
            sa.event.listen(app.order, hook, lambda *_: enqueue(session, "order.created", {}, tenant=1))
        for end in (session.rollback, session.commit):
            session.add(app.order())
            session.flush()
            end()
    assert stored() == {"shop.public": 1}


def test_flushes_pending_changes_first() -> None:
    app = App()
    with Session(shop) as session:
        for _ in range(2):
            session.add(app.order())
            enqueue(session, "order.created", {}, tenant=1)
            assert not session.new


def test_needs_only_the_insert_privilege() -> None:
    App()
    role = "writer_" + secrets.token_hex(8)
    with shop.connect() as connection:  # the rollback drops the role
        connection.exec_driver_sql(f"""CREATE ROLE {role}; GRANT USAGE ON SCHEMA public TO {role};
            GRANT USAGE ON surehook_outbox_id_seq TO {role}; GRANT INSERT ON surehook_outbox TO {role}; SET ROLE {role}""")
        enqueue(connection, "order.created", {}, tenant=1)
        with pytest.raises(ProgrammingError, match="permission denied"):
            enqueued(connection)
