// The outbox for node-postgres.
import type { EventData, EventType } from "./catalog.js";
import { decode, encodeRow, type OutboxOptions, type RecordedEvent } from "./events.js";

interface Client {
  query(text: string, values?: string[]): Promise<{ rows: unknown[] }>;
}

/** Inserts an event, and returns its ID. Pass the client that ran BEGIN: a pool would use another connection. */
export async function enqueue<Type extends EventType>(client: Client, type: Type, data: EventData<Type>, options: OutboxOptions): Promise<string> {
  const row = encodeRow(type, data, options);
  await client.query("INSERT INTO surehook_outbox (event) VALUES ($1)", [row.body]);
  return row.id;
}

/** Returns the events in the outbox table, oldest first. It is meant for tests. */
export async function enqueued(client: Client): Promise<RecordedEvent[]> {
  const { rows } = await client.query("SELECT event FROM surehook_outbox ORDER BY id");
  return (rows as { event: string }[]).map((row) => decode(row.event));
}
