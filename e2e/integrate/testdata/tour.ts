// Calls the API through the generated TypeScript types. RECEIVER_URL responds with 200, or with 500 at /fail.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import createClient from "openapi-fetch";
import { env } from "./env.js";
import type { components, paths } from "./surehook-api.js";

const receiver = env("RECEIVER_URL");
const c = createClient<paths>({ baseUrl: env("SUREHOOK_URL"), headers: { Authorization: `Bearer ${env("SUREHOOK_KEY")}` } });
const byId = (id: string) => ({ params: { path: { id } } });

async function ok<T>(call: Promise<{ data?: T; error?: unknown; response: Response }>): Promise<T> {
  const { data, error, response } = await call;
  assert(data !== undefined, `${response.url}: ${JSON.stringify(error)}`);
  return data;
}

/** Returns the first item of a list, once it has one. The Go test has the deadline. */
async function eventually<T>(read: () => Promise<{ items: T[] }>): Promise<T> {
  for (;;) {
    const [item] = (await read()).items;
    if (item) return item;
    await sleep(50);
  }
}

async function administration(): Promise<void> {
  assert.equal((await ok(c.GET("/readyz"))).status, "ready");
  await ok(c.PUT("/v1/partners/{id}", { ...byId("resale"), body: { name: null } }));
  await ok(c.PUT("/v1/tenants/{id}", { ...byId("acme"), body: { events_days: 7, quota: { events_per_day: 1000 } } }));
  assert(!(await ok(c.PATCH("/v1/tenants/{id}", { ...byId("acme"), body: { events_days: 0, quota: null } }))).events_days);
  const key = await ok(c.POST("/v1/keys", { body: { platform: true, permissions: ["read"] } }));
  assert.equal(key.tenant_id, null);
  assert.equal((await c.DELETE("/v1/keys/{id}", byId(key.id))).response.status, 204);
  const link = await ok(c.POST("/v1/portal-links", { body: { tenant_id: "acme" } }));
  assert(link.expires_at && Date.parse(link.expires_at) > Date.now(), "the server applies the default expires_in");
  const type = { params: { path: { name: "order.paid" } } };
  await ok(c.PUT("/v1/event-types/{name}", { ...type, body: { schema: { type: "object" }, example: { order: null }, validate: true } }));
  assert.deepEqual((await ok(c.GET("/v1/event-types/{name}", type))).example, { order: null });
  await ok(c.POST("/v1/event-types/import", { body: { event_types: [{ name: "order.sent" }] } }));
}

async function publishing(): Promise<void> {
  const event = { type: "note", tenant_id: "notes", data: null };
  const once = { body: event, params: { header: { "Idempotency-Key": "k" } } };
  const first = await ok(c.POST("/v1/events", once));
  assert((await ok(c.POST("/v1/events", once))).duplicate);
  assert.equal((await ok(c.GET("/v1/events/{id}", byId(first.id)))).owner, null);
  const batch = await ok(c.POST("/v1/events/batch", { body: { events: [event, { type: "order.paid", data: 7 }, event] } }));
  assert.deepEqual(batch.results.map((result) => result.error?.code), [undefined, "invalid_request", undefined]);
  const cloud: components["schemas"]["CloudEventInput"] = { specversion: "1.0", id: "c1", source: "/s", type: "note", tenantid: "notes" };
  await ok(c.POST("/v1/events", { body: cloud, headers: { "Content-Type": "application/cloudevents+json" } }));
  const headers = { "Content-Type": "application/cloudevents-batch+json" };
  const clouds = await ok(c.POST("/v1/events/batch", { body: { events: [{ ...cloud, id: "c2" }] }, headers }));
  assert.equal(clouds.results[0]?.id, "c2");
  const tomorrow = new Date(Date.now() + 86_400_000).toISOString();
  const scheduled = await ok(c.POST("/v1/events", { body: { ...event, deliver_at: tomorrow } }));
  assert.equal((await ok(c.POST("/v1/events/{id}/cancel", byId(scheduled.id)))).status, "canceled");
}

async function pagination(): Promise<void> {
  const ids: string[] = [];
  let cursor: string | undefined;
  do {
    const page = await ok(c.GET("/v1/events", { params: { query: { tenant_id: "notes", limit: 2, cursor } } }));
    ids.push(...page.items.map((event) => event.id));
    cursor = page.next;
  } while (cursor);
  assert.deepEqual([ids.length, new Set(ids).size], [6, 6]);
}

async function errors(): Promise<void> {
  assert.equal((await c.GET("/v1/webhooks/{id}", byId("whk_none"))).error?.code, "not_found");
  assert.equal((await c.POST("/v1/events", { body: { type: "", data: 1 } })).error?.errors?.[0]?.path, "type");
  assert.equal((await c.GET("/v1/events", { headers: { Authorization: "Bearer shk_wrong" } })).error?.status, 401);
}

async function deliveries(): Promise<void> {
  const since = new Date(Date.now() - 3_600_000).toISOString();
  const body = { url: `${receiver}/fail`, tenant_id: "acme", filter: "true", limits: { attempts: 1 } };
  const { id } = await ok(c.POST("/v1/webhooks", { body }));
  await ok(c.POST("/v1/events", { body: { id: "e", type: "order.paid", tenant_id: "acme", data: {} } }));
  const letter = await eventually(() => ok(c.GET("/v1/dead-letters")));
  await ok(c.GET("/v1/dead-letters/{id}", byId(letter.id)));
  const attempt = await eventually(() => ok(c.GET("/v1/webhooks/{id}/attempts", { params: { path: { id }, query: { since } } })));
  const detail = await ok(c.GET("/v1/events/{id}/attempts/{attempt_id}", { params: { path: { id: "e", attempt_id: attempt.id } } }));
  assert.equal(detail.http_response?.status, 500);
  const delivery = await ok(c.GET("/v1/webhooks/{id}/deliveries/{event_id}", { params: { path: { id, event_id: "e" } } }));
  assert.equal(delivery.next_attempt_at, null);
  assert(!(await ok(c.PATCH("/v1/webhooks/{id}", { ...byId(id), body: { url: receiver, clear: ["filter"], limits: null } }))).filter);
  assert.equal((await ok(c.POST("/v1/webhooks/{id}/test", byId(id)))).error, null);
  assert.equal((await ok(c.POST("/v1/dead-letters/replay", { body: { ids: [letter.id] } }))).queued, 1);
  await ok(c.POST("/v1/webhooks/{id}/replay", { ...byId(id), body: { since } }));
  assert.match((await ok(c.POST("/v1/webhooks/{id}/rotate-secret", { ...byId(id), body: {} }))).secret, /^whsec_/);
  await ok(c.POST("/v1/preview", { body: { webhook_id: id, event_id: "e" } }));
  await ok(c.POST("/v1/webhooks/apply", { body: { endpoints: [{ uid: "a", url: receiver, tenant_id: "other" }] } }));
  const { endpoints } = await ok(c.GET("/v1/webhooks/export"));
  await ok(c.POST("/v1/webhooks/apply", { body: { endpoints, dry_run: true } }));
}

async function pulling(): Promise<void> {
  const { id } = await ok(c.POST("/v1/webhooks", { body: { target: "pull", tenant_id: "pull" } }));
  await ok(c.POST("/v1/events", { body: { type: "note", tenant_id: "pull", data: [1] } }));
  const item = await eventually(async () => {
    const page = await ok(c.GET("/v1/webhooks/{id}/events", byId(id)));
    assert(typeof page !== "string", "only a request for text/event-stream gets text");
    return page;
  });
  await ok(c.POST("/v1/webhooks/{id}/ack", { ...byId(id), body: { cursor: item.cursor } }));
  await ok(c.PUT("/v1/sessions/{id}", byId("s")));
  const sentinel = await ok(c.POST("/sentinels", { body: { subject: "build:1", sessionId: "s", until: "never" } }));
  assert.equal((await ok(c.PATCH("/sentinels/{id}", { ...byId(sentinel.id), body: { status: "paused" } }))).status, "paused");
}

async function lists(): Promise<void> {
  assert.equal((await ok(c.GET("/v1/webhooks"))).items.length, 3);
  assert((await ok(c.GET("/v1/tenants"))).items.some((tenant) => tenant.id === "acme"));
  assert((await ok(c.GET("/v1/audit-log"))).items.length > 0);
  await ok(c.GET("/v1/overview"));
  await ok(c.GET("/v1/usage"));
}

for (const step of [administration, publishing, pagination, errors, deliveries, pulling, lists]) await step();
