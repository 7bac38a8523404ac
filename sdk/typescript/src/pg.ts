// The outbox for node-postgres.
import type { EventData, EventType } from "./catalog.js";
import { decode, encodeRow, outsideTransaction, type OutboxOptions, type RecordedEvent } from "./events.js";

interface Client {
  query(text: string, values?: string[]): Promise<{ rows: unknown[] }>;
  getTransactionStatus?(): string | null;
}

const noActiveTransaction = "25P01";

/** Inserts an event, and returns its ID. Pass the client that ran BEGIN. */
export async function enqueue<Type extends EventType>(client: Client, type: Type, data: EventData<Type>, options: OutboxOptions): Promise<string> {
  const row = encodeRow(type, data, options);
  const isPool = "totalCount" in client; // asking it could wait for the connection that the caller holds
  if (isPool || (client.getTransactionStatus?.() !== "T" && !(await inTransaction(client)))) throw outsideTransaction("the client that ran BEGIN");
  await client.query("INSERT INTO surehook_outbox (event) VALUES ($1)", [row.body]);
  return row.id;
}

/** Asks the server, because BEGIN may still be queued, and not every client knows its status. */
async function inTransaction(client: Client): Promise<boolean> {
  try {
    await client.query("SAVEPOINT surehook_enqueue");
  } catch (error) {
    if ((error as { code?: unknown }).code === noActiveTransaction) return false;
    throw error;
  }
  await client.query("RELEASE SAVEPOINT surehook_enqueue");
  return true;
}

/** Returns the events in the outbox table, oldest first. It is meant for tests. */
export async function enqueued(client: Client): Promise<RecordedEvent[]> {
  const { rows } = await client.query("SELECT event FROM surehook_outbox ORDER BY id");
  return (rows as { event: string }[]).map((row) => decode(row.event));
}
