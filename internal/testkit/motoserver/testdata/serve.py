"""Runs moto's server, with corrections where it differs from AWS in ways that tests depend on."""

import io
import re
import threading
from collections.abc import Callable
from fnmatch import fnmatchcase
from typing import Any

from moto import server
from moto.events.responses import EventsHandler
from moto.iam.access_control import IAMPolicyStatement, IAMRequestBase
from moto.moto_server.werkzeug_app import DomainDispatcherApplication
from moto.sqs.models import Queue
from werkzeug.wsgi import get_input_stream

request_lock = threading.Lock()
unlocked_dispatch = DomainDispatcherApplication.__call__
locked_wait = Queue.wait_for_messages
check_existing_role = IAMRequestBase._is_assuming_role_operation


def dispatch(app: DomainDispatcherApplication, environ: dict[str, Any], start_response: Any) -> Any:
    """Moto is not thread-safe: concurrent requests fail with 500 or drop messages. Run one at a time."""
    # A client that stalls while it sends its body must not hold the lock.
    environ["wsgi.input"] = io.BytesIO(get_input_stream(environ).read())
    with request_lock:
        return unlocked_dispatch(app, environ, start_response)


def wait_for_messages(queue: Queue, timeout: int) -> None:
    """Other requests run during a long poll."""
    request_lock.release()
    try:
        locked_wait(queue, timeout)
    finally:
        request_lock.acquire()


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


DomainDispatcherApplication.__call__ = dispatch
Queue.wait_for_messages = wait_for_messages
IAMPolicyStatement._check_principal = check_principal
IAMPolicyStatement._check_conditions = check_conditions
IAMPolicyStatement._match = staticmethod(match)
IAMRequestBase._is_assuming_role_operation = is_assuming_role
EventsHandler._determine_resource = bus_arn
server.main()
