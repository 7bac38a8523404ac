# Django's fields are generic only in its stubs, so reading unquoted annotations would fail.
# ruff: noqa: UP037

from datetime import datetime

from django.db import models
from django.db.models.functions import Now


class OutboxRow(models.Model):
    """Makes the test runner empty the table, and create it if migrations are off. Write to it with `enqueue`."""

    id: "models.BigAutoField[int, int]" = models.BigAutoField(primary_key=True)
    event: "models.TextField[str, str]" = models.TextField()
    created_at: "models.DateTimeField[datetime, datetime]" = models.DateTimeField(db_default=Now())
    error: "models.CharField[str | None, str | None]" = models.CharField(max_length=500, null=True)

    class Meta:
        db_table = "surehook_outbox"
        default_permissions = ()
