"""The synchronous client. _async.py has the same methods."""

import os
from collections.abc import Iterable, Iterator
from typing import Any, Self, Unpack

import httpx

from . import _calls as calls
from ._calls import Call, Fields, Method
from ._events import MAX_EVENT_BYTES, Event, EventOptions
from ._transport import Transport
from ._types import (
    Endpoint,
    EndpointChanges,
    MCPOptions,
    MCPResponse,
    NewEndpoint,
    PortalOptions,
    Receipt,
    Tenant,
    TenantFields,
)
from ._values import ID, Platform


class Surehook:
    """A client that threads can share. `url` and `key` default to SUREHOOK_URL and SUREHOOK_KEY.

    A call is retried for `retry_for` seconds, and each try waits `timeout` seconds for the server.
    """

    def __init__(
        self,
        *,
        url: str | None = None,
        key: str | None = None,
        retry_for: float = 30,
        timeout: float = 10,
        max_event_bytes: int = MAX_EVENT_BYTES,
        http_client: httpx.Client | None = None,
    ) -> None:
        self._transport = Transport(url, key, retry_for, timeout)
        self._max_event_bytes = max_event_bytes
        self._http_client = http_client
        # A forked worker that used its parent's connections would read the responses of other processes.
        self._pools: dict[int, httpx.Client] = {}
        self.tenants = Tenants(self)
        self.endpoints = Endpoints(self)
        self.mcp = MCP(self)

    @property
    def url(self) -> str:
        return self._transport.url

    def publish(self, type: str, data: object, **options: Unpack[EventOptions]) -> Receipt:
        """Returns when the event is stored."""
        return self._send(calls.publish(Event(type, data, **options), self._max_event_bytes))

    def publish_batch(self, events: Iterable[Event]) -> list[Receipt]:
        """Publishes up to 1,000 events. If any fails, it raises BatchError, and the others stay published."""
        call = calls.publish_batch(events, self._max_event_bytes)
        return self._send(call) if call.events else []

    def portal_url(self, tenant: ID, **options: Unpack[PortalOptions]) -> str:
        """Returns a link that works once. By default, it lets the customer manage endpoints."""
        return self._send(calls.portal_url(tenant, options))

    def request(
        self,
        method: Method,
        path: str,
        *,
        body: object = None,
        query: Fields | None = None,
        idempotency_key: str | None = None,
    ) -> Any:
        """Calls any route, and returns its JSON. Without `idempotency_key`, a POST is retried only after a 429."""
        return self._send(calls.request(method, path, body, query, idempotency_key))

    def close(self) -> None:
        """Closes the connections, except those of your own `http_client`."""
        if pool := self._pools.pop(os.getpid(), None):
            pool.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _pool(self) -> httpx.Client:
        process = os.getpid()
        return self._pools.get(process) or self._pools.setdefault(process, httpx.Client())

    def _send[T](self, call: Call[T]) -> T:
        return self._transport.send(self._http_client or self._pool(), call)

    def _list[Model: (Receipt, Tenant, Endpoint)](self, model: type[Model], query: Fields) -> Iterator[Model]:
        cursor = ""
        while True:
            items, cursor = self._send(calls.page(model, query, cursor))
            yield from items
            if not cursor:
                return


class Tenants:
    def __init__(self, client: Surehook) -> None:
        self._client = client

    def upsert(self, id: ID, **fields: Unpack[TenantFields]) -> Tenant:
        """Creates the tenant, or changes only the given fields."""
        return self._client._send(calls.update(Tenant, id, fields))

    def get(self, id: ID) -> Tenant:
        return self._client._send(calls.get(Tenant, id))

    def list(self) -> Iterator[Tenant]:
        return self._client._list(Tenant, {})

    def delete(self, id: ID) -> None:
        """Deletes a tenant that has no API keys, endpoints or event data."""
        self._client._send(calls.delete(Tenant, id))


class Endpoints:
    def __init__(self, client: Surehook) -> None:
        self._client = client

    def create(self, tenant: ID | Platform, **fields: Unpack[NewEndpoint]) -> Endpoint:
        return self._client._send(calls.create_endpoint(tenant, fields))

    def get(self, id: str) -> Endpoint:
        return self._client._send(calls.get(Endpoint, id))

    def list(self, tenant: ID | Platform) -> Iterator[Endpoint]:
        return self._client._list(Endpoint, calls.endpoint_scope(tenant))

    def update(self, id: str, **fields: Unpack[EndpointChanges]) -> Endpoint:
        return self._client._send(calls.update(Endpoint, id, fields))

    def rotate_secret(self, id: str, *, overlap_hours: float | None = None) -> str:
        """Returns the new signing secret. The old one also signs for `overlap_hours`, by default up to 24."""
        return self._client._send(calls.rotate_secret(id, overlap_hours))

    def delete(self, id: str) -> None:
        self._client._send(calls.delete(Endpoint, id))


class MCP:
    def __init__(self, client: Surehook) -> None:
        self._client = client

    def forward(
        self, method: str, params: object, *, tenant: ID, user: ID, **options: Unpack[MCPOptions]
    ) -> MCPResponse:
        """Forwards an MCP Events request of a user whom your server has authenticated."""
        return self._client._send(calls.forward_mcp(method, params, tenant, user, options))

    def end(self, *, tenant: ID, user: ID) -> int:
        """Ends a user's subscriptions, and returns their number."""
        return self._client._send(calls.end_mcp(tenant, user))
