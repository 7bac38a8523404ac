import { integer, numeric, pgTable, text } from "drizzle-orm/pg-core";
import { pgOutbox } from "surehook/drizzle";

export const outbox = pgOutbox;

export const orders = pgTable("orders", {
  id: integer().primaryKey().generatedAlwaysAsIdentity(),
  customer: text().notNull(),
  total: numeric({ precision: 10, scale: 2 }).notNull(),
});
