#!/usr/bin/env python3
"""Write the upgrade fixtures of a release: generate.py COMMIT

Builds COMMIT, fills both stores through its REST API, and saves each store with
the API's responses in testdata/COMMIT. The clocks of the server and of PostgreSQL
are set back three years, so every retention period and replay window has already
passed and the fixtures behave the same on any later date.

Run as root. Needs Go and the Debian packages postgresql and faketime.
"""
import glob
import gzip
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
import urllib.request
from pathlib import Path

HERE = Path(__file__).resolve().parent
AGE_DAYS = 3 * 365
ADMIN_KEY = "upgrade-test-admin-key"
MASTER_KEY = "07" * 32
SECRET = "whsec_" + "A" * 32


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
    run("go", "build", "-trimpath", "-overlay", "overlay.json", "./cmd/surehook", cwd=tmp, env={**os.environ, "CGO_ENABLED": "0"})
    return tmp / "surehook"


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200 if self.path == "/ok" else 500)
        self.end_headers()

    def log_message(self, *_):
        pass


def fill(api, receiver):
    """Create three events for each kind of endpoint and return the API's view of them."""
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
    time.sleep(3)  # endpoint health is written in the background
    return {"endpoints": ids, "responses": {p: api("GET", p) for p in paths}}


def record(binary, data, *flags):
    address = f"127.0.0.1:{free_port()}"

    def api(method, path, body=None):
        headers = {"Authorization": "Bearer " + ADMIN_KEY, "Content-Type": "application/json"}
        request = urllib.request.Request(f"http://{address}{path}", body and json.dumps(body).encode(), headers, method=method)
        with urllib.request.urlopen(request) as response:
            return json.load(response)

    receiver = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    server = subprocess.Popen([binary, "serve", "--listen", address, "--data", data, "--allow-networks", "127.0.0.0/8", *flags],
                              env={"SUREHOOK_ADMIN_KEY": ADMIN_KEY, "SUREHOOK_MASTER_KEY": MASTER_KEY})
    try:
        wait_for(lambda: api("GET", "/v1/webhooks"))
        return json.dumps(fill(api, f"http://127.0.0.1:{receiver.server_port}"), indent=1).encode()
    finally:
        server.terminate()
        server.wait()


def record_postgres(binary, tmp):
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
        responses = record(binary, tmp / "node", "--database", url)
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
        files = {"sqlite.json": record(binary, tmp / "lite"), "sqlite.db": (tmp / "lite/surehook.db").read_bytes()}
        files["postgres.json"], files["postgres.sql"] = record_postgres(binary, tmp)
    (HERE / commit).mkdir(exist_ok=True)
    for name, content in files.items():
        (HERE / commit / (name + ".gz")).write_bytes(gzip.compress(content, mtime=0))


if __name__ == "__main__":
    main(sys.argv[1]) if len(sys.argv) == 2 else sys.exit(__doc__)
