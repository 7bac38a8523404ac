// The outbox for Drizzle.
import { sql } from "drizzle-orm";
import { bigint, check, index, pgTable, text, timestamp, varchar, type PgTable } from "drizzle-orm/pg-core";
import type { EventData, EventType } from "./catalog.js";
import { decode, encodeRow, type OutboxOptions, type RecordedEvent } from "./events.js";

// These describe every dialect's database and transaction, for which Drizzle has no common type.
type Database = { execute(query: never): PromiseLike<unknown> } | { run(query: never): unknown };

interface Reader {
  select(fields: object): { from(source: object): { orderBy(order: object): PromiseLike<{ event: string }[]> } };
}

/**
 * The outbox table on PostgreSQL. Export `pgOutbox.enableRLS()` from your schema, so that drizzle-kit creates it.
 *
 * Whoever can insert into the table can publish for every tenant: see docs/outbox.md#who-can-publish.
 * Export its policies too: `drizzle-kit push` removes the row security and the policies that a schema lacks.
 */
export const pgOutbox: PgTable & { enableRLS(): PgTable } = pgTable(
  "surehook_outbox",
  {
    id: bigint("id", { mode: "bigint" }).primaryKey().generatedByDefaultAsIdentity(),
    event: text("event").notNull(),
    createdAt: timestamp("created_at", { withTimezone: true }).notNull().defaultNow(),
    error: varchar("error", { length: 500 }),
  },
  (table) => [
    index("surehook_outbox_pending").on(table.id).where(sql`error IS NULL`),
    check("surehook_outbox_error_check", sql`error <> ''`),
  ],
);

/** Inserts an event, and returns its ID. Pass the `tx` of `db.transaction`. */
export function enqueue<Type extends EventType>(tx: Database, type: Type, data: EventData<Type>, options: OutboxOptions): Promise<string> {
  // This function is not async: a synchronous SQLite transaction rolls back only if the error is thrown at once.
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
