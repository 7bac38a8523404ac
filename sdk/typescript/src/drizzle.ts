// The outbox for Drizzle.
import { sql } from "drizzle-orm";
import { bigint, check, index, pgTable, text, timestamp, varchar, type PgTable } from "drizzle-orm/pg-core";
import type { EventData, EventType } from "./catalog.js";
import { decode, encodeRow, outsideTransaction, type OutboxOptions, type RecordedEvent } from "./events.js";

// These describe every dialect's database and transaction, for which Drizzle has no common type.
type Database = { execute(query: never): PromiseLike<unknown> } | { run(query: never): unknown };
type Transaction = Database & { rollback(): never };

interface Reader {
  select(fields: object): { from(source: object): { orderBy(order: object): PromiseLike<{ event: string }[]> } };
}

const table = pgTable(
  "surehook_outbox",
  {
    id: bigint("id", { mode: "bigint" }).primaryKey().generatedByDefaultAsIdentity(),
    event: text("event").notNull(),
    createdAt: timestamp("created_at", { withTimezone: true }).notNull().defaultNow(),
    error: varchar("error", { length: 500 }),
  },
  (columns) => [
    index("surehook_outbox_pending").on(columns.id).where(sql`error IS NULL`),
    check("surehook_outbox_error_check", sql`error <> ''`),
  ],
);
table.enableRLS(); // a schema cannot revoke grants

/**
 * The outbox table on PostgreSQL. Export it from your schema, so that drizzle-kit creates it.
 *
 * Row security closes it to all but its owner. Export a policy for each other role that uses it: see docs/sdk.md#drizzle.
 */
export const pgOutbox: PgTable & { enableRLS(): PgTable } = table;

/** Inserts an event, and returns its ID. Pass the `tx` of `db.transaction`. */
export function enqueue<Type extends EventType>(tx: Transaction, type: Type, data: EventData<Type>, options: OutboxOptions): Promise<string> {
  // This function is not async: a synchronous SQLite transaction rolls back only if the error is thrown at once.
  if (typeof tx.rollback !== "function") throw outsideTransaction("the tx of db.transaction(async (tx) => …)");
  const row = encodeRow(type, data, options);
  const insert = sql`INSERT INTO surehook_outbox (event) VALUES (${row.body})` as never;
  const result = "execute" in tx ? tx.execute(insert) : tx.run(insert);
  return Promise.resolve(result).then(() => row.id);
}

/** Returns the events in the outbox table, oldest first. It is meant for tests. */
export async function enqueued(db: Database): Promise<RecordedEvent[]> {
  const rows = await (db as Database & Reader).select({ event: sql`event` }).from(sql`surehook_outbox`).orderBy(sql`id`);
  return rows.map((row) => decode(row.event));
}
