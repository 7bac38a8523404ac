"""Checks every route group with version 1.x or 2.x of Svix's Python client."""

import base64
import json
import os
import time
import unittest
from datetime import datetime, timedelta

import httpx
import svix
from svix import api
from svix.exceptions import HttpError, HTTPValidationError, WebhookVerificationError
from svix.webhooks import Webhook

V1 = svix.__version__.startswith("1.")
SINCE = datetime.now().astimezone() - timedelta(hours=1)
SUCCESS, FAIL, SENDING = 0, 2, 3


def connect(token):
    return api.Svix(token, api.SvixOptions(server_url=os.environ["SERVER_URL"]))


def renamed(owner, old, new):
    """Returns an attribute whose name changed between the versions."""
    return getattr(owner, old if V1 else new)


def plain(value):
    """Returns a dict for the wrappers that 1.x puts around some maps."""
    return value.to_dict() if hasattr(value, "to_dict") else value


def ids(page):
    return [getattr(item, "id", None) or item.name for item in page.data]


def until(read):
    deadline = time.monotonic() + 20
    while not (value := read()):
        if time.monotonic() > deadline:
            raise TimeoutError
        time.sleep(0.02)
    return value


def delivery(endpoint, index=0):
    return until(lambda: http.get(endpoint.url).json()[index:])[0]


def verify(key, request):
    Webhook(key).verify(request["body"], request["headers"])


http = httpx.Client()
client = connect(os.environ["SERVER_TOKEN"])
apps, endpoints, messages = client.application, client.endpoint, client.message
attempts, types, auth = client.message_attempt, client.event_type, client.authentication


class ClientTest(unittest.TestCase):
    def setUp(self):
        self.uid = self._testMethodName
        self.app = apps.create(api.ApplicationIn(name="Acme", uid=self.uid)).id

    def url(self, name):
        return f"{os.environ['RECEIVER_URL']}/{self.uid}/{name}"

    def endpoint(self, name="hook", **fields):
        body = api.EndpointIn(url=self.url(name), uid=name, **fields)
        return endpoints.create(self.app, body)

    def publish(self, event_type="invoice.paid", **fields):
        body = api.MessageIn(event_type=event_type, payload={"to": "<é>"}, **fields)
        return messages.create(self.app, body)

    def app_client(self):
        return connect(auth.app_portal_access(self.app, api.AppPortalAccessIn()).token)

    def fails(self, status, call, *args, **fields):
        with self.assertRaises(
            HTTPValidationError if status == 422 else HttpError
        ) as e:
            call(*args, **fields)
        self.assertEqual(e.exception.status_code, status)
        return e.exception

    def test_applications(self):
        same = api.ApplicationIn(name="Renamed", uid=self.uid)
        self.assertEqual(apps.get_or_create(same).id, self.app)
        self.assertEqual(
            renamed(apps, "update", "upsert")(self.uid, same).name, "Renamed"
        )
        apps.patch(self.app, api.ApplicationPatch(uid="moved", metadata={"a": "b"}))
        self.assertEqual(plain(apps.get("moved").metadata), {"a": "b"})
        apps.delete("moved")
        self.fails(404, self.publish)

    def test_errors(self):
        self.assertEqual(self.fails(404, apps.get, "missing").code, "not_found")
        denied = self.fails(401, connect("wrong").application.list)
        self.assertEqual(denied.code, "authentication_failed")
        invalid = self.fails(422, apps.create, api.ApplicationIn(name="A", uid="a b"))
        self.assertEqual(invalid.detail[0].loc, ["body", "uid"])
        self.fails(422, apps.list, api.ApplicationListOptions(limit=251))
        self.fails(409, apps.create, api.ApplicationIn(name="A", uid=self.uid))
        self.publish(event_id="once")
        self.assertEqual(
            self.fails(409, self.publish, event_id="once").code, "conflict"
        )

    def test_event_types(self):
        body = api.EventTypeIn(
            name="user.new", description="New", schemas={"1": {"examples": [{"n": 1}]}}
        )
        types.create(body)
        self.assertEqual(self.fails(409, types.create, body).code, "event_type_exists")
        patched = types.patch("user.new", api.EventTypePatch(description="Newer"))
        self.assertEqual(patched.description, "Newer")
        only = {"filter_types" if V1 else "event_types": ["user.new"]}
        endpoint = self.endpoint(**only)
        self.publish()
        endpoints.send_example(
            self.app, "hook", api.EventExampleIn(event_type="user.new")
        )
        self.assertEqual(json.loads(delivery(endpoint)["body"]), {"n": 1})
        types.delete("user.new")
        self.assertTrue(types.get("user.new").archived)
        self.fails(422, self.endpoint, "second", **only)

    def test_import_openapi(self):
        content = {"application/json": {"schema": {"type": "object"}}}
        hook = {"post": {"description": "New", "requestBody": {"content": content}}}
        spec = {"openapi": "3.1.0", "webhooks": {"pet.new": hook}}
        body = api.EventTypeImportOpenApiIn(spec=spec, dry_run=True)
        planned = types.import_openapi(body).data
        self.assertEqual([t.description for t in planned.to_modify], ["New"])
        self.fails(404, types.get, "pet.new")
        body = api.EventTypeImportOpenApiIn(spec_raw=json.dumps(spec))
        self.assertEqual(types.import_openapi(body).data.modified, ["pet.new"])
        self.assertEqual(types.get("pet.new").schemas, {"1": {"type": "object"}})

    def test_endpoints_and_headers(self):
        self.endpoint(description="First")
        body = renamed(api, "EndpointUpdate", "EndpointUpsertIn")(
            url=self.url("moved"), uid="hook"
        )
        moved = renamed(endpoints, "update", "upsert")(self.app, "hook", body)
        self.assertEqual((moved.url, moved.description), (self.url("moved"), ""))
        endpoints.patch(self.app, "hook", api.EndpointPatch(channels=["eu"]))
        headers = api.EndpointHeadersIn(headers={"authorization": "Bearer x"})
        renamed(endpoints, "update_headers", "set_headers")(self.app, "hook", headers)
        endpoints.patch_headers(
            self.app, "hook", api.EndpointHeadersPatchIn(headers={"x-a": "b"})
        )
        read = endpoints.get_headers(self.app, "hook")
        self.assertEqual(
            (plain(read.headers), read.sensitive), ({"x-a": "b"}, ["authorization"])
        )
        self.publish(channels=["us"])
        message = self.publish(channels=["eu"])
        sent = delivery(moved)["headers"]
        self.assertEqual(
            (sent["svix-id"], sent["authorization"]), (message.id, "Bearer x")
        )
        endpoints.delete(self.app, "hook")
        self.fails(404, endpoints.get, self.app, moved.id)

    def test_signatures_survive_rotation(self):
        endpoint = self.endpoint()
        old = endpoints.get_secret(self.app, "hook").key
        new = "whsec_" + base64.b64encode(os.urandom(75)).decode()
        self.publish()
        verify(old, delivery(endpoint))
        self.assertRaises(WebhookVerificationError, verify, new, delivery(endpoint))
        endpoints.rotate_secret(self.app, "hook", api.EndpointSecretRotateIn(key=new))
        self.publish()
        for key in old, new:
            verify(key, delivery(endpoint, 1))

    def test_messages_and_attempts(self):
        endpoint, message = self.endpoint(), self.publish(event_id="e.1")
        self.assertEqual(messages.get(self.app, "e.1").id, message.id)
        [attempt] = until(lambda: attempts.list_by_msg(self.app, "e.1").data)
        self.assertEqual((attempt.status, attempt.url), (SUCCESS, endpoint.url))
        self.assertEqual(
            ids(attempts.list_attempted_messages(self.app, "hook")), [message.id]
        )
        self.assertEqual(
            ids(attempts.list_attempted_destinations(self.app, "e.1")), [endpoint.id]
        )
        until(lambda: endpoints.get_stats(self.app, "hook").success == 1)
        self.assertEqual(attempts.get(self.app, "e.1", attempt.id).response, "received")
        attempts.expunge_content(self.app, "e.1", attempt.id)
        self.assertEqual(attempts.get(self.app, "e.1", attempt.id).response, "EXPUNGED")
        attempts.resend(self.app, "e.1", "hook")
        self.assertEqual(delivery(endpoint, 1)["headers"]["svix-id"], message.id)
        messages.expunge_content(self.app, "e.1")
        self.assertEqual(self.payload("e.1"), {"expired": True})
        gone = self.fails(400, attempts.resend, self.app, "e.1", "hook")
        self.assertEqual(gone.code, "missing_payload")

    def payload(self, message):
        options = [] if V1 else [api.MessageGetOptions(with_content=True)]
        return plain(messages.get(self.app, message, *options).payload)

    def test_recover_and_replay_missing(self):
        failing, message = self.endpoint("failing"), self.publish()
        failure = until(lambda: attempts.list_by_endpoint(self.app, "failing").data)[0]
        self.assertEqual((failure.status, failure.response_status_code), (FAIL, 500))
        [waiting] = attempts.list_attempted_messages(self.app, "failing").data
        self.assertEqual(waiting.status, SENDING)
        http.put(failing.url)
        task = endpoints.recover(self.app, "failing", api.RecoverIn(since=SINCE))
        self.assertEqual(task.task, "endpoint.recover")
        until(
            lambda: attempts.list_by_msg(self.app, message.id).data[0].status == SUCCESS
        )
        late = self.endpoint("late")
        endpoints.replay_missing(self.app, "late", api.ReplayIn(since=SINCE))
        self.assertEqual(delivery(late)["headers"]["svix-id"], message.id)

    @unittest.skipIf(V1, "1.45 has no methods for these routes")
    def test_background_tasks(self):
        endpoint, message = self.endpoint(), self.publish()
        until(lambda: attempts.list_by_msg(self.app, message.id).data)
        replay = endpoints.bulk_replay(self.app, "hook", api.BulkReplayIn(since=SINCE))
        self.assertEqual(delivery(endpoint, 1)["headers"]["svix-id"], message.id)
        self.assertIn(replay.id, ids(client.background_task.list()))
        purge = messages.expunge_all_contents(self.app)
        until(lambda: client.background_task.get(purge.id).status == "finished")
        self.assertEqual(self.payload(message.id), {"expired": True})

    def test_paging_in_both_directions(self):
        for n in range(5):
            apps.create(api.ApplicationIn(name="Paged"))
            types.create(api.EventTypeIn(name=f"paged.{n}", description=""))
            self.endpoint(f"hook{n}")
            self.publish()
        until(lambda: len(attempts.list_by_endpoint(self.app, "hook0").data) == 5)
        by_endpoint = renamed(
            api, "MessageAttemptListOptions", "MessageAttemptListByEndpointOptions"
        )
        for read, options, *path in (
            (apps.list, api.ApplicationListOptions),
            (types.list, api.EventTypeListOptions),
            (endpoints.list, api.EndpointListOptions, self.app),
            (messages.list, api.MessageListOptions, self.app),
            (attempts.list_by_endpoint, by_endpoint, self.app, "hook0"),
        ):
            with self.subTest(options.__name__):
                everything = ids(read(*path))
                first = read(*path, options(limit=3))
                rest = read(*path, options(iterator=first.iterator))
                self.assertEqual((first.done, rest.done), (False, True))
                self.assertEqual(ids(first) + ids(rest), everything)
                back = read(*path, options(limit=2, iterator=rest.prev_iterator))
                self.assertEqual(ids(back), everything[1:3])

    def test_app_token_reaches_only_its_application(self):
        other, endpoint, message = self.app, self.endpoint(), self.publish()
        self.app = apps.create(api.ApplicationIn(name="Own")).id
        own, user = self.endpoint(), self.app_client()
        self.assertEqual(ids(user.endpoint.list(self.app)), [own.id])
        for app in other, self.app:
            self.fails(404, user.endpoint.get_secret, app, endpoint.id)
            self.fails(404, user.message.get, app, message.id)
            self.fails(404, user.message_attempt.resend, app, message.id, own.id)
        self.fails(403, user.application.list)
        self.fails(
            403,
            user.message.create,
            self.app,
            api.MessageIn(event_type="a", payload={}),
        )
        user.authentication.logout()
        self.fails(401, user.endpoint.list, self.app)

    def test_operational_webhooks(self):
        group = (
            client.operational_webhook_endpoint
            if V1
            else client.operational_webhook.endpoint
        )
        body = api.OperationalWebhookEndpointIn(url=self.url("operational"))
        operational = group.create(body)
        self.assertEqual(ids(group.list()), [operational.id])
        endpoint = self.endpoint()
        verify(group.get_secret(operational.id).key, delivery(operational))
        event = json.loads(delivery(operational)["body"])
        self.assertEqual(
            (event["type"], event["data"]["endpointId"]),
            ("endpoint.created", endpoint.id),
        )
        group.rotate_secret(operational.id, api.OperationalWebhookEndpointSecretIn())
        group.delete(operational.id)
        self.fails(404, group.get, operational.id)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
