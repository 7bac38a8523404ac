"""Migrates DATABASE_URL, rolls one event back and commits one. Its data is NOTE."""

import io
import os
import subprocess
from contextlib import suppress
from urllib.parse import urlsplit

import django
import pymysql
from django.conf import settings
from django.core.management import call_command
from django.db import transaction
from surehook.django import enqueue, enqueued

pymysql.install_as_MySQLdb()
url = urlsplit(os.environ["DATABASE_URL"])
database = {
    "ENGINE": "django.db.backends." + {"postgres": "postgresql", "mysql": "mysql", "sqlite": "sqlite3"}[url.scheme],
    "NAME": url.path if url.scheme == "sqlite" else url.path[1:],
    "USER": url.username,
    "PASSWORD": url.password,
    "HOST": url.hostname,
    "PORT": url.port,
}
settings.configure(INSTALLED_APPS=["surehook.django"], DATABASES={"default": database})
django.setup()

call_command("makemigrations", "--check")
migrations = [call_command("sqlmigrate", "surehook", name, stdout=io.StringIO()) for name in ("0001", "0002")]
migration = "".join(line for line in "\n".join(migrations).splitlines() if not line.startswith(("--", "BEGIN;", "COMMIT;")))
schema = subprocess.check_output(["surehook", "outbox", "schema", url.scheme], text=True)
schema = "".join(line for line in schema.splitlines() if not line.startswith("--"))
assert "".join(schema.split()) in "".join(migration.split()), f"the migration differs from the command: {migration}"
for arguments in ([], ["surehook", "zero"], [], ["--fake", "surehook", "zero"], ["--fake-initial"]):
    call_command("migrate", *arguments)

enqueue("flushed", {}, tenant=42)
call_command("flush", "--no-input")  # as after a TransactionTestCase
with transaction.atomic():
    id = enqueue("committed", os.environ["NOTE"], tenant=42)
    with suppress(KeyError), transaction.atomic():
        enqueue("rolled.back", {}, tenant=42)
        raise KeyError
assert [event.id for event in enqueued()] == [id]
