"""These tests need a new server in SUREHOOK_URL, and its admin key. e2e/integrate runs them."""

import asyncio
import dataclasses
import inspect
import os
import typing
from collections.abc import Mapping, Sequence
from types import NoneType, UnionType
from uuid import uuid4

import httpx
import pytest

from surehook import PLATFORM, AsyncSurehook, Event, Surehook, SurehookError, _types

URL = "http://127.0.0.1:1/hook"
JSON_TYPES = {str: "string", int: "integer", bool: "boolean", NoneType: "null"}
JSON_TYPES |= {list: "array", Sequence: "array", dict: "object", Mapping: "object"}
SCHEMAS = {
    _types.Receipt: "Receipt",
    _types.Tenant: "TenantView",
    _types.Endpoint: "WebhookCreated",
    _types.TenantFields: "TenantPatch",
    _types.NewEndpoint: "WebhookInput",
    _types.EndpointChanges: "WebhookPatch",
    _types.PortalOptions: "PortalLinkInput",
    _types.MCPOptions: "ForwardedMCPCall",
    _types.MCPError: "MCPError",
}


def done(result):
    """Completes a call of either client. Each asynchronous one gets a new event loop."""

    async def collect():
        return [item async for item in result]

    if inspect.isasyncgen(result):
        return asyncio.run(collect())
    return asyncio.run(result) if inspect.iscoroutine(result) else result


def check_type(annotation, schema, nullable):
    origin = typing.get_origin(annotation) or annotation
    arguments = typing.get_args(annotation)
    if origin in (UnionType, typing.Union):
        for member in arguments:
            check_type(member, schema, nullable)
    elif origin is typing.Literal:
        assert set(arguments) == set(schema["enum"])
    elif origin is not NoneType or not nullable:
        assert JSON_TYPES[origin] in schema["type"]
    if origin in (list, Sequence):
        check_type(arguments[0], schema["items"], False)


def test_fields_match_the_openapi_document():
    schemas = Surehook().request("GET", "/openapi.json")["components"]["schemas"]
    event_fields = {field.name for field in dataclasses.fields(Event)} ^ {"tenant", "tenant_id", "platform"}
    assert event_fields == schemas["EventInput"]["properties"].keys()
    assert {"tenant_id", *_types.PortalOptions.__annotations__} == schemas["PortalLinkInput"]["properties"].keys()
    for model, name in SCHEMAS.items():
        for field, annotation in typing.get_type_hints(model).items():
            schema = schemas[name]["properties"][field]
            is_response = dataclasses.is_dataclass(model)
            check_type(annotation, schema, nullable=is_response)
            if is_response:
                needed = inspect.signature(model).parameters[field].default is inspect.Parameter.empty
                assert needed == (field in schemas[name]["required"]), f"{name}.{field}"
                assert "null" not in schema["type"] or NoneType in typing.get_args(annotation), f"{name}.{field}"


@pytest.fixture(params=[Surehook, AsyncSurehook])
def hooks(request):
    return request.param()


def test_tenants(hooks):
    for id in (uuid4(), 42, "..", "/", "a/b?c#d%"):
        done(hooks.tenants.upsert(id, name="Acme", contact_emails=["ops@example.com"]))
        done(hooks.tenants.upsert(id, metadata={"plan": "pro"}))
        tenant = done(hooks.tenants.get(id))
        assert (tenant.id, tenant.name, tenant.metadata) == (str(id), "Acme", {"plan": "pro"})
        assert tenant in done(hooks.tenants.list())
        done(hooks.tenants.delete(id))
        with pytest.raises(SurehookError, match="not_found"):
            done(hooks.tenants.get(id))


def test_endpoints(hooks):
    tenant = uuid4()
    created = done(hooks.endpoints.create(tenant, url=URL, event_types=["never.sent"]))
    assert created.secret not in repr(created)
    assert done(hooks.endpoints.rotate_secret(created.id)).startswith("whsec_")
    assert done(hooks.request("GET", f"/v1/webhooks/{created.id}"))["previous_secret_until"]
    done(hooks.endpoints.rotate_secret(created.id, overlap_hours=0))
    assert not done(hooks.request("GET", f"/v1/webhooks/{created.id}"))["previous_secret_until"]
    assert not done(hooks.endpoints.update(created.id, enabled=False)).enabled
    assert list(done(hooks.endpoints.list(tenant))) == [done(hooks.endpoints.get(created.id))]
    assert list(done(hooks.endpoints.list(PLATFORM))) == []
    done(hooks.endpoints.delete(created.id))
    assert list(done(hooks.endpoints.list(tenant))) == []


def test_portal_mcp_and_request(hooks):
    assert done(hooks.portal_url(7, page="/endpoints")).startswith(hooks.url + "/portal/open?")
    done(hooks.request("PUT", "/v1/event-types/order.paid", body={"description": "Paid"}))
    listed = done(hooks.mcp.forward("events/list", None, tenant=7, user=17, types=["order.*"]))
    assert [event["name"] for event in listed["result"]["events"]] == ["order.paid"]
    assert "error" in done(hooks.mcp.forward("events/subscribe", {}, tenant=7, user=17))
    assert done(hooks.mcp.end(tenant=7, user=17)) == 0
    with pytest.raises(SurehookError, match="types"):
        done(hooks.mcp.forward("events/list", {}, tenant=7, user=17, types=None))
    with pytest.raises(SurehookError, match="tenant_id"):
        done(hooks.request("GET", "/v1/events", query={"tenant_id": None}))


def test_lost_responses_create_one_endpoint_and_lists_have_every_page():
    class Lossy(httpx.HTTPTransport):
        lose = False

        def handle_request(self, request):
            if request.method == "GET":
                request.url = request.url.copy_set_param("limit", 1)
            response = super().handle_request(request)
            self.lose = not self.lose
            if self.lose:
                response.read()
                raise httpx.ReadError("lost")
            return response

    hooks = Surehook(http_client=httpx.Client(transport=Lossy()))
    tenant = uuid4()
    created = {hooks.endpoints.create(tenant, url=URL, enabled=False).id for _ in range(2)}
    assert {endpoint.id for endpoint in hooks.endpoints.list(tenant)} == created
    with pytest.raises(SurehookError, match="connection_failed"):
        hooks.request("POST", "/v1/events", body={"type": "a.b", "data": 1})


def test_forked_workers_get_their_own_responses():
    hooks = Surehook()
    hooks.publish("a.b", 1, tenant="forks")
    child = os.fork()
    own = False
    try:
        ids = [f"{os.getpid()}-{i}" for i in range(30)]
        own = [hooks.publish("a.b", 1, tenant="forks", id=id).id for id in ids] == ids
    finally:
        if not child:
            os._exit(0 if own else 1)
    assert own
    assert os.waitpid(child, 0)[1] == 0
