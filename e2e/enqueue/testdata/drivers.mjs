// Runs a snippet of the manual in a transaction, with an integer tenant and with a UUID.
//
//     node drivers.mjs DRIVER SNIPPET

import { sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import pg from "pg";
import postgres from "postgres";

const [driver, snippet] = process.argv.slice(2);
const url = process.env.DATABASE_URL;
const AsyncFunction = (async () => {}).constructor;

async function enqueue(names) {
  for (const tenant of [42, "00000000-0000-0000-0000-000000000007"]) {
    const scope = { data: { order: 17, note: "100% 'é'" }, tenant, order: 17, ...names };
    await new AsyncFunction(...Object.keys(scope), snippet)(...Object.values(scope));
  }
}

if (driver === "postgres.js") {
  const db = postgres(url);
  await db.begin((tx) => enqueue({ tx }));
  await db.end();
} else {
  const client = new pg.Client({ connectionString: url });
  await client.connect();
  await drizzle(client).transaction((tx) => enqueue(driver === "Drizzle" ? { tx, sql } : { client }));
  await client.end();
}
