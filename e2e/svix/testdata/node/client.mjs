// Checks the server with the version of Svix's npm client that the argument names.
import assert from "node:assert/strict";
import process from "node:process";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";

const { ApiException, Svix, Webhook, WebhookVerificationError, messageInRaw } = await import(process.argv[2]);
const { SERVER_URL, SERVER_TOKEN, RECEIVER_URL } = process.env;
assert.ok(SERVER_URL, "without SERVER_URL, the client would call Svix's hosted service");

const connect = (token) => new Svix(token, { serverUrl: SERVER_URL });
const svix = connect(SERVER_TOKEN);
const invoice = { eventType: "invoice.paid", payload: { z: "<é>", a: 1 } };
const ids = (page) => page.data.map((item) => item.id);
const fails = (status, call) => assert.rejects(call, (e) => e instanceof ApiException && e.code === status);

async function until(read) {
  for (const deadline = Date.now() + 20_000; Date.now() < deadline; await setTimeout(20)) {
    const value = await read();
    if (value) return value;
  }
  assert.fail(`timed out: ${read}`);
}

const delivery = (endpoint, index = 0) => until(async () => (await (await globalThis.fetch(endpoint.url)).json())[index]);

async function setUp(uid, fields = {}) {
  await svix.application.create({ name: uid, uid });
  return svix.endpoint.create(uid, { url: `${RECEIVER_URL}/${uid}`, ...fields });
}

test("deliveries keep their bytes and verify with both secrets of a rotation", async () => {
  await svix.eventType.create({ name: invoice.eventType, description: "Paid" });
  const types = [invoice.eventType]; // each version sends the field that it knows
  const endpoint = await setUp("signed", { filterTypes: types, eventTypes: types, headers: { "x-a": "b" } });
  assert.deepEqual(endpoint.eventTypes ?? endpoint.filterTypes, types);
  const old = await svix.endpoint.getSecret("signed", endpoint.id);
  await svix.endpoint.rotateSecret("signed", endpoint.id, {});
  const current = await svix.endpoint.getSecret("signed", endpoint.id);
  assert.notEqual(current.key, old.key);
  const message = await svix.message.create("signed", invoice);
  const { body, headers } = await delivery(endpoint);
  assert.deepEqual([body, headers["svix-id"], headers["x-a"]], [JSON.stringify(invoice.payload), message.id, "b"]);
  for (const { key } of [old, current]) new Webhook(key).verify(body, headers);
  assert.throws(() => new Webhook(old.key).verify("{}", headers), WebhookVerificationError);
  await svix.message.create("signed", messageInRaw(invoice.eventType, "a,b\n"));
  assert.equal((await delivery(endpoint, 1)).body, "a,b\n");
});

test("messages are idempotent and page in both directions", async () => {
  await setUp("paged");
  const sent = [];
  for (const idempotencyKey of "abcdee") sent.unshift((await svix.message.create("paged", invoice, { idempotencyKey })).id);
  assert.equal(sent.shift(), sent[0]);
  const first = await svix.message.list("paged", { limit: 3 });
  const rest = await svix.message.list("paged", { iterator: first.iterator });
  assert.deepEqual([...ids(first), ...ids(rest), first.done, rest.done], [...sent, false, true]);
  assert.deepEqual(ids(await svix.message.list("paged", { limit: 2, iterator: rest.prevIterator })), sent.slice(1, 3));
});

test("a replay runs as a background task", async () => {
  const endpoint = await setUp("replayed");
  const message = await svix.message.create("replayed", invoice);
  const attempt = await until(async () => (await svix.messageAttempt.listByMsg("replayed", message.id)).data[0]);
  assert.equal(attempt.statusText, "success");
  const task = await svix.endpoint.bulkReplay("replayed", endpoint.id, { since: new Date(Date.now() - 3_600_000) });
  await until(async () => (await svix.backgroundTask.get(task.id)).status === "finished");
  assert.equal((await delivery(endpoint, 1)).headers["svix-id"], message.id);
});

test("errors are ApiExceptions", async () => {
  await svix.health.get();
  await setUp("taken");
  await fails(409, setUp("taken"));
  await fails(422, svix.message.create("taken", { ...invoice, deliverAt: new Date(Date.now() + 31 * 86_400_000) }));
  await fails(501, svix.integration.list("taken"));
});

test("each capability grants only its own calls", async () => {
  const endpoint = await setUp("capable");
  const calls = {
    read: (user) => user.endpoint.getSecret("capable", endpoint.id),
    rotate: (user) => user.endpoint.rotateSecret("capable", endpoint.id, {}),
    edit: (user) => user.endpoint.patch("capable", endpoint.id, { description: "edited" }),
    example: (user) => user.endpoint.sendExample("capable", endpoint.id, { eventType: "svix.ping" }),
    publish: (user) => user.message.create("capable", invoice),
  };
  for (const [capabilities, allowed] of [
    [["ViewBase", "ViewEndpointSecret"], ["read"]],
    [["ViewBase", "ManageEndpointSecret"], ["read", "rotate"]],
    [["ViewBase", "ManageTransformations"], []],
    [["ViewBase", "CreateAttempts"], ["example"]],
    [["ViewBase", "ManageEndpoint"], ["read", "rotate", "edit"]],
    [undefined, ["read", "rotate", "edit", "example"]],
  ]) {
    const user = connect((await svix.authentication.appPortalAccess("capable", { capabilities })).token);
    for (const [name, call] of Object.entries(calls)) {
      await (allowed.includes(name) ? call(user) : fails(403, call(user)));
    }
  }
  assert.equal((await delivery(endpoint)).body, '{"success":true}');
  await fails(422, svix.authentication.appPortalAccess("capable", { capabilities: ["ViewBase", "Publish"] }));
});

test("an app token reaches only its application, until it is expired", async () => {
  const [own, other] = [await setUp("own"), await setUp("other")];
  const user = connect((await svix.authentication.appPortalAccess("own", {})).token);
  assert.deepEqual(ids(await user.endpoint.list("own")), [own.id]);
  await fails(404, user.endpoint.list("other"));
  await fails(404, user.endpoint.delete("own", other.id));
  await fails(403, user.authentication.appPortalAccess("own", {}));
  await fails(403, user.operationalWebhook.endpoint.list());
  const reader = connect((await svix.authentication.appPortalAccess("own", { readOnly: true })).token);
  await fails(403, reader.endpoint.delete("own", own.id));
  await svix.authentication.expireAll("own", {});
  await fails(401, user.endpoint.list("own"));
});
