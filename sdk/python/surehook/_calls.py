"""Describes each request and how to read its response, for both clients. Nothing here does I/O."""

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, fields, replace
from functools import partial
from operator import itemgetter
from typing import Any, Literal
from urllib.parse import quote, urlencode
from uuid import uuid4

from ._errors import BatchError, SurehookError, from_problem, invalid
from ._events import Encoded, Event, encode
from ._types import Endpoint, MCPResponse, Receipt, Tenant
from ._values import ID, Platform, identifier, plain, tenant_field, to_json

MAX_BATCH_EVENTS = 1000
MAX_BATCH_BYTES = 16 << 20

Method = Literal["GET", "POST", "PUT", "PATCH", "DELETE"]
Fields = Mapping[str, object]
type Page[T] = tuple[list[T], str]


@dataclass(frozen=True)
class Call[T]:
    method: Method
    path: str
    parse: Callable[[Any], T]
    body: bytes | None = None
    repeatable: bool = True
    """Whether a retry is safe although the request may have taken effect."""
    idempotency_key: str | None = None
    min_timeout: float = 0
    max_retry_for: float = math.inf
    events: Sequence[Encoded] = ()
    explain: Callable[[SurehookError], SurehookError] = lambda error: error
    """Adds the events' IDs to the final error."""


def request(method: Method, path: str, body: object, query: Fields | None, key: str | None) -> Call[Any]:
    if not path.startswith("/"):
        raise invalid("path", "must start with /, as in /v1/events")
    return Call(
        method,
        _with_query(path, query or {}),
        lambda response: response,
        None if body is None else to_json("", body),
        repeatable=method.upper() != "POST" or key is not None,
        idempotency_key=None if key is None else identifier("idempotency_key", key),
    )


def publish(event: Event, max_bytes: int) -> Call[Receipt]:
    encoded = encode(event, max_bytes)
    explain = partial(replace, event_id=encoded.id)
    return Call("POST", "/v1/events", _reader(Receipt), encoded.body, events=[encoded], explain=explain)


def publish_batch(events: Iterable[Event], max_bytes: int) -> Call[list[Receipt]]:
    batch = [_encode_at(i, event, max_bytes) for i, event in enumerate(events)]
    body = b'{"events":[' + b",".join(event.body for event in batch) + b"]}"
    if len(body) > MAX_BATCH_BYTES:
        raise invalid("events", "must have at most 16 MiB; split the batch", "payload_too_large")

    def parse(response: Any) -> list[Receipt]:
        results = [
            replace(from_problem(result["error"]), event_id=event.id) if "error" in result else _reader(Receipt)(result)
            for event, result in zip(batch, response["results"], strict=True)
        ]
        receipts = [result for result in results if isinstance(result, Receipt)]
        if len(receipts) < len(batch):
            raise _batch_error(results)
        return receipts

    def explain(error: SurehookError) -> SurehookError:
        return _batch_error([replace(error, event_id=event.id) for event in batch])

    return Call("POST", "/v1/events/batch", parse, body, events=batch, explain=explain)


def _encode_at(index: int, event: object, max_bytes: int) -> Encoded:
    if index == MAX_BATCH_EVENTS:
        raise invalid("events", f"must have at most {MAX_BATCH_EVENTS} entries; split the batch")
    position = f"events[{index}]"
    if not isinstance(event, Event):
        raise invalid(position, "must be a surehook.Event")
    try:
        return encode(event, max_bytes)
    except SurehookError as error:
        raise replace(error, field=f"{position}.{error.field}", message=f"{position}.{error.message}") from None


def _batch_error(results: list[Receipt | SurehookError]) -> BatchError:
    errors = [result for result in results if isinstance(result, SurehookError)]
    first = replace(errors[0], message=f"{len(errors)} of {len(results)} events failed; the first: {errors[0].message}")
    return BatchError(**vars(first), results=results)


def portal_url(tenant: ID, options: Fields) -> Call[str]:
    body = {"permissions": ["read", "webhooks:manage"], **options, "tenant_id": identifier("tenant_id", tenant)}
    # A page is waiting, and an outage must not occupy all of the application's workers.
    return Call("POST", "/v1/portal-links", itemgetter("url"), to_json("", body), max_retry_for=3)


def get[Model: (Receipt, Tenant, Endpoint)](model: type[Model], id: ID) -> Call[Model]:
    return Call("GET", _path(model, id), _reader(model))


def update[Model: (Receipt, Tenant, Endpoint)](model: type[Model], id: ID, changes: Fields) -> Call[Model]:
    return Call("PATCH", _path(model, id), _reader(model), to_json("", changes))


def delete[Model: (Receipt, Tenant, Endpoint)](model: type[Model], id: ID) -> Call[None]:
    return Call("DELETE", _path(model, id), lambda _: None)


def page[Model: (Receipt, Tenant, Endpoint)](model: type[Model], query: Fields, cursor: str) -> Call[Page[Model]]:
    def parse(response: Any) -> Page[Model]:
        return [_reader(model)(item) for item in response["items"]], response.get("next", "")

    return Call("GET", _with_query(_COLLECTIONS[model], {**query, "cursor": cursor} if cursor else query), parse)


def endpoint_scope(tenant: ID | Platform) -> Fields:
    return {"scope": "platform"} if tenant is Platform.PLATFORM else tenant_field(tenant)


def create_endpoint(tenant: ID | Platform, settings: Fields) -> Call[Endpoint]:
    body = to_json("", {**settings, **tenant_field(tenant)})
    return Call("POST", _COLLECTIONS[Endpoint], _reader(Endpoint), body, idempotency_key=str(uuid4()))


def rotate_secret(id: str, overlap_hours: float | None) -> Call[str]:
    path = _path(Endpoint, id) + "/rotate-secret"
    body = to_json("", {} if overlap_hours is None else {"overlap_hours": overlap_hours})
    return Call("POST", path, itemgetter("secret"), body, idempotency_key=str(uuid4()))


def forward_mcp(method: str, params: object, tenant: ID, user: ID, options: Fields) -> Call[MCPResponse]:
    body = to_json("", {**options, **_mcp_user(tenant, user), "method": method, "params": params or {}})
    # A subscription waits for the agent's callback, and the agent repeats a failed call itself.
    return Call("POST", "/v1/mcp/forward", lambda response: response, body, repeatable=False, min_timeout=60)


def end_mcp(tenant: ID, user: ID) -> Call[int]:
    return Call("POST", "/v1/mcp/end", itemgetter("ended"), to_json("", _mcp_user(tenant, user)))


def _mcp_user(tenant: ID, user: ID) -> Fields:
    name = user if isinstance(user, str) else identifier("user", user)
    return {"tenant_id": identifier("tenant_id", tenant), "user": name}


_COLLECTIONS: Mapping[type, str] = {Tenant: "/v1/tenants", Endpoint: "/v1/webhooks"}


def _path(model: type, id: ID) -> str:
    segment = identifier("id", id)
    if segment in (".", "..", "/"):
        segment += " "  # the API's escape for segments that URL normalization would remove
    return f"{_COLLECTIONS[model]}/{quote(segment, safe='')}"


def _with_query(path: str, query: Fields) -> str:
    for name, value in query.items():
        if value is None:  # dropping a filter such as tenant_id would widen the result
            raise invalid(name, "is None; leave the parameter out instead")
        encoded = str(value).lower() if isinstance(value, bool) else plain(name, value)
        path += ("&" if "?" in path else "?") + urlencode({name: encoded}, doseq=True)
    return path


def _reader[Model: (Receipt, Tenant, Endpoint)](model: type[Model]) -> Callable[[Any], Model]:
    return lambda response: model(**{f.name: response[f.name] for f in fields(model) if f.name in response})
