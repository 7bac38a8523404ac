// The outbox for Prisma 7 and 8. It goes through the model SurehookOutbox, which unlike raw SQL follows the client's PostgreSQL schema.
import type { EventData, EventType } from "./catalog.js";
import { decode, encodeRow, outsideTransaction, type OutboxOptions, type RecordedEvent } from "./events.js";

interface Prisma7 {
  surehookOutbox: {
    createMany(args: { data: { event: string } }): Promise<unknown>;
    findMany(args: { orderBy: { id: "asc" } }): Promise<{ event: string }[]>;
  };
}

interface Prisma8 {
  orm: object;
  enums: object;
}

interface Prisma8Model {
  createAndCount(rows: { event: string }[]): Promise<number>;
  orderBy(order: (row: { id: { asc(): unknown } }) => unknown): { all(): PromiseLike<{ event: string }[]> };
}

type Client = Prisma7 | Prisma8;

interface Table {
  insert(event: string): Promise<unknown>;
  rows(): PromiseLike<{ event: string }[]>;
}

/** Inserts an event, and returns its ID. Pass the `tx` of `db.transaction(async (tx) => …)`, or in Prisma 7 of `$transaction`. */
export function enqueue<Type extends EventType>(tx: Client, type: Type, data: EventData<Type>, options: OutboxOptions): Promise<string> {
  // This function is not async: in the array form of $transaction, only an error that is thrown at once stops the other elements.
  if (isRoot(tx)) throw outsideTransaction("the tx of db.transaction(async (tx) => …), or in Prisma 7 of $transaction(async (tx) => …)");
  const insert = async (): Promise<string> => {
    const row = encodeRow(type, data, options);
    await table(tx).insert(row.body);
    return row.id;
  };
  return insert();
}

/** Only a root client manages connections. */
function isRoot(client: Client): boolean {
  const { $connect, runtime } = client as { $connect?: unknown; runtime?: unknown };
  return typeof $connect === "function" || typeof runtime === "function";
}

/** Returns the events in the outbox table, oldest first. It is meant for tests. */
export async function enqueued(client: Client): Promise<RecordedEvent[]> {
  const rows = await table(client).rows();
  return rows.map((row) => decode(row.event));
}

function table(client: Client): Table {
  const { surehookOutbox: model, orm, enums } = client as Partial<Prisma7 & Prisma8>;
  if (model) {
    // create would read the row back.
    return { insert: (event) => model.createMany({ data: { event } }), rows: () => model.findMany({ orderBy: { id: "asc" } }) };
  }
  if (orm && enums) return prisma8Table({ orm, enums });
  throw new TypeError("add the model SurehookOutbox to schema.prisma, and run prisma generate");
}

function prisma8Table(client: Prisma8): Table {
  const orm = client.orm as Record<string, { SurehookOutbox?: Prisma8Model } | undefined>;
  // orm cannot be enumerated, but enums has the same keys: the contract's namespaces.
  const namespaces = Object.keys(client.enums).filter((name) => orm[name]?.SurehookOutbox);
  if (namespaces.length > 1) {
    throw new TypeError(`the model SurehookOutbox is in the namespaces ${namespaces.join(" and ")}; insert the result of outboxRow into one of them`);
  }
  const [model] = namespaces.map((name) => orm[name]?.SurehookOutbox);
  if (!model) throw new TypeError("add the model SurehookOutbox to your contract, and run prisma contract emit");
  return { insert: (event) => model.createAndCount([{ event }]), rows: () => model.orderBy((row) => row.id.asc()).all() };
}
