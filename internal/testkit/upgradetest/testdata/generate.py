#!/usr/bin/env python3
"""Write the upgrade fixtures of a release: generate.py COMMIT

Builds COMMIT, fills both stores through its REST API, and saves each store with
the API's responses in testdata/COMMIT. The clocks of the server and of PostgreSQL
are set back three years, so every retention period and replay window has already
passed and the fixtures behave the same on any later date.

Run as root. Needs Go and the Debian packages postgresql, faketime and openssl.
"""
import glob
import gzip
import hmac
import http.server
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
AGE_DAYS = 3 * 365
ADMIN_KEY = "upgrade-test-admin-key"
MASTER_KEY = "07" * 32
SECRET = "whsec_" + "A" * 32
FIRST_RELEASE = "f8126b0"  # it has no endpoint credentials, expressions or Svix API
SECOND_RELEASE = "d35415f"  # it has no batches, destinations, scheduled events or sources
THIRD_RELEASE = "7a427bb"  # it has no request transforms, quotas or replays of undelivered events
FOURTH_RELEASE = "d9fcbe2"  # it has no custom profiles or event headers
FIFTH_RELEASE = "809df73"  # it has no addressed events, and its sentinels end with their first subject
SOURCE_SECRET = "source-secret"
SOURCES = "sources: [{name: git, type: webhook, provider: github, secret_env: SOURCE_SECRET, tenant: umbrella}]\n"


def run(*args, **options):
    return subprocess.check_output(args, **options)


def free_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


def wait_for(condition):
    for _ in range(600):
        try:
            if condition():
                return
        except OSError:
            pass  # the server is still starting
        time.sleep(0.1)
    sys.exit("timed out")


def build(commit, tmp):
    """Build the unmodified release with a standard library whose clock is set back."""
    run("tar", "-xC", tmp, input=run("git", "archive", commit, cwd=HERE.parents[3]))
    source = Path(run("go", "env", "GOROOT", text=True).strip(), "src/time/time.go")
    line = "sec, nsec, mono := runtimeNow()\n"
    assert line in source.read_text()
    (tmp / "time.txt").write_text(source.read_text().replace(line, f"{line}sec -= {AGE_DAYS * 86400}\n"))
    (tmp / "overlay.json").write_text(json.dumps({"Replace": {str(source): str(tmp / "time.txt")}}))
    run("go", "build", "-trimpath", "-pgo=off", "-overlay", "overlay.json", "./cmd/surehook", cwd=tmp, env={**os.environ, "CGO_ENABLED": "0"})
    return tmp / "surehook"


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.path == "/sentinel":  # the body has the challenge
            self.send_response(200)
            self.end_headers()
            self.wfile.write(body)
            return
        self.send_response({"/ok": 200, "/recorded": 409, "/svix": 200}.get(self.path, 500))
        self.send_header("X-Receiver", "fixture")
        self.end_headers()
        self.wfile.write(b"recorded response")

    def log_message(self, *_):
        pass


def fill(api, receiver):
    """Create three events for each kind of endpoint and return the endpoint IDs and the paths to record."""
    api("PUT", "/v1/partners/hub", {"name": "Hub"})
    api("PUT", "/v1/tenants/acme", {"name": "Acme Zürich", "partner_id": "hub"})
    endpoints = {  # name: (settings, attempts to wait for)
        "ok": ({"headers": {"X-Own": "yes"}}, 3),
        "retry": ({"limits": {"waits_ms": [3600000]}}, 3),
        "ordered": ({"ordering": "sequence", "limits": {"waits_ms": [3600000]}}, 1),
        "dead": ({"limits": {"attempts": 1}}, 3),
        "paused": ({"limits": {"concurrency": 8}}, 0),
        "pull": ({"target": "pull"}, 0),
    }
    ids, paths = {}, ["/v1/partners", "/v1/tenants", "/v1/dead-letters"]
    for name, (settings, attempts) in endpoints.items():
        if name != "pull":
            settings.update(url=f"{receiver}/{name}", secret=SECRET)
        ids[name] = api("POST", "/v1/webhooks", {"tenant_id": "acme", "event_types": [name + ".*"], **settings})["id"]
        path = "/v1/webhooks/" + ids[name]
        paths.append(path)
        if name == "paused":
            api("PATCH", path, {"paused": True})
        for n in (1, 2, 3):
            api("POST", "/v1/events", {"id": f"{name}-{n}", "type": name + ".created", "tenant_id": "acme", "owner": name, "data": {"n": n, "text": "é<&>"}})
            paths += [f"/v1/events/{name}-{n}{part}" for part in ("", "/deliveries", "/attempts")]
        wait_for(lambda path=path, attempts=attempts: len(api("GET", path + "/attempts")["items"]) == attempts)
    api("GET", f"/v1/webhooks/{ids['pull']}/events")  # numbers the inbox
    return ids, paths


def certificate():
    """Return a self-signed certificate and its key. It serves as client certificate, server certificate and CA."""
    pem = run("faketime", "-f", f"-{AGE_DAYS + 1}d", "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
              "-nodes", "-keyout", "-", "-days", "1000000", "-subj", "/CN=upgrade-test", "-addext", "subjectAltName=IP:127.0.0.1", text=True)
    start = pem.index("-----BEGIN CERTIFICATE-----")
    return {"certificate": pem[start:], "private_key": pem[:start]}


def fill_settings(api, receiver, tls, ids):
    """Create paused endpoints with credentials and expressions, each with a pending delivery."""
    api("PUT", "/v1/tenants/globex", {"name": "Globex", "metadata": {"plan": "gold"}})
    endpoints = {
        "operational": {"event_types": ["surehook:delivery.exhausted"]},
        "headers": {"url": receiver + "/headers?token=url-token", "headers": {"X-Api-Key": "header-secret"}, "metadata": {"team": "billing"}},
        "basic": {"basic_auth": {"username": "surehook", "password": "basic-secret"}},
        "oauth": {"oauth2": {"token_url": receiver + "/token", "client_id": "surehook", "client_secret": "oauth-secret", "scopes": ["hooks.write"]}},
        "mtls": {"url": f"https://127.0.0.1:{tls['port']}/mtls",
                 "tls": {"certificate": tls["certificate"], "private_key": tls["private_key"], "ca": tls["certificate"]}},
        "signature": {"secondary_signature": {"format": "github", "secret": "github-secret"}},
        "expressions": {"filter": "event.data.total > 100", "transform": '{"amount": event.data.total}'},
        "recorded": {"success_statuses": [409], "basic_auth": {"username": "surehook", "password": "basic-secret"}},
        "exhausted": {"limits": {"attempts": 1}},
    }
    paths = ["/v1/tenants/globex"]
    for name, settings in endpoints.items():
        defaults = {"tenant_id": "globex", "event_types": [name + ".*"], "url": f"{receiver}/{name}", "secret": SECRET}
        ids[name] = api("POST", "/v1/webhooks", {**defaults, **settings})["id"]
        path = "/v1/webhooks/" + ids[name]
        paths.append(path)
        attempted = name in ("recorded", "exhausted")
        if not attempted:
            api("PATCH", path, {"paused": True})
        if name == "operational":
            continue
        event = f"/v1/events/{name}-1"
        api("POST", "/v1/events", {"id": name + "-1", "type": name + ".created", "tenant_id": "globex", "data": {"total": 150}})
        paths += [event, event + "/deliveries", event + "/attempts"]
        if attempted:
            wait_for(lambda event=event: api("GET", event + "/attempts")["items"])
            paths.append(event + "/attempts/" + api("GET", event + "/attempts")["items"][0]["id"])
    return paths


def fill_svix(api, receiver, ids):
    """Create a Svix application with one delivered message and one pending message."""
    app = "/api/v1/app/initech"
    endpoint = app + "/endpoint/orders"
    api("POST", "/api/v1/event-type", {"name": "invoice.paid", "description": "Paid", "deprecated": True, "featureFlags": ["beta"],
                                       "schemas": {"1": {"type": "object"}, "2": {"type": "object", "required": ["n"]}}})
    api("POST", "/api/v1/app", {"name": "Initech", "uid": "initech", "throttleRate": 50, "metadata": {"region": "eu"}})
    ids["svix"] = api("POST", app + "/endpoint", {"url": receiver + "/svix", "uid": "orders", "channels": ["eu"],
                                                  "filterTypes": ["invoice.paid"], "metadata": {"team": "orders"}})["id"]
    api("POST", endpoint + "/secret/rotate", {"key": SECRET})
    api("PATCH", endpoint + "/headers", {"headers": {"X-Region": "eu"}})
    paths = ["/api/v1/event-type/invoice.paid", "/api/v1/app", app, endpoint, endpoint + "/secret", endpoint + "/headers"]

    def send(n):
        message = {"eventType": "invoice.paid", "eventId": f"invoice-{n}", "channels": ["eu"], "tags": ["vip"], "payload": {"n": n}}
        created = api("POST", app + "/msg", message, {"Idempotency-Key": f"request-{n}"})
        attempts = f"{app}/attempt/msg/invoice-{n}"
        paths.extend([f"{app}/msg/invoice-{n}?with_content=false", "/v1/events/" + created["id"], attempts])
        return attempts

    attempts = send(1)
    wait_for(lambda: any(a["status"] == 0 for a in api("GET", attempts)["data"]))
    api("PATCH", "/v1/webhooks/" + ids["svix"], {"paused": True})
    send(2)
    return [*paths, app + "/msg?with_content=false"]


def fill_delivery_options(api: Callable[..., Any], receiver: str, ids: dict[str, str]) -> list[str]:
    """Create paused endpoints with batches, a method, a destination and scheduled events."""
    api("PUT", "/v1/tenants/umbrella", {"name": "Umbrella", "contact_emails": ["hooks@example.com"]})
    queue = {"type": "sqs", "region": "us-east-1", "access_key_id": "AKIAUPGRADETEST", "secret_access_key": "destination-secret"}
    signature = {"format": "hmac", "header": "X-Digest", "timestamp_header": "X-Time", "content": "v0:{timestamp}:{body}", "secret": "hmac-secret"}
    endpoints: dict[str, dict[str, Any]] = {
        "batch": {"batch": {"max_events": 2, "max_wait_ms": 500}},
        "method": {"method": "PUT", "secondary_signature": signature},
        "form": {"headers": {"Content-Type": "application/x-www-form-urlencoded"}, "transform": '{"n": event.data.n}'},
        "queue": {"url": receiver + "/123456789012/queue", "destination": queue},
        "large": {},
        "scheduled": {},
    }
    paths = ["/v1/tenants/umbrella"]
    for name, settings in endpoints.items():
        defaults = {"tenant_id": "umbrella", "event_types": [name + ".*"], "url": f"{receiver}/{name}", "secret": SECRET}
        ids[name] = api("POST", "/v1/webhooks", {**defaults, **settings})["id"]
        paths.append("/v1/webhooks/" + ids[name])
        api("PATCH", paths[-1], {"paused": True})
    tomorrow = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - (AGE_DAYS - 1) * 86400))
    events: dict[str, dict[str, Any]] = {
        "batch-1": {}, "batch-2": {}, "method-1": {}, "form-1": {}, "queue-1": {},
        "large-1": {"data": {"text": "compressed " * 1000}},
        "scheduled-1": {"deliver_at": tomorrow},
        "scheduled-2": {"deliver_at": tomorrow},
    }
    for event, fields in events.items():
        api("POST", "/v1/events", {"id": event, "type": event.split("-")[0] + ".created", "tenant_id": "umbrella", "data": {"n": 1}, **fields})
        if event != "scheduled-2":  # its status changes when its time comes
            paths += [f"/v1/events/{event}", f"/v1/events/{event}/deliveries"]
    api("POST", "/v1/events/scheduled-1/cancel")
    return paths


def fill_source(api: Callable[..., Any]) -> list[str]:
    """Send one accepted and one refused request to the inbound source."""
    for body, content_type in (({"action": "opened"}, "application/json"), ("neither JSON nor a form", "text/plain")):
        digest = hmac.new(SOURCE_SECRET.encode(), json.dumps(body).encode(), "sha256").hexdigest()
        headers = {"X-Hub-Signature-256": "sha256=" + digest, "X-GitHub-Event": "issues", "X-GitHub-Delivery": "delivery-1", "Content-Type": content_type}
        with suppress(urllib.error.HTTPError):
            api("POST", "/inbound/git", body, headers)
    events = "/v1/events?type=git.issues.opened"
    return ["/v1/events/" + api("GET", events)["items"][0]["id"]]


def fill_recovery(api: Callable[..., Any], receiver: str, ids: dict[str, str]) -> list[str]:
    """Create a quota, a catalog entry, a request transform, and an endpoint that skipped two events while it was disabled."""
    api("PUT", "/v1/tenants/hooli", {"name": "Hooli", "quota": {"events_per_day": 1000}})
    api("PUT", "/v1/event-types/request.created", {"description": "A request", "group": "Requests", "tags": ["core"], "deprecated": True})
    endpoints: dict[str, dict[str, Any]] = {
        "request": {"uid": "requests", "method": "DELETE", "request_transform": '{"path": [event.data.id], "headers": {"X-Id": event.data.id}}'},
        "outage": {},
    }
    paths = ["/v1/tenants/hooli", "/v1/event-types/request.created"]
    for name, settings in endpoints.items():
        defaults = {"tenant_id": "hooli", "event_types": [name + ".*"], "url": f"{receiver}/{name}", "secret": SECRET}
        ids[name] = api("POST", "/v1/webhooks", {**defaults, **settings})["id"]
        paths.append("/v1/webhooks/" + ids[name])
        api("PATCH", paths[-1], {"paused": True})
    api("PATCH", paths[-1], {"enabled": False})
    for event in ("request-1", "outage-1", "outage-2"):
        api("POST", "/v1/events", {"id": event, "type": event.split("-")[0] + ".created", "tenant_id": "hooli", "data": {"id": "a7"}})
    api("PATCH", paths[-1], {"enabled": True})
    return [*paths, "/v1/events/request-1/deliveries", "/v1/events/outage-1/deliveries"]


def fill_profile(api: Callable[..., Any], receiver: str, ids: dict[str, str]) -> list[str]:
    """Create a custom profile, and an endpoint that has one failed and one pending event with headers."""
    api("PUT", "/v1/tenants/stark", {"name": "Stark"})
    signature = {"header": "X-Legacy-Signature", "content": "{id}.{body}", "value": "v1={signature}"}
    api("PUT", "/v1/profiles/legacy", {"envelope": "payload", "headers": {"X-Legacy-Event": "{type}"}, "signatures": [signature]})
    ids["profile"] = api("POST", "/v1/webhooks", {"tenant_id": "stark", "event_types": ["profile.*"], "url": receiver + "/profile", "profile": "legacy",
                                                  "secret": "profile-secret", "limits": {"attempts": 1, "initial_concurrency": 2}})["id"]
    endpoint = "/v1/webhooks/" + ids["profile"]
    event = {"type": "profile.created", "tenant_id": "stark", "headers": {"X-Shop": "stark.example.com"}, "data": [1]}
    attempts = "/v1/events/profile-1/attempts"
    api("POST", "/v1/events", {"id": "profile-1", **event})
    wait_for(lambda: api("GET", attempts)["items"])
    api("PATCH", endpoint, {"paused": True})
    api("POST", "/v1/events", {"id": "profile-2", **event})
    attempt = attempts + "/" + api("GET", attempts)["items"][0]["id"]
    return ["/v1/profiles/legacy", endpoint, attempt, "/v1/events/profile-2", "/v1/events/profile-2/deliveries"]


def fill_addressed(api: Callable[..., Any], receiver: str, ids: dict[str, str]) -> list[str]:
    """Create two paused endpoints with the same subscription, and an event that names only one of them."""
    api("PUT", "/v1/tenants/wayne", {"name": "Wayne"})
    for name in ("addressed", "unaddressed"):
        settings = {"tenant_id": "wayne", "event_types": ["addressed.*"], "url": f"{receiver}/{name}", "secret": SECRET}
        ids[name] = api("POST", "/v1/webhooks", settings)["id"]
        api("PATCH", "/v1/webhooks/" + ids[name], {"paused": True})
    api("POST", "/v1/events", {"id": "addressed-1", "type": "addressed.created", "tenant_id": "wayne", "webhook_ids": [ids["addressed"]], "data": 1})
    return ["/v1/events/addressed-1", "/v1/events/addressed-1/deliveries"]


def fill_sentinel(api: Callable[..., Any], receiver: str, ids: dict[str, str]) -> list[str]:
    """Create a sentinel that watches three subjects, of which one has ended."""
    # The terminal event has another type, because a delivery would leave the sentinel's view after a day.
    clauses = [{"subject": f"build:{n}", "types": ["build.started"]} for n in (1, 2, 3)]
    ids["sentinel"] = api("POST", "/sentinels", {"match": clauses, "until": {"kind": "subject_terminal"},
                                                 "target": {"kind": "webhook", "url": receiver + "/sentinel", "secret": SECRET}})["id"]
    event = {"specversion": "1.0", "id": "1", "source": "/ci", "type": "build.finished", "tenantid": "wayne", "subject": "build:1", "terminal": True, "data": {}}
    api("POST", "/v1/events", event, {"Content-Type": "application/cloudevents+json"})
    return ["/sentinels/" + ids["sentinel"]]


def snapshot(commit, api, receiver):
    """Fill the store with everything that the release supports and return the API's view of it."""
    ids, paths = fill(api, receiver)
    fixture = {"endpoints": ids}
    if commit != FIRST_RELEASE:
        fixture["tls"] = {"port": free_port(), **certificate()}
        paths += fill_settings(api, receiver, fixture["tls"], ids)
        paths += fill_svix(api, receiver, ids)
    if commit not in (FIRST_RELEASE, SECOND_RELEASE):
        paths += fill_delivery_options(api, receiver, ids)
        paths += fill_source(api)
    if commit not in (FIRST_RELEASE, SECOND_RELEASE, THIRD_RELEASE):
        paths += fill_recovery(api, receiver, ids)
    if commit not in (FIRST_RELEASE, SECOND_RELEASE, THIRD_RELEASE, FOURTH_RELEASE):
        paths += fill_profile(api, receiver, ids)
    if commit not in (FIRST_RELEASE, SECOND_RELEASE, THIRD_RELEASE, FOURTH_RELEASE, FIFTH_RELEASE):
        paths += fill_addressed(api, receiver, ids)
        paths += fill_sentinel(api, receiver, ids)
    time.sleep(3)  # endpoint health is written in the background
    return {**fixture, "responses": {p: api("GET", p) for p in paths}}


def record(commit, binary, data, *flags):
    address = f"127.0.0.1:{free_port()}"

    def api(method, path, body=None, extra_headers=None):
        headers = {"Authorization": "Bearer " + ADMIN_KEY, "Content-Type": "application/json", **(extra_headers or {})}
        request = urllib.request.Request(f"http://{address}{path}", body and json.dumps(body).encode(), headers, method=method)
        with urllib.request.urlopen(request) as response:
            return json.loads(response.read() or "null")

    receiver = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    env = {"SUREHOOK_ADMIN_KEY": ADMIN_KEY, "SUREHOOK_MASTER_KEY": MASTER_KEY}
    if commit not in (FIRST_RELEASE, SECOND_RELEASE):
        sources = binary.with_name("sources.yaml")
        sources.write_text(SOURCES)
        env.update(SUREHOOK_SOURCES=str(sources), SOURCE_SECRET=SOURCE_SECRET)
    server = subprocess.Popen([binary, "serve", "--listen", address, "--data", data, "--allow-networks", "127.0.0.0/8", *flags], env=env)
    try:
        wait_for(lambda: api("GET", "/v1/webhooks"))
        return json.dumps(snapshot(commit, api, f"http://127.0.0.1:{receiver.server_port}"), indent=1).encode()
    finally:
        server.terminate()
        server.wait()


def record_postgres(commit, binary, tmp):
    tools, data, port = max(glob.glob("/usr/lib/postgresql/*/bin")), tmp / "pg", free_port()
    data.mkdir()
    shutil.chown(data, "postgres")
    clock = {"LD_PRELOAD": glob.glob("/usr/lib/*/faketime/libfaketime.so.1")[0], "FAKETIME": f"-{AGE_DAYS}d"}
    owner = {"user": "postgres", "cwd": data}
    run(tools + "/initdb", "-A", "trust", "-E", "UTF8", "--no-locale", data, **owner)
    server = subprocess.Popen([tools + "/postgres", "-D", data, "-k", data, "-h", "127.0.0.1", "-p", str(port)], env=clock, **owner)
    try:
        url = f"postgres://postgres@127.0.0.1:{port}/postgres"
        wait_for(lambda: subprocess.call([tools + "/pg_isready", "-qd", url]) == 0)
        responses = record(commit, binary, tmp / "node", "--database", url)
        dump = run(tools + "/pg_dump", "--inserts", "--no-owner", url)
        return responses, b"".join(l for l in dump.splitlines(True) if not l.startswith(b"\\"))  # without psql commands
    finally:
        server.terminate()
        server.wait()


def main(commit):
    with tempfile.TemporaryDirectory() as name:
        tmp = Path(name)
        tmp.chmod(0o755)
        binary = build(commit, tmp)
        files = {"sqlite.json": record(commit, binary, tmp / "lite"), "sqlite.db": (tmp / "lite/surehook.db").read_bytes()}
        files["postgres.json"], files["postgres.sql"] = record_postgres(commit, binary, tmp)
    (HERE / commit).mkdir(exist_ok=True)
    for name, content in files.items():
        (HERE / commit / (name + ".gz")).write_bytes(gzip.compress(content, mtime=0))


if __name__ == "__main__":
    main(sys.argv[1]) if len(sys.argv) == 2 else sys.exit(__doc__)
