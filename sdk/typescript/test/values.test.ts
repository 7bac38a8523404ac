import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";
import { Decimal } from "@prisma/client/runtime/client";
import { outboxRow, PLATFORM, Surehook, SurehookError } from "surehook";
import { mountPortal } from "surehook/portal";
import { capture } from "surehook/testing";

test("values have one encoding", () => {
  for (const [value, text] of [
    [new Date(0), '"1970-01-01T00:00:00.000Z"'],
    [runInNewContext("({ at: [new Date(7)] })"), '{"at":["1970-01-01T00:00:00.007Z"]}'],
    [[new Decimal("12.5"), new Decimal("1e-7"), new Decimal("1e21")], '["12.5","0.0000001","1000000000000000000000"]'],
    [2n ** 70n, "1180591620717411303424"],
    [{ a: undefined, b: null, c: new URL("https://example.com") }, '{"b":null,"c":"https://example.com/"}'],
    ["é😀\0\ud83d", '"é😀\\u0000\\ud83d"'],
  ]) {
    assert.equal(outboxRow("a.b", value, { tenant: 0, id: 1n }), `{"id":"1","type":"a.b","tenant_id":"0","data":${text}}`);
  }
});

test("invalid data is named", () => {
  const circular: unknown[] = [];
  circular.push(circular);
  const numbers = [NaN, -Infinity, new Decimal(NaN), new Decimal("1e999999999"), new Date(NaN)];
  for (const value of [...numbers, undefined, new Map(), new Set(), Promise.resolve(), Buffer.from("x"), new Error(), test, circular]) {
    const expected = { code: "invalid_request", field: /^data\.lines\[0\]/, eventId: "e1" };
    assert.throws(() => outboxRow("a.b", { lines: [value] }, { tenant: "acme", id: "e1" }), expected, inspect(value));
  }
});

test("every call refuses an accidental tenant", async () => {
  const hooks = new Surehook();
  for (const tenant of [null, undefined, "", false, NaN, 1.5, 2 ** 53, {}, "acme\n"] as never[]) {
    for (const call of [
      () => outboxRow("a.b", {}, { tenant }),
      () => hooks.publish("a.b", {}, { tenant }),
      () => hooks.publishBatch([{ type: "a.b", data: {}, tenant }]),
      () => hooks.portalUrl(tenant),
      () => hooks.endpoints.create(tenant, { url: "https://example.com" }),
      () => hooks.endpoints.list(tenant),
      () => hooks.mcp.end({ tenant, user: 1 }),
    ]) {
      await assert.rejects(capture(call), { field: /tenant_id$/ });
    }
  }
});

test("a platform event is explicit, and no option is ignored", () => {
  assert.throws(() => outboxRow("a.b", {}, undefined as never), { field: "tenant_id" });
  assert.throws(() => outboxRow("a.b", {}, { tenant: 1, deliverAt: new Date() } as never), { field: "deliverAt" });
  assert.throws(() => new Surehook({ apiKey: "k" } as never), { field: "apiKey" });
  assert.match(outboxRow("a.b", {}, { tenant: PLATFORM }), /^{"id":"evt_0[0-9A-Z]{25}","type":"a.b","platform":true,"data":{}}$/);
});

test("size limits", async () => {
  assert(outboxRow("a.b", "éé", { tenant: 1, maxEventBytes: 6 }));
  assert.throws(() => outboxRow("a.b", "éé", { tenant: 1, maxEventBytes: 5 }), { code: "payload_too_large", field: "data" });
  for (const [length, data] of [[1001, ""], [17, "x".repeat(1_000_000)]] as const) {
    const batch = Array.from({ length }, () => ({ type: "a.b", data, tenant: 1 }));
    await assert.rejects(capture(() => new Surehook().publishBatch(batch)), /split the batch/);
  }
});

test("capture needs no settings, sees CommonJS clients, and ends with its action", async () => {
  const required = createRequire(import.meta.url)("surehook");
  const hooks: Surehook = new required.Surehook({ key: "" });
  const events = await capture(async () => {
    await hooks.publish("a.b", new Decimal(1), { tenant: 42, id: "e1", occurred_at: new Date(0) });
    await hooks.publishBatch([{ type: "a.c", data: null, tenant: PLATFORM, id: "e2" }]);
    await assert.rejects(hooks.tenants.get(42), /GET \/v1\/tenants\/42/);
  });
  assert.deepEqual(events, [
    { id: "e1", type: "a.b", data: "1", tenant: "42", occurred_at: new Date(0) },
    { id: "e2", type: "a.c", data: null, tenant: PLATFORM },
  ]);
  assert.deepEqual(await hooks.publishBatch([]), []);
  await assert.rejects(hooks.publish("a.b", {}, { tenant: 42 }), SurehookError);
});

test("errors and logged clients hide secrets", async () => {
  for (const settings of [{ key: "hunter2\nx" }, { url: "http://user:hunter2@127.0.0.1:1", key: "k" }]) {
    await assert.rejects(new Surehook(settings).portalUrl(1), (error) => !inspect(error).includes("hunter2"));
  }
  assert.doesNotMatch(inspect(new Surehook({ key: "hunter2" }), { depth: null }), /hunter2/);
});

test("the portal's module loads during server-side rendering", () => {
  assert.throws(() => mountPortal(null as never, { getUrl: async () => "" }), /must be an element/);
});

test("a portal link does not wait out an outage", async (t) => {
  const fetch = t.mock.fn(async () => new Response("", { status: 503, headers: { "Retry-After": "4" } }));
  await assert.rejects(new Surehook({ key: "k", fetch }).portalUrl(1), { status: 503 });
  assert.equal(fetch.mock.callCount(), 1);
});

test("a row carries a traceparent", () => {
  const traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
  assert.equal(JSON.parse(outboxRow("a.b", {}, { tenant: 1, traceparent })).traceparent, traceparent);
  assert.deepEqual(Object.keys(JSON.parse(outboxRow("a.b", {}, { tenant: 1, traceparent: undefined }))), ["id", "type", "tenant_id", "data"]);
  assert.throws(() => outboxRow("a.b", {}, { tenant: 1, traceparent: 1 as never }), { field: "traceparent" });
});

test("webhook_ids of null does not reach every endpoint", () => {
  // @ts-expect-error: a failed lookup in JavaScript
  assert.throws(() => outboxRow("a.b", {}, { tenant: 1, webhook_ids: null }), { field: "webhook_ids" });
});
