"""Checks where enqueue writes in a project with two databases."""

import subprocess
import sys
import unittest
from contextlib import suppress
from unittest import mock

import django
from django.conf import settings
from django.core.management import call_command
from django.db import connections, transaction
from django.test import TestCase, TransactionTestCase, override_settings
from surehook.django import enqueue, enqueued

ALIASES = {"default", "shop"}
settings.configure(
    INSTALLED_APPS=["surehook.django"],
    DATABASES={alias: {"ENGINE": "django.db.backends.sqlite3", "NAME": alias + ".db"} for alias in ALIASES},
)
django.setup()
for alias in ALIASES:
    call_command("migrate", database=alias, verbosity=0)


class ToShop:
    def db_for_write(self, model: type, **hints: object) -> str:
        return "shop"

    def db_for_read(self, model: type, **hints: object) -> str:
        return "default"


def stored() -> dict[str, list[str]]:
    return {alias: [event.type for event in events] for alias in ALIASES if (events := enqueued(using=alias))}


class Cases:
    """These hold in production, and in the atomic blocks of a TestCase."""

    @override_settings(DATABASE_ROUTERS=[ToShop()])
    def test_follows_the_router(self) -> None:
        with suppress(KeyError), transaction.atomic(using="shop"):
            enqueue("rolled.back", {}, tenant=1)
            raise KeyError
        with transaction.atomic(using="shop"), transaction.atomic():
            enqueue("committed", {}, tenant=1)
        enqueue("alone", {}, tenant=1)
        assert stored() == {"shop": ["committed", "alone"]}
        assert [event.type for event in enqueued()] == ["committed", "alone"]

    def test_fails_outside_the_open_transaction(self) -> None:
        for routers, other in ([], "shop"), ([ToShop()], "default"):
            with (
                override_settings(DATABASE_ROUTERS=routers),
                transaction.atomic(using=other),
                unittest.TestCase().assertRaisesRegex(transaction.TransactionManagementError, f"using='{other}'"),
            ):
                enqueue("refused", {}, tenant=1)
        assert stored() == {}

    @override_settings(DATABASE_ROUTERS=[ToShop()])
    def test_using_decides(self) -> None:
        with transaction.atomic(using="shop"):
            enqueue("chosen", {}, tenant=1, using="default")
        assert stored() == {"default": ["chosen"]}


class InTestCase(Cases, TestCase):
    databases = ALIASES


class InProduction(Cases, TransactionTestCase):
    databases = ALIASES

    def test_notices_a_manual_transaction(self) -> None:
        transaction.set_autocommit(False, using="shop")
        self.addCleanup(transaction.set_autocommit, True, using="shop")
        with self.assertRaisesRegex(transaction.TransactionManagementError, "using='shop'"):
            enqueue("refused", {}, tenant=1)

    def test_a_database_without_autocommit_counts_only_in_a_transaction(self) -> None:
        transaction.set_autocommit(False, using="shop")
        self.addCleanup(transaction.set_autocommit, True, using="shop")
        with mock.patch.dict(connections["shop"].settings_dict, AUTOCOMMIT=False):
            enqueue("begins", {}, tenant=1, using="shop")
            with self.assertRaisesRegex(transaction.TransactionManagementError, "using='shop'"):
                enqueue("refused", {}, tenant=1)
            transaction.commit(using="shop")
            enqueue("alone", {}, tenant=1)
        assert stored() == {"shop": ["begins"], "default": ["alone"]}

    def test_a_table_from_sql_needs_no_installed_app(self) -> None:
        program = f"""if True:
            import django.conf, surehook.django
            django.conf.settings.configure(DATABASES={settings.DATABASES!r})
            django.setup()
            surehook.django.enqueue("alone", {{}}, tenant=1)"""
        subprocess.run([sys.executable, "-c", program], check=True)
        assert stored() == {"default": ["alone"]}


if __name__ == "__main__":
    unittest.main()
