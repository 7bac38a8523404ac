"""Runs moto's server, with corrections where it differs from AWS in ways that tests depend on."""

import re
from collections.abc import Callable
from fnmatch import fnmatchcase
from typing import Any

from moto import server
from moto.events.responses import EventsHandler
from moto.iam.access_control import IAMPolicyStatement, IAMRequestBase
from moto.sqs.models import Queue

unlocked_delete = Queue.delete_message
check_existing_role = IAMRequestBase._is_assuming_role_operation


def delete_message(queue: Queue, receipt_handle: str) -> None:
    """Moto replaces the queue's list without its lock, which drops messages that are being sent."""
    with queue._messages_lock:
        unlocked_delete(queue, receipt_handle)


def check_principal(statement: IAMPolicyStatement, caller: str) -> bool:
    """An account's root stands for all of its users and roles. Moto only compares the ARNs."""
    account = caller.split(":")[4]
    trusted = statement._statement["Principal"]["AWS"]
    return trusted in ("*", caller, f"arn:aws:iam::{account}:root")


def check_conditions(statement: IAMPolicyStatement, context: dict[str, str] | None) -> bool:
    """A condition fails if the request lacks its key. Moto lets it pass, and ignores StringLike."""
    operators: dict[str, Callable[[str, str], bool]] = {
        "StringEquals": str.__eq__,
        "StringLike": fnmatchcase,
    }
    values = context or {}
    return all(
        key in values and operators[operator](values[key], expected)
        for operator, tests in statement._statement.get("Condition", {}).items()
        for key, expected in tests.items()
    )


def is_assuming_role(request: IAMRequestBase, resource: str) -> bool:
    """STS denies a role that does not exist. Moto lets anyone assume it."""
    exists = bool(check_existing_role(request, resource))
    if request._action == "sts:AssumeRole" and not exists:
        request._raise_access_denied()
    return exists


def match(pattern: str, value: str) -> re.Match[str] | None:
    """Policies have the wildcards * and ?, and escapes such as ${*}. Moto reads regular expressions."""
    wildcards = {"*": ".*", "?": "."}
    tokens = re.findall(r"\$\{([*?$])\}|(.)", pattern)
    expression = "".join(wildcards.get(plain) or re.escape(escaped or plain) for escaped, plain in tokens)
    return re.fullmatch(expression, value)


def bus_arn(handler: EventsHandler) -> str:
    """Policies apply to the bus of a request. Moto gives every EventBridge request the resource *."""
    entries: list[dict[str, Any]] = handler._get_param("Entries") or [{}]
    bus: str = entries[0].get("EventBusName") or handler._get_param("Name") or "default"
    if bus.startswith("arn:"):
        return bus
    return f"arn:aws:events:{handler.region}:{handler.current_account}:event-bus/{bus}"


Queue.delete_message = delete_message
IAMPolicyStatement._check_principal = check_principal
IAMPolicyStatement._check_conditions = check_conditions
IAMPolicyStatement._match = staticmethod(match)
IAMRequestBase._is_assuming_role_operation = is_assuming_role
EventsHandler._determine_resource = bus_arn
server.main()
