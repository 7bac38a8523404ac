"""Verifies requests with Slack's library: a JSON list in, a list of verdicts out."""

import json
import sys

from slack_sdk.signature import Clock, SignatureVerifier


class ReceivedAt(Clock):
    def __init__(self, milliseconds: int) -> None:
        self.seconds = milliseconds / 1000

    def now(self) -> float:
        return self.seconds


verdicts = []
for request in json.load(sys.stdin):
    verifier = SignatureVerifier(request["secret"], ReceivedAt(request["received_ms"]))
    accepted = verifier.is_valid_request(request["body"], request["headers"])
    verdicts.append("accepted" if accepted else "refused")
json.dump(verdicts, sys.stdout)
