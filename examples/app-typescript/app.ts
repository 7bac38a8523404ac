// A shop that sends an event from its transaction, and embeds the customer portal. See README.md.
import type { NodePgDatabase } from "drizzle-orm/node-postgres";
import { Hono } from "hono";
import { basicAuth } from "hono/basic-auth";
import { csrf } from "hono/csrf";
import { html } from "hono/html";
import { timingSafeEqual } from "hono/utils/buffer";
import { Surehook } from "surehook";
import { enqueue } from "surehook/drizzle";
import { orders } from "./schema.js";

type Session = { Variables: { customer: string } };

const hooks = new Surehook();

const page = html`<!doctype html>
  <html lang="en">
    <meta name="viewport" content="width=device-width" />
    <title>Webhooks</title>
    <form method="post" action="/orders"><button>Pay an order</button></form>
    <div id="portal"></div>
    <script type="module">
      import { mountPortal } from "${hooks.url}/portal/embed.js";
      const getUrl = () => fetch("/webhooks", { method: "POST" }).then((r) => r.text());
      mountPortal(document.getElementById("portal"), { getUrl });
    </script>
  </html>`;

export function shop(db: NodePgDatabase, demoPassword: string): Hono<Session> {
  const app = new Hono<Session>();

  // Stands in for your sign-in: it accepts any customer with one password.
  const signIn = basicAuth({
    verifyUser: async (user, password, c) => {
      c.set("customer", user);
      return /^\w{1,40}$/.test(user) && (await timingSafeEqual(password, demoPassword));
    },
  });
  app.use(csrf(), signIn);

  app.post("/orders", async (c) => {
    const customer = c.get("customer");
    await db.transaction(async (tx) => {
      const [order] = await tx.insert(orders).values({ customer, total: "12.50" }).returning();
      await enqueue(tx, "order.paid", { order: order.id, total: order.total }, { tenant: order.customer });
    });
    return c.redirect("/webhooks");
  });

  app.get("/webhooks", (c) => c.html(page));
  app.post("/webhooks", async (c) => c.text(await hooks.portalUrl(c.get("customer"))));
  return app;
}
