// The outbox for Prisma.
import type { EventData, EventType } from "./catalog.js";
import { decode, encodeRow, type OutboxOptions, type RecordedEvent } from "./events.js";

/** A client whose schema has the model SurehookOutbox. Unlike raw SQL, the model follows the client's PostgreSQL schema. */
interface Client {
  surehookOutbox: {
    createMany(args: { data: { event: string } }): Promise<unknown>;
    findMany(args: { orderBy: { id: "asc" } }): Promise<{ event: string }[]>;
  };
}

/** Inserts an event, and returns its ID. Pass the `tx` of `prisma.$transaction(async (tx) => …)`. */
export async function enqueue<Type extends EventType>(tx: Client, type: Type, data: EventData<Type>, options: OutboxOptions): Promise<string> {
  const row = encodeRow(type, data, options);
  await model(tx).createMany({ data: { event: row.body } }); // create would read the row back
  return row.id;
}

/** Returns the events in the outbox table, oldest first. It is meant for tests. */
export async function enqueued(client: Client): Promise<RecordedEvent[]> {
  const rows = await model(client).findMany({ orderBy: { id: "asc" } });
  return rows.map((row) => decode(row.event));
}

function model(client: Client): Client["surehookOutbox"] {
  if (!client.surehookOutbox) throw new TypeError("add the model SurehookOutbox to schema.prisma, and run prisma generate");
  return client.surehookOutbox;
}
