import asyncio
import inspect
import json
import pickle
import re
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal
from enum import IntEnum, StrEnum
from uuid import UUID

import httpx
import pytest
from django.utils.text import format_lazy

from surehook import PLATFORM, AsyncSurehook, BatchError, Event, Surehook, SurehookError, outbox_row
from surehook.testing import capture

EPOCH = datetime.fromtimestamp(0, UTC)
CIRCULAR = []
CIRCULAR.append(CIRCULAR)


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (EPOCH.astimezone(timezone(timedelta(hours=5.5))), '"1970-01-01T00:00:00.000Z"'),
        (EPOCH + timedelta(microseconds=7), '"1970-01-01T00:00:00.000007Z"'),
        (date.min, '"0001-01-01"'),
        ((Decimal("12.50"), Decimal("1E-7"), Decimal("1E+3")), '["12.50","0.0000001","1000"]'),
        ([EPOCH.time(), format_lazy("{}!", "paid")], '["00:00:00","paid!"]'),
        (2**70, "1180591620717411303424"),
        ({UUID(int=10): True, 7: None}, '{"00000000-0000-0000-0000-00000000000a":true,"7":null}'),
        ([IntEnum("Size", "S").S, StrEnum("State", "PAID").PAID], '[1,"paid"]'),
        ("é😀\0\ud83d", '"é😀\\u0000\\ud83d"'),
    ],
    ids=ascii,
)
def test_encoding(value, text):
    assert outbox_row("a.b", value, tenant=0, id=1) == '{"id":"1","type":"a.b","tenant_id":"0","data":' + text + "}"


@pytest.mark.parametrize(
    "value",
    [float("nan"), float("-inf"), Decimal("NaN"), Decimal("1e999999999"), EPOCH.replace(tzinfo=None)]
    + [b"x", {1}, object(), {None: 1}, {1: 1, "1": 2}, CIRCULAR],
)
def test_invalid_data_is_named(value):
    with pytest.raises(SurehookError) as raised:
        outbox_row("a.b", {"lines": [value]}, tenant="acme", id="e1")
    assert raised.value.field.startswith("data.lines[0]")
    assert (raised.value.code, raised.value.event_id) == ("invalid_request", "e1")


@pytest.mark.parametrize("tenant", [None, "", False, 1.0, object(), "acme\n"])
def test_every_call_refuses_an_accidental_tenant(tenant):
    hooks = Surehook()
    calls = [
        lambda: outbox_row("a.b", {}, tenant=tenant),
        lambda: hooks.publish("a.b", {}, tenant=tenant),
        lambda: hooks.publish_batch([Event("a.b", {}, tenant=1), Event("a.b", {}, tenant=tenant)]),
        lambda: hooks.portal_url(tenant),
        lambda: hooks.endpoints.create(tenant, url="https://example.com"),
        lambda: hooks.endpoints.list(tenant),
        lambda: hooks.mcp.end(tenant=tenant, user=1),
    ]
    with capture() as events:
        for call in calls:
            with pytest.raises(SurehookError, match="tenant_id"):
                call()
    assert events == []


def test_a_platform_event_is_explicit():
    with pytest.raises(TypeError, match="tenant"):
        outbox_row("a.b", {})
    row = json.loads(outbox_row("a.b", {}, tenant=PLATFORM))
    assert row.keys() == {"id", "type", "platform", "data"}
    assert row["platform"] is True
    assert re.fullmatch(r"evt_0[0-9A-Z]{25}", row["id"])


def test_size_limits():
    assert outbox_row("a.b", "éé", tenant=1, max_event_bytes=6)
    with pytest.raises(SurehookError, match="payload_too_large: data"):
        outbox_row("a.b", "éé", tenant=1, max_event_bytes=5)
    for batch in ([Event("a.b", 1, tenant=1)] * 1001, [Event("a.b", "x" * 1_000_000, tenant=1)] * 17):
        with capture(), pytest.raises(SurehookError, match="split the batch"):
            Surehook().publish_batch(batch)


def test_capture_needs_no_settings_and_ends_with_its_block():
    hooks = Surehook(key="")
    with capture() as events:
        receipt = hooks.publish("a.b", Decimal(1), tenant=42, occurred_at=EPOCH)
        asyncio.run(AsyncSurehook(key="").publish_batch([Event("a.c", None, tenant=PLATFORM, id="e2")]))
        with pytest.raises(AssertionError, match="GET /v1/tenants/42"):
            hooks.tenants.get(42)
    assert events == [
        Event("a.b", "1", tenant="42", id=receipt.id, occurred_at=EPOCH),
        Event("a.c", None, tenant=PLATFORM, id="e2"),
    ]
    assert hooks.publish_batch([]) == []
    with pytest.raises(SurehookError, match="SUREHOOK_KEY"):
        hooks.publish("a.b", {}, tenant=42)


@pytest.mark.parametrize("settings", [{"key": "hunter2\nx"}, {"url": "http://user:hunter2@127.0.0.1:1", "key": "k"}])
def test_errors_hide_secrets_and_survive_a_task_queue(settings):
    with pytest.raises(BatchError) as raised:
        Surehook(**settings).publish_batch([Event("a.b", {}, tenant=1, id="e1")])
    pickled = pickle.dumps(raised.value)
    assert b"hunter2" not in pickled
    assert pickle.loads(pickled).results[0].event_id == "e1"


def test_both_clients_have_the_same_methods():
    def methods(client):
        return [
            (name, inspect.signature(method).parameters)
            for part in (client, client.tenants, client.endpoints, client.mcp)
            for name, method in inspect.getmembers(part, inspect.ismethod)
            if not name.startswith("_")
        ]

    assert methods(Surehook()) == methods(AsyncSurehook())


def publish_many(handle):
    hooks = AsyncSurehook(key="k", retry_for=0, http_client=httpx.AsyncClient(transport=httpx.MockTransport(handle)))

    async def publish():
        return await asyncio.gather(*(hooks.publish("a.b", i, tenant=1) for i in range(200)), return_exceptions=True)

    return asyncio.run(publish())


def test_concurrent_calls_wait_outside_httpx():
    active = set()

    async def handle(request):
        active.add(request)
        assert len(active) <= 20
        await asyncio.sleep(0)
        active.remove(request)
        return httpx.Response(202, json={"id": "e", "duplicate": False, "deliveries": 0})

    assert {receipt.id for receipt in publish_many(handle)} == {"e"}


def test_queued_calls_do_not_each_wait_for_a_hung_server():
    requests = []

    async def handle(request):
        requests.append(request)
        await asyncio.sleep(0.05)
        raise httpx.ReadTimeout("hung")

    assert {error.code for error in publish_many(handle)} == {"connection_failed"}
    assert len(requests) == 20


def test_a_portal_link_does_not_wait_out_an_outage():
    responses = [httpx.Response(503, headers={"Retry-After": "4"})]
    hooks = Surehook(key="k", http_client=httpx.Client(transport=httpx.MockTransport(lambda _: responses.pop())))
    with pytest.raises(SurehookError, match="503"):
        hooks.portal_url(1)


def test_webhook_ids_of_none_does_not_reach_every_endpoint() -> None:
    with pytest.raises(SurehookError, match="webhook_ids: must be a list"):
        outbox_row("a.b", {}, tenant=1, webhook_ids=None)  # type: ignore[arg-type]


def test_a_row_carries_a_traceparent():
    trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
    assert json.loads(outbox_row("a.b", {}, tenant=1, traceparent=trace))["traceparent"] == trace
    assert json.loads(outbox_row("a.b", {}, tenant=1, traceparent=None)).keys() == {"id", "type", "tenant_id", "data"}
    with pytest.raises(SurehookError, match="traceparent: must be a string"):
        outbox_row("a.b", {}, tenant=1, traceparent=trace.encode())
    with capture() as events:
        Surehook().publish("a.b", {}, tenant=1, traceparent=trace)
    assert [event.traceparent for event in events] == [trace]
