"""The fields that applications usually need, under the API's names. `request` reaches the others."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, NotRequired, TypedDict


@dataclass(frozen=True, kw_only=True)
class Receipt:
    """Confirms that an event is stored."""

    id: str
    duplicate: bool
    deliveries: int
    deliver_at: str | None = None
    status: Literal["scheduled", "canceled"] | None = None


@dataclass(frozen=True, kw_only=True)
class Tenant:
    id: str
    name: str
    status: str
    created_at: str | None
    contact_emails: list[str] = field(default_factory=list)
    metadata: dict[str, str] = field(default_factory=dict)


@dataclass(frozen=True, kw_only=True)
class Endpoint:
    id: str
    tenant_id: str | None
    url: str = field(repr=False)  # it can contain a token
    description: str
    event_types: list[str]
    enabled: bool
    disabled_reason: str | None
    ordering: Literal["none", "sequence"]
    created_at: str | None
    subjects: list[str] = field(default_factory=list)
    metadata: dict[str, str] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)
    secret: str | None = field(default=None, repr=False)
    """The signing secret. Only `create` returns it."""


class TenantFields(TypedDict, total=False):
    name: str | None
    status: Literal["active", "suspended"]
    contact_emails: Sequence[str] | None
    metadata: Mapping[str, str] | None


class EndpointFields(TypedDict, total=False):
    description: str
    event_types: Sequence[str]
    subjects: Sequence[str]
    enabled: bool
    ordering: Literal["none", "sequence"]
    headers: Mapping[str, str]
    metadata: Mapping[str, str]


class NewEndpoint(EndpointFields):
    url: str
    secret: NotRequired[str]


class EndpointChanges(EndpointFields, total=False):
    url: str
    clear: Sequence[str]


class PortalOptions(TypedDict, total=False):
    permissions: Sequence[str]
    page: str
    disabled_features: Sequence[
        Literal["authentication", "destinations", "formats", "limits", "operational_events", "transforms"]
    ]
    expires_in: int
    theme: Literal["light", "dark", "system"]
    layout: Literal["standalone", "embedded"]
    return_url: str


class MCPOptions(TypedDict, total=False):
    types: Sequence[str]
    subjects: Sequence[str]
    identities: Sequence[str]
    restricted_types: Sequence[str]
    dialect: Literal["sep-3415", "sketch"]


class MCPError(TypedDict):
    code: int
    message: str
    data: NotRequired[dict[str, Any]]


class MCPResponse(TypedDict, total=False):
    """Has one of the two members, to return to the MCP client unchanged."""

    result: dict[str, Any]
    error: MCPError
