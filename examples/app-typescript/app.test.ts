import assert from "node:assert/strict";
import { after, test } from "node:test";
import { TransactionRollbackError } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import { enqueued } from "surehook/drizzle";
import { capture } from "surehook/testing";
import { shop } from "./app.js";

const db = drizzle(process.env.DATABASE_URL ?? "");
const post = { method: "POST", headers: { Authorization: `Basic ${btoa("acme:demo")}`, Origin: "http://localhost" } };
after(() => db.$client.end());

test("paying enqueues an event", async () => {
  const rolledBack = db.transaction(async (tx) => {
    await shop(tx, "demo").request("/orders", post);
    const event = (await enqueued(tx)).at(-1);
    assert.deepEqual([event?.type, event?.tenant], ["order.paid", "acme"]);
    tx.rollback();
  });
  await assert.rejects(rolledBack, TransactionRollbackError);
});

test("the portal link is for the signed-in customer", async () => {
  await capture(async () => {
    const response = await shop(db, "demo").request("/webhooks", post);
    assert.match(await response.text(), /tenant=acme$/);
  });
});
