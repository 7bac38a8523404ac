// With the manual's recipe, tsc must report exactly the marked lines.
import { outboxRow, Surehook } from "surehook";
import { enqueue } from "surehook/pg";

const hooks = new Surehook();
const to = { tenant: "acme" };

await hooks.publish("order.paid", { order: "A-17" }, to);
await hooks.publish("order.paid", { order: "A-17", at: new Date(), state: "new", lines: [{ count: 2n }], tags: { a: "b" }, any: { b: 1 } }, to);
await hooks.publishBatch([{ type: "orders/untyped", data: [1], ...to }, { type: "order.paid", data: { order: "A-17", at: null }, ...to }]);
await hooks.publish("order.paid", { order: "A-17", any: {} as RequestInit }, to);

// @ts-expect-error not an object
await hooks.publish("order.paid", { order: "A-17", any: 5 }, to);
// @ts-expect-error a misspelled type
await hooks.publish("order.payed", { order: "A-17" }, to);
// @ts-expect-error a field of the wrong type
await hooks.publish("order.paid", { order: 5 }, to);
// @ts-expect-error a missing field
await hooks.publish("order.paid", {}, to);
// @ts-expect-error a misspelled optional field
await hooks.publish("order.paid", { order: "A-17", stat: "new" }, to);
// @ts-expect-error a misspelled nested field
await hooks.publish("order.paid", { order: "A-17", lines: [{ count: 1, cont: 2 }] }, to);
// @ts-expect-error a value outside the enum
outboxRow("order.paid", { order: "A-17", state: "old" }, to);
// @ts-expect-error another type's data
await hooks.publishBatch([{ type: "order.paid", data: [1], ...to }]);
// @ts-expect-error a misspelled type
await enqueue({ query: async () => ({ rows: [] }) }, "order.payed", { order: "A-17" }, to);
// @ts-expect-error a tenant that may be null
await hooks.publish("order.paid", { order: "A-17" }, { tenant: null });
