"""Publishes the entries of a Redis stream to Surehook, each exactly once.

An entry's field "event" is the body of POST /v1/events. For another broker,
replace the reading and the acknowledging, and keep publish().
"""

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

Entries = list[tuple[bytes, dict[bytes, bytes]]]


def publish(position: str, body: bytes) -> str | None:
    """Retries until Surehook has stored the event, or returns why it never will."""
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
            if error.code in BAD_MESSAGE:
                return error.read().decode()
            print(f"retrying {position}: status {error.code}", file=sys.stderr)
        except OSError as error:
            print(f"retrying {position}: {error}", file=sys.stderr)
        time.sleep(1)


def main() -> None:
    client = redis.Redis.from_url(os.environ["REDIS_URL"], protocol=2)
    try:
        client.xgroup_create(STREAM, GROUP, id="0", mkstream=True)
    except redis.ResponseError as error:
        if "BUSYGROUP" not in str(error):
            raise
    start = "0"  # first the entries that an earlier run read but did not acknowledge
    while True:
        reply = client.xreadgroup(GROUP, "bridge", {STREAM: start}, count=100, block=1000)
        streams = cast(list[tuple[bytes, Entries]], reply)
        entries = streams[0][1] if streams else []
        if not entries:
            start = ">"
        for entry_id, fields in entries:
            body = fields.get(b"event", b"")
            reason = publish(f"{STREAM}/{entry_id.decode()}", body)
            if reason is not None:
                client.xadd(STREAM + ":bad", {"event": body, "reason": reason})
            client.xack(STREAM, GROUP, entry_id)


if __name__ == "__main__":
    main()
