"""Signs requests with the providers' own libraries: a JSON list in, a list of headers out."""

import json
import sys
import time
from datetime import UTC, datetime
from typing import Any
from urllib.parse import parse_qs

from slack_sdk.signature import SignatureVerifier
from standardwebhooks.webhooks import (
    Webhook,
    WebhookAsymmetric,
    WebhookAsymmetricSigner,
)
from stripe import WebhookSignature
from twilio.request_validator import RequestValidator


class Form(dict[str, list[str]]):
    """A form with repeated names, as Twilio's validator expects from Django."""

    def getlist(self, name: str) -> list[str]:
        return self[name]


def twilio(job: dict[str, str]) -> dict[str, str]:
    validator = RequestValidator(job["secret"])
    url = job["url"]
    form = Form()
    if job["body"].startswith("{"):
        url += "&bodySHA256=" + validator.compute_hash(job["body"])
    else:
        form = Form(parse_qs(job["body"], keep_blank_values=True))
    headers = {"Query": url.partition("?")[2], "X-Twilio-Signature": validator.compute_signature(url, form, job["algorithm"])}
    if job["algorithm"]:
        headers["X-Twilio-Webhooks-Signature-Settings"] = "key=k1,algorithm=" + job["algorithm"]
    return headers


def standard(job: dict[str, str], now: int) -> dict[str, str]:
    at = datetime.fromtimestamp(now, UTC)
    verifier: Any
    if job["endpoint"]:
        signer = WebhookAsymmetricSigner(job["secret"])
        verifier = WebhookAsymmetric(job["endpoint"], [signer.public_key()])
        signature = signer.sign(job["endpoint"], job["id"], at, job["body"])
    else:
        verifier = Webhook(job["secret"])
        signature = verifier.sign(job["id"], at, job["body"])
    return {
        "Webhook-Id": job["id"],
        "Webhook-Timestamp": str(now),
        "Webhook-Signature": signature,
        "Expected-Challenge-Response": verifier.endpoint_verification_response(job["id"]),
    }


def sign(job: dict[str, str]) -> dict[str, str]:
    now = int(time.time())
    if job["provider"] == "stripe":
        return {"Stripe-Signature": WebhookSignature.generate_signature_header(job["body"], job["secret"])}
    if job["provider"] == "slack":
        signature = SignatureVerifier(job["secret"]).generate_signature(timestamp=str(now), body=job["body"])
        return {"X-Slack-Request-Timestamp": str(now), "X-Slack-Signature": str(signature)}
    if job["provider"] == "twilio":
        return twilio(job)
    return standard(job, now)


json.dump([sign(job) for job in json.load(sys.stdin.buffer)], sys.stdout)
