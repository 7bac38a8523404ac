from django.db import migrations, router
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import ProjectState

from ..._grants import CLOSE_TABLE


class CloseOutbox(migrations.RunSQL):
    """Revokes the access of PUBLIC and of a data API's users. Row security could fail the application's inserts."""

    def database_forwards(
        self, app_label: str, schema_editor: BaseDatabaseSchemaEditor, from_state: ProjectState, to_state: ProjectState
    ) -> None:
        connection = schema_editor.connection
        model = to_state.apps.get_model(app_label, "OutboxRow")
        if connection.vendor == "postgresql" and router.allow_migrate_model(connection.alias, model):
            schema_editor.execute(CLOSE_TABLE.format(table="surehook_outbox"), params=None)


class Migration(migrations.Migration):
    dependencies = (("surehook", "0001_initial"),)
    operations = (CloseOutbox(migrations.RunSQL.noop, reverse_sql=migrations.RunSQL.noop),)
