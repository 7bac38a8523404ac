// Each library that supports DATABASE_URL rolls one event back, and commits one with NOTE as its data.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { PrismaPg } from "@prisma/adapter-pg";
import { drizzle as onMySQL } from "drizzle-orm/mysql2";
import { drizzle as onPostgres } from "drizzle-orm/postgres-js";
import { drizzle as onSQLite } from "drizzle-orm/sql-js";
import { Client, Pool } from "pg";
import * as drizzle from "surehook/drizzle";
import * as pg from "surehook/pg";
import * as prisma from "surehook/prisma";
import { env } from "./env.js";
import { PrismaClient } from "./generated/client.js";

const url = env("DATABASE_URL");
const note = env("NOTE");
const options = { tenant: 42 };
const invalid = { field: "data" };
const outside = { name: "TypeError", message: /commit the event by itself/ };
const patience = { maxWait: 120_000, timeout: 120_000 };

/** `transaction` enqueues each value. The second one in the first call is invalid. */
async function check(transaction: (values: unknown[]) => unknown, read: () => Promise<{ data: unknown }[]>): Promise<void> {
  const before = (await read()).length;
  await assert.rejects(async () => transaction(["rolled back", NaN]), invalid);
  await transaction([note]);
  assert.deepEqual((await read()).slice(before).map((event) => event.data), [note]);
}

function each<Tx>(enqueue: (tx: Tx, type: string, data: unknown, o: typeof options) => Promise<string>, values: unknown[]) {
  return async (tx: Tx) => {
    for (const value of values) await enqueue(tx, "committed", value, options);
  };
}

async function checkPrisma7(orm: PrismaClient): Promise<void> {
  const before = await prisma.enqueued(orm);
  for (const root of [orm, orm.$extends({})]) assert.throws(() => prisma.enqueue(root, "outside", {}, options), outside);
  // @ts-expect-error tsc refuses the array form too
  assert.throws(() => orm.$transaction([orm.surehookOutbox.deleteMany(), prisma.enqueue(orm, "in.array", {}, options)]), outside);
  assert.deepEqual(await prisma.enqueued(orm), before, "a root client must write nothing");

  await orm.$transaction(async (tx) => {
    const id = await prisma.enqueue(tx, "timed", {}, options);
    const count = await tx.$executeRaw`DELETE FROM surehook_outbox WHERE strpos(event, ${id}) > 0 AND created_at = now()`;
    assert.equal(count, 1, "created_at must be the database's time of the transaction");
  }, patience);
}

function checkDrizzleRefuses(db: Parameters<typeof drizzle.enqueued>[0]): void {
  // @ts-expect-error tsc refuses a root client too
  assert.throws(() => drizzle.enqueue(db, "outside", {}, options), outside);
}

async function checkPgNeedsBegin(client: Client): Promise<void> {
  const withoutStatus = { query: (text: string, values?: string[]) => client.query(text, values) };
  for (const refused of [new Pool({ connectionString: url }), client, withoutStatus]) {
    await assert.rejects(pg.enqueue(refused, "outside", {}, options), outside);
  }
  for (const accepted of [client, withoutStatus]) {
    await Promise.all([client.query("BEGIN"), pg.enqueue(accepted, "rolled.back", {}, options)]);
    await client.query("ROLLBACK");
  }
}

if (url.startsWith("postgres")) {
  const db = onPostgres(url);
  await db.delete(drizzle.pgOutbox);
  checkDrizzleRefuses(db);
  await check((values) => db.transaction(each(drizzle.enqueue, values)), () => drizzle.enqueued(db));

  const orm = new PrismaClient({ adapter: new PrismaPg({ connectionString: url }) });
  await check((values) => orm.$transaction(each(prisma.enqueue, values), patience), () => prisma.enqueued(orm));
  await checkPrisma7(orm);

  const client = new Client(url);
  await client.connect();
  const transaction = async (values: unknown[]) => {
    await client.query("ROLLBACK; BEGIN");
    await each(pg.enqueue, values)(client);
    await client.query("COMMIT");
  };
  await check(transaction, () => pg.enqueued(client));
  await checkPgNeedsBegin(client);
} else if (url.startsWith("mysql")) {
  const db = onMySQL(url);
  checkDrizzleRefuses(db);
  await check((values) => db.transaction(each(drizzle.enqueue, values)), () => drizzle.enqueued(db));
} else {
  // This driver is synchronous, like better-sqlite3, and needs no compiler.
  const { Database } = await createRequire(import.meta.url)("sql.js")();
  const path = new URL(url).pathname;
  const file = new Database(readFileSync(path));
  const db = onSQLite(file);
  checkDrizzleRefuses(db);
  const transaction = (values: unknown[]) => db.transaction((tx) => values.map((value) => drizzle.enqueue(tx, "committed", value, options)));
  await check(transaction, () => drizzle.enqueued(db));
  writeFileSync(path, file.export());
}
process.exit();
