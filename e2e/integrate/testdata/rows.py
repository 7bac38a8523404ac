"""For each event in jobs.json, writes its outbox row, or an empty string if the package refuses it."""

import json
from datetime import datetime
from pathlib import Path

from surehook import SurehookError, outbox_row


def row(tenant_id, deliver_at=None, **event):
    try:
        return outbox_row(tenant=tenant_id, deliver_at=deliver_at and datetime.fromisoformat(deliver_at), **event)
    except SurehookError:
        return ""


Path("outcomes.json").write_text(json.dumps([row(**event) for event in json.loads(Path("jobs.json").read_bytes())]))
