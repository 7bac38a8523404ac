// These tests need a new server in SUREHOOK_URL, and its admin key. e2e/integrate runs them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PLATFORM, Surehook } from "surehook";

const hooks = new Surehook();
const url = "http://127.0.0.1:1/hook";

async function ids(items: AsyncIterable<{ id: string }>): Promise<string[]> {
  const all = [];
  for await (const { id } of items) all.push(id);
  return all.sort();
}

test("tenants", async () => {
  for (const id of [2n ** 70n, 42, "..", "/", "a/b?c#d%"]) {
    await hooks.tenants.upsert(id);
    await hooks.tenants.upsert(id, { name: "Acme" });
    await hooks.tenants.upsert(id, { metadata: { plan: "pro" } });
    const tenant = await hooks.tenants.get(id);
    assert.deepEqual([tenant.id, tenant.name, tenant.metadata], [String(id), "Acme", { plan: "pro" }]);
    assert.deepEqual(await ids(hooks.tenants.list()), [String(id)]);
    await hooks.tenants.delete(id);
    await assert.rejects(hooks.tenants.get(id), { code: "not_found", status: 404, requestId: /^req_/ });
  }
});

test("endpoints", async () => {
  const { id, secret } = await hooks.endpoints.create(7, { url, event_types: ["never.sent"] });
  assert.match(secret ?? "", /^whsec_/);
  assert.match(await hooks.endpoints.rotateSecret(id), /^whsec_/);
  const overlapEnd = async () => (await hooks.request<{ previous_secret_until: unknown }>("GET", `/v1/webhooks/${id}`)).previous_secret_until;
  assert.ok(await overlapEnd());
  await hooks.endpoints.rotateSecret(id, { overlap_hours: 0 });
  assert.equal(await overlapEnd(), null);
  await hooks.endpoints.update(id, { enabled: false });
  assert.equal((await hooks.endpoints.get(id)).enabled, false);
  assert.deepEqual(await ids(hooks.endpoints.list(7)), [id]);
  assert.deepEqual(await ids(hooks.endpoints.list(PLATFORM)), []);
  await hooks.endpoints.delete(id);
  assert.deepEqual(await ids(hooks.endpoints.list(7)), []);
});

test("portal, MCP and request", async () => {
  assert((await hooks.portalUrl(7, { page: "/endpoints" })).startsWith(`${hooks.url}/portal/open?`));
  await hooks.request("PUT", "/v1/event-types/order.paid", { body: { description: "Paid" } });
  const user = { tenant: 7, user: 17 };
  assert.match(JSON.stringify(await hooks.mcp.forward("events/list", undefined, user)), /^{"result":.*"order.paid"/);
  assert("error" in (await hooks.mcp.forward("events/subscribe", {}, user)));
  assert.equal(await hooks.mcp.end(user), 0);
  await assert.rejects(hooks.mcp.forward("events/list", {}, { ...user, types: undefined }), { field: "types" });
  await assert.rejects(hooks.request("GET", "/v1/events", { query: { tenant_id: undefined as never } }), { field: "tenant_id" });
});

test("lost responses create one endpoint, and lists have every page", async () => {
  let lose = false;
  const lossy = new Surehook({
    async fetch(target, init) {
      const response = await fetch(init?.method === "GET" ? `${target}&limit=1` : target, init);
      lose = !lose;
      if (lose) throw new Error("lost");
      return response;
    },
  });
  const first = await lossy.endpoints.create(8, { url, enabled: false });
  const second = await lossy.endpoints.create(8, { url, enabled: false });
  assert.deepEqual(await ids(lossy.endpoints.list(8)), [first.id, second.id].sort());
  await assert.rejects(lossy.request("POST", "/v1/events", { body: { type: "a.b", data: 1 } }), { code: "connection_failed" });
});
