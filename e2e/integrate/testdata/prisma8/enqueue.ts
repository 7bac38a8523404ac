// Rolls events back, and commits two with NOTE as their data: one in a transaction, and one in a nested one.
import assert from "node:assert/strict";
import postgres from "@prisma/orm-postgres/runtime";
import { contractFromJson } from "@prisma/orm-postgres/static";
import { enqueue, enqueued } from "surehook/prisma";
import type { Contract } from "./contract.js";
import contract from "./contract.json" with { type: "json" };

const db = postgres({ contract: contractFromJson<Contract>(contract), url: process.env.DATABASE_URL, transactionOptions: { timeout: null } });
const note = process.env.NOTE;
const options = { tenant: 42 };

async function rollBack(tx: Parameters<typeof enqueue>[0]): Promise<void> {
  await enqueue(tx, "rolled.back", {}, options);
  throw new RangeError("roll back");
}

await assert.rejects(db.transaction(rollBack), RangeError);
const first = await db.transaction(async (tx) => {
  await assert.rejects(tx.transaction(rollBack), RangeError);
  return enqueue(tx, "committed", note, options);
});
assert.throws(() => enqueue(db, "outside", note, options), /commit the event by itself/);
const second = await db.transaction((tx) => tx.transaction((nested) => enqueue(nested, "committed", note, options)));
assert.deepEqual((await enqueued(db)).map((event) => event.id), [first, second]);
await db.close();
