import { serve } from "@hono/node-server";
import { drizzle } from "drizzle-orm/node-postgres";
import { shop } from "./app.js";

const { DATABASE_URL, DEMO_PASSWORD, PORT = "8000" } = process.env;
if (!DATABASE_URL || !DEMO_PASSWORD) throw new Error("set DATABASE_URL and DEMO_PASSWORD");

serve({ fetch: shop(drizzle(DATABASE_URL), DEMO_PASSWORD).fetch, hostname: "127.0.0.1", port: Number(PORT) }, ({ port }) => {
  console.log(`Serving on http://127.0.0.1:${port}/webhooks`);
});
