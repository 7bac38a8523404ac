"""Calls the API through the generated Python client. RECEIVER_URL responds with 200, or with 500 at /fail."""

import json
import os
import re
import time
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from typing import Any, TypeVar

from surehook_client import AuthenticatedClient
from surehook_client import models as m
from surehook_client.api.api_keys import create_key, list_keys, revoke_key
from surehook_client.api.audit_log import list_audit
from surehook_client.api.dead_letters import (
    bulk_replay_dead_letters,
    get_dead_letter,
    list_dead_letters,
)
from surehook_client.api.deliveries import (
    get_delivery,
    list_deliveries,
    replay_delivery,
)
from surehook_client.api.event_types import (
    get_event_type,
    import_event_types,
    list_event_types,
    put_event_type,
)
from surehook_client.api.events import (
    cancel_event,
    erase,
    get_attempt,
    get_event,
    list_event_attempts,
    list_event_deliveries,
    list_events,
    publish_event,
    publish_events,
)
from surehook_client.api.overview import (
    lanes,
    list_problems,
    list_usage,
    nodes,
    overview,
    stats,
    system,
    webhook_lane,
    webhook_pending,
)
from surehook_client.api.pages import page_docs, page_readyz
from surehook_client.api.partners import list_partners, put_partner
from surehook_client.api.portal import create_portal_link
from surehook_client.api.pull import (
    ack_events,
    get_inbox,
    list_sessions,
    open_session,
    pull_events,
)
from surehook_client.api.replays import list_replays, replay
from surehook_client.api.sentinels import (
    create_sentinel,
    delete_sentinel,
    list_sentinels,
    update_sentinel,
)
from surehook_client.api.sources import list_sources
from surehook_client.api.tenants import (
    list_tenants,
    offboard_tenant,
    put_tenant,
    update_tenant,
)
from surehook_client.api.webhooks import (
    apply_webhooks,
    check_url,
    create_webhook,
    delete_webhook,
    export_webhooks,
    get_webhook,
    list_attempts,
    list_webhooks,
    preview,
    rotate_secret,
    test_webhook,
    update_webhook,
    webhook_history,
    webhook_skipped,
    webhook_stats,
)
from surehook_client.types import UNSET, Response, Unset

T = TypeVar("T")
RECEIVER = os.environ["RECEIVER_URL"]
c = AuthenticatedClient(os.environ["SUREHOOK_URL"], os.environ["SUREHOOK_KEY"])


def normalized(value: Any) -> Any:
    """Parses the times in a JSON value, because the client formats them in its own way."""
    if isinstance(value, dict):
        return {key: normalized(inner) for key, inner in value.items()}
    if isinstance(value, list):
        return [normalized(inner) for inner in value]
    if isinstance(value, str) and re.fullmatch(r"\d{4}-\d\d-\d\dT[\d:.]+(Z|\+00:00)", value):
        return datetime.fromisoformat(value)
    return value


def parsed(response: Response[Any], model: type[T]) -> T:
    """Checks the type of a parsed response, and that parsing lost nothing."""
    assert response.parsed is not None, response
    assert normalized(response.parsed.to_dict()) == normalized(json.loads(response.content)), response
    assert isinstance(response.parsed, model), response
    return response.parsed


def eventually(read: Callable[[], list[T]]) -> T:
    """Returns the first item of a list, once it has one. The Go test has the deadline."""
    while not (items := read()):
        time.sleep(0.05)
    return items[0]


def administration() -> None:
    assert "Surehook" in str(page_docs.sync(client=c))
    assert parsed(page_readyz.sync_detailed(client=c), m.PageReadyzResponse200)["status"] == "ready"
    parsed(put_partner.sync_detailed("resale", client=c, body=m.PartnerInput(name=None)), m.PartnerView)
    tenant = m.TenantInput(name="Acme", events_days=7, quota=m.TenantInputQuotaType0(events_per_day=1000))
    assert parsed(put_tenant.sync_detailed("acme", client=c, body=tenant), m.TenantView).events_days == 7
    cleared = m.TenantPatch(events_days=0, quota=None)
    assert not parsed(update_tenant.sync_detailed("acme", client=c, body=cleared), m.TenantView).events_days
    key = parsed(create_key.sync_detailed(client=c, body=m.KeyInput(permissions=["read"], platform=True)), m.KeyCreated)
    assert key.tenant_id is None and isinstance(key.created_at, datetime)
    assert revoke_key.sync_detailed(key.id, client=c).status_code == 204
    link = create_portal_link.sync_detailed(client=c, body=m.PortalLinkInput(tenant_id="acme"))
    assert parsed(link, m.PortalLinkOutBody).url
    event_type = m.EventTypeInput(schema={"type": "object"}, example={"order": None}, validate=True)
    parsed(put_event_type.sync_detailed("order.paid", client=c, body=event_type), m.EventTypeView)
    assert parsed(get_event_type.sync_detailed("order.paid", client=c), m.EventTypeView).example == {"order": None}
    imported = m.ImportEventTypesInput(event_types=[m.ImportedEventType(name="order.sent")])
    parsed(import_event_types.sync_detailed(client=c, body=imported), m.EventTypePlan)


def publishing() -> None:
    event = m.EventInput(type_="note", tenant_id="notes", data=None)
    first = parsed(publish_event.sync_detailed(client=c, body=event, idempotency_key="k"), m.Receipt)
    assert parsed(publish_event.sync_detailed(client=c, body=event, idempotency_key="k"), m.Receipt).duplicate
    stored = parsed(get_event.sync_detailed(first.id, client=c), m.EventView)
    assert stored.data is None and stored.owner is None
    batch = m.BatchInput(events=[event, m.EventInput(type_="order.paid", data=7), event])
    results = parsed(publish_events.sync_detailed(client=c, body=batch), m.BatchOutput).results
    assert [isinstance(result.error, m.BatchError) for result in results] == [False, True, False]
    version = m.CloudEventInputSpecversion("1.0")
    cloud = m.CloudEventInput(specversion=version, id="c1", source="/s", type_="note", tenantid="notes")
    assert parsed(publish_event.sync_detailed(client=c, body=cloud), m.Receipt).id == "c1"
    cloud.id = "c2"
    output = parsed(publish_events.sync_detailed(client=c, body=m.CloudEventBatch(events=[cloud])), m.BatchOutput)
    assert output.results[0].id == "c2"
    parsed(get_event.sync_detailed("c2", client=c), m.EventView)
    event.deliver_at = datetime.now(UTC) + timedelta(days=1)
    scheduled = parsed(publish_event.sync_detailed(client=c, body=event), m.Receipt)
    parsed(cancel_event.sync_detailed(scheduled.id, client=c), m.CanceledEvent)


def pagination() -> None:
    ids: list[str] = []
    cursor: str | Unset = UNSET
    while True:
        page = parsed(list_events.sync_detailed(client=c, tenant_id="notes", limit=2, cursor=cursor), m.ListEventView)
        ids += [event.id for event in page.items]
        if not (cursor := page.next_):
            break
    assert len(set(ids)) == len(ids) == 6, ids


def errors() -> None:
    assert parsed(get_webhook.sync_detailed("whk_none", client=c), m.Problem).code == "not_found"
    invalid = parsed(publish_event.sync_detailed(client=c, body=m.EventInput(type_="", data=1)), m.Problem)
    assert invalid.errors and invalid.errors[0].path == "type"
    stranger = AuthenticatedClient(os.environ["SUREHOOK_URL"], "shk_wrong")
    assert parsed(list_events.sync_detailed(client=stranger), m.Problem).status == 401


def deliveries() -> None:
    since = datetime.now(UTC) - timedelta(hours=1)
    body = m.WebhookInput(url=RECEIVER + "/fail", tenant_id="acme", filter_="true", limits=m.Limits(attempts=1))
    hook = parsed(create_webhook.sync_detailed(client=c, body=body), m.WebhookCreated).id
    event = m.EventInput(id="e", type_="order.paid", tenant_id="acme", data={})
    assert parsed(publish_event.sync_detailed(client=c, body=event), m.Receipt).deliveries == 1
    letter = eventually(lambda: parsed(list_dead_letters.sync_detailed(client=c), m.ListDeadLetterView).items)
    parsed(get_dead_letter.sync_detailed(letter.id, client=c), m.DeadLetterView)
    attempt = parsed(list_event_attempts.sync_detailed("e", client=c), m.ListAttemptView).items[0]
    assert parsed(get_attempt.sync_detailed("e", attempt.id, client=c), m.AttemptDetail).http_status == 500
    assert parsed(get_delivery.sync_detailed(hook, "e", client=c), m.DeliveryView).next_attempt_at is None
    assert parsed(list_attempts.sync_detailed(hook, client=c, since=since), m.ListAttemptView).items
    dead = list_deliveries.sync_detailed(client=c, webhook_id=hook, status=m.ListDeliveriesStatus.DEAD)
    assert parsed(dead, m.ListDeliveryView).items
    parsed(list_event_deliveries.sync_detailed("e", client=c), m.ListDeliveryView)
    patch = m.WebhookPatch(url=RECEIVER, clear=["filter"], limits=None)
    assert not parsed(update_webhook.sync_detailed(hook, client=c, body=patch), m.WebhookView).filter_
    assert parsed(test_webhook.sync_detailed(hook, client=c), m.TestResult).error is None
    bulk = bulk_replay_dead_letters.sync_detailed(client=c, body=m.BulkReplayInput(webhook_id=hook))
    assert parsed(bulk, m.BulkReplayResult).queued == 1
    succeeded = m.ListDeliveriesStatus.SUCCEEDED
    eventually(
        lambda: (
            parsed(list_deliveries.sync_detailed(client=c, webhook_id=hook, status=succeeded), m.ListDeliveryView).items
        )
    )
    parsed(replay_delivery.sync_detailed(hook, "e", client=c), m.Queued)
    parsed(replay.sync_detailed(hook, client=c, body=m.ReplayInput(since=since, background=True)), m.Queued)
    parsed(rotate_secret.sync_detailed(hook, client=c, body=m.RotateInBody()), m.SecretOutBody)
    parsed(check_url.sync_detailed(client=c, body=m.CheckURLInBody(url=RECEIVER)), m.CheckURLOutBody)
    parsed(preview.sync_detailed(client=c, body=m.PreviewInput(webhook_id=hook, event_id="e")), m.PreviewResult)
    parsed(webhook_history.sync_detailed(hook, client=c), m.ListHistoryView)
    parsed(webhook_lane.sync_detailed(hook, client=c), m.LaneOutBody)
    parsed(webhook_pending.sync_detailed(hook, client=c), m.PendingOutBody)
    parsed(webhook_skipped.sync_detailed(hook, client=c), m.SkippedView)
    parsed(webhook_stats.sync_detailed(hook, client=c), m.StatsOutBody)
    plan = m.ApplyWebhooksInput(endpoints=[m.AppliedWebhook(uid="a", url=RECEIVER, tenant_id="other")])
    parsed(apply_webhooks.sync_detailed(client=c, body=plan), m.WebhookPlan)
    assert parsed(export_webhooks.sync_detailed(client=c), m.WebhookExport).endpoints


def pulling() -> None:
    body = m.WebhookInput(target=m.WebhookInputTarget.PULL, tenant_id="pull")
    hook = parsed(create_webhook.sync_detailed(client=c, body=body), m.WebhookCreated).id
    publish_event.sync(client=c, body=m.EventInput(type_="note", tenant_id="pull", data=[1]))
    item = eventually(lambda: parsed(pull_events.sync_detailed(hook, client=c), m.PullView).items)
    parsed(ack_events.sync_detailed(hook, client=c, body=m.AckWebhookInBody(cursor=item.cursor)), m.AckedOutBody)
    parsed(get_inbox.sync_detailed(hook, client=c), m.InboxView)
    assert delete_webhook.sync_detailed(hook, client=c).status_code == 204
    parsed(open_session.sync_detailed("s", client=c), m.PullSessionView)
    watch = m.SentinelInput(subject="build:1", session_id="s", until=m.SentinelInputUntilType0.NEVER)
    sentinel = parsed(create_sentinel.sync_detailed(client=c, body=watch), m.View).id
    pause = m.SentinelPatch(status=m.SentinelPatchStatus.PAUSED)
    parsed(update_sentinel.sync_detailed(sentinel, client=c, body=pause), m.View)
    parsed(list_sentinels.sync_detailed(client=c), m.SentinelsOutBody)
    parsed(delete_sentinel.sync_detailed(sentinel, client=c), m.SentinelGoneBody)


def lists() -> None:
    for operation in (
        *(lanes, list_audit, list_event_types, list_keys, list_partners, list_problems, list_replays, list_sessions),
        *(list_sources, list_tenants, list_usage, list_webhooks, nodes, overview, stats, system),
    ):
        response = operation.sync_detailed(client=c)
        assert not isinstance(parsed(response, object), m.Problem), response


for step in (administration, publishing, pagination, errors, deliveries, pulling, lists):
    step()
parsed(erase.sync_detailed(client=c, body=m.EraseInput(tenant_id="notes")), m.EraseOutput)
parsed(offboard_tenant.sync_detailed("acme", client=c), m.OffboardedTenant)
