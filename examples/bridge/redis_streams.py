"""Publishes the entries of a Redis stream to Surehook, each exactly once.

An entry's field "event" is the body of POST /v1/events. For another broker,
replace the reading and the acknowledging, and keep publish().

A tenant that is over its quota does not delay the others. Its entries stay
unacknowledged, and are published in order once the quota has room.
"""

import json
import os
import sys
import time
import urllib.error
import urllib.request
from typing import cast

import redis

STREAM = os.environ.get("STREAM", "events")
GROUP = "surehook"
# These statuses are about the message. Any other failure is about the server or the key.
BAD_MESSAGE = (400, 409, 413)
# A quota resets at midnight, but it can be raised sooner.
QUOTA_RETRY_SECONDS = float(os.environ.get("QUOTA_RETRY_SECONDS", "60"))

Entries = list[tuple[bytes, dict[bytes, bytes]]]


class OverQuota(Exception):
    """The event's tenant has used up a daily quota."""


def field(body: bytes, name: str) -> str:
    """Returns a field of a JSON object, or an empty string."""
    try:
        return str(json.loads(body).get(name) or "")
    except (ValueError, AttributeError):
        return ""


def publish(position: str, body: bytes) -> str | None:
    """Retries until Surehook has stored the event, or returns why it never will.

    Raises OverQuota if the event has to wait for its tenant's quota.
    """
    request = urllib.request.Request(
        os.environ["SUREHOOK_URL"] + "/v1/events",
        data=body,
        headers={
            "Authorization": "Bearer " + os.environ["SUREHOOK_KEY"],
            "Content-Type": "application/json",
            "Idempotency-Key": position,  # the same for every redelivery
        },
    )
    while True:
        try:
            with urllib.request.urlopen(request, timeout=30):
                return None
        except urllib.error.HTTPError as error:
            problem = error.read()
            if error.code in BAD_MESSAGE:
                return problem.decode()
            if field(problem, "code") == "tenant_quota":
                raise OverQuota from error
            print(f"retrying {position}: status {error.code}", file=sys.stderr)
        except OSError as error:
            print(f"retrying {position}: {error}", file=sys.stderr)
        time.sleep(1)


def forward(client: redis.Redis, entry_id: bytes, body: bytes, waiting: set[str]) -> None:
    """Publishes and acknowledges an entry, unless its tenant has to wait."""
    tenant = field(body, "tenant_id")
    if tenant in waiting:
        return
    try:
        reason = publish(f"{STREAM}/{entry_id.decode()}", body)
    except OverQuota:
        print(f"tenant {tenant!r} is over its quota, so its entries wait", file=sys.stderr)
        waiting.add(tenant)
        return
    if reason is not None:
        client.xadd(STREAM + ":bad", {"event": body, "reason": reason})
    client.xack(STREAM, GROUP, entry_id)


def read(client: redis.Redis, start: bytes) -> Entries:
    """Returns new entries for the start ">", or else the unacknowledged ones after an ID."""
    reply = client.xreadgroup(GROUP, "bridge", {STREAM: start}, count=100, block=1000)
    streams = cast(list[tuple[bytes, Entries]], reply)
    return streams[0][1] if streams else []


def main() -> None:
    client = redis.Redis.from_url(os.environ["REDIS_URL"], protocol=2)
    try:
        client.xgroup_create(STREAM, GROUP, id="0", mkstream=True)
    except redis.ResponseError as error:
        if "BUSYGROUP" not in str(error):
            raise
    while True:
        waiting: set[str] = set()  # the tenants that are over their quotas
        start = b"0"  # first the entries that were read but not acknowledged
        while entries := read(client, start):
            for entry_id, fields in entries:
                forward(client, entry_id, fields.get(b"event", b""), waiting)
            start = entries[-1][0]
        retry_at = time.monotonic() + QUOTA_RETRY_SECONDS
        while time.monotonic() < retry_at:
            for entry_id, fields in read(client, b">"):
                forward(client, entry_id, fields.get(b"event", b""), waiting)


if __name__ == "__main__":
    main()
