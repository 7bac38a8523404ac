"""Runs a snippet of the manual in a transaction, with an integer tenant and with a UUID.

    python drivers.py DRIVER SNIPPET
"""

import json
import os
import sys
import uuid

import psycopg

driver, snippet = sys.argv[1:]
url = os.environ["DATABASE_URL"]


def enqueue(**names):
    for tenant in 42, uuid.UUID(int=7):
        exec(snippet, {"json": json, "data": {"order": 17, "note": "100% 'é'"}, "tenant": tenant, "order": 17, **names})  # noqa: S102 (the snippet is the code under test)


if driver == "psycopg":
    with psycopg.connect(url) as conn:
        enqueue(conn=conn)
elif driver == "Django":
    from django.conf import settings
    from django.db import connection, transaction

    options = psycopg.conninfo.conninfo_to_dict(url)
    settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}})
    with transaction.atomic():
        enqueue(connection=connection)
else:
    from sqlalchemy import create_engine, text
    from sqlalchemy.orm import Session

    engine = create_engine("postgresql+psycopg://", creator=lambda: psycopg.connect(url))
    with Session(engine) as session, session.begin():
        enqueue(session=session, text=text)
