"""The asyncio client. _sync.py has the same methods."""

import asyncio
from collections.abc import AsyncIterator, Iterable
from typing import Any, Self, Unpack

import httpx

from . import _calls as calls
from ._calls import Call, Fields, Method
from ._events import MAX_EVENT_BYTES, Event, EventOptions
from ._transport import AsyncPool, Transport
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


class AsyncSurehook:
    """The same client as `Surehook`, for asyncio."""

    def __init__(
        self,
        *,
        url: str | None = None,
        key: str | None = None,
        retry_for: float = 30,
        timeout: float = 10,
        max_event_bytes: int = MAX_EVENT_BYTES,
        http_client: httpx.AsyncClient | None = None,
    ) -> None:
        self._transport = Transport(url, key, retry_for, timeout)
        self._max_event_bytes = max_event_bytes
        self._http_client = http_client
        # A connection works only in its own event loop, and Django under WSGI starts one for each async view.
        self._pools: dict[asyncio.AbstractEventLoop, AsyncPool] = {}
        self.tenants = AsyncTenants(self)
        self.endpoints = AsyncEndpoints(self)
        self.mcp = AsyncMCP(self)

    @property
    def url(self) -> str:
        return self._transport.url

    async def publish(self, type: str, data: object, **options: Unpack[EventOptions]) -> Receipt:
        """Returns when the event is stored."""
        return await self._send(calls.publish(Event(type, data, **options), self._max_event_bytes))

    async def publish_batch(self, events: Iterable[Event]) -> list[Receipt]:
        """Publishes up to 1,000 events. If any fails, it raises BatchError, and the others stay published."""
        call = calls.publish_batch(events, self._max_event_bytes)
        return await self._send(call) if call.events else []

    async def portal_url(self, tenant: ID, **options: Unpack[PortalOptions]) -> str:
        """Returns a link that works once. By default, it lets the customer manage endpoints."""
        return await self._send(calls.portal_url(tenant, options))

    async def request(
        self,
        method: Method,
        path: str,
        *,
        body: object = None,
        query: Fields | None = None,
        idempotency_key: str | None = None,
    ) -> Any:
        """Calls any route, and returns its JSON. Without `idempotency_key`, a POST is retried only after a 429."""
        return await self._send(calls.request(method, path, body, query, idempotency_key))

    async def close(self) -> None:
        """Closes the connections, except those of your own `http_client`."""
        pool = self._pools.pop(asyncio.get_running_loop(), None)
        if pool and not self._http_client:
            await pool.http.aclose()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def _pool(self) -> AsyncPool:
        for earlier in self._pools.copy():
            if earlier.is_closed():
                self._pools.pop(earlier, None)
        loop = asyncio.get_running_loop()
        if loop not in self._pools:
            self._pools[loop] = AsyncPool(self._http_client or httpx.AsyncClient())
        return self._pools[loop]

    async def _send[T](self, call: Call[T]) -> T:
        return await self._transport.send_async(self._pool(), call)

    async def _list[Model: (Receipt, Tenant, Endpoint)](
        self, model: type[Model], query: Fields
    ) -> AsyncIterator[Model]:
        cursor = ""
        while True:
            items, cursor = await self._send(calls.page(model, query, cursor))
            for item in items:
                yield item
            if not cursor:
                return


class AsyncTenants:
    def __init__(self, client: AsyncSurehook) -> None:
        self._client = client

    async def upsert(self, id: ID, **fields: Unpack[TenantFields]) -> Tenant:
        """Creates the tenant, or changes only the given fields."""
        return await self._client._send(calls.update(Tenant, id, fields))

    async def get(self, id: ID) -> Tenant:
        return await self._client._send(calls.get(Tenant, id))

    def list(self) -> AsyncIterator[Tenant]:
        return self._client._list(Tenant, {})

    async def delete(self, id: ID) -> None:
        """Deletes a tenant that has no API keys, endpoints or event data."""
        await self._client._send(calls.delete(Tenant, id))


class AsyncEndpoints:
    def __init__(self, client: AsyncSurehook) -> None:
        self._client = client

    async def create(self, tenant: ID | Platform, **fields: Unpack[NewEndpoint]) -> Endpoint:
        return await self._client._send(calls.create_endpoint(tenant, fields))

    async def get(self, id: str) -> Endpoint:
        return await self._client._send(calls.get(Endpoint, id))

    def list(self, tenant: ID | Platform) -> AsyncIterator[Endpoint]:
        return self._client._list(Endpoint, calls.endpoint_scope(tenant))

    async def update(self, id: str, **fields: Unpack[EndpointChanges]) -> Endpoint:
        return await self._client._send(calls.update(Endpoint, id, fields))

    async def rotate_secret(self, id: str, *, overlap_hours: float | None = None) -> str:
        """Returns the new signing secret. The old one also signs for `overlap_hours`, by default up to 24."""
        return await self._client._send(calls.rotate_secret(id, overlap_hours))

    async def delete(self, id: str) -> None:
        await self._client._send(calls.delete(Endpoint, id))


class AsyncMCP:
    def __init__(self, client: AsyncSurehook) -> None:
        self._client = client

    async def forward(
        self, method: str, params: object, *, tenant: ID, user: ID, **options: Unpack[MCPOptions]
    ) -> MCPResponse:
        """Forwards an MCP Events request of a user whom your server has authenticated."""
        return await self._client._send(calls.forward_mcp(method, params, tenant, user, options))

    async def end(self, *, tenant: ID, user: ID) -> int:
        """Ends a user's subscriptions, and returns their number."""
        return await self._client._send(calls.end_mcp(tenant, user))
