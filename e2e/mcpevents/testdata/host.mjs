// An agent with one of the real MCP clients, and a webhook receiver. It reads commands from
// standard input and prints their results, one JSON value per line.
//
// Usage: host.mjs official|vercel URL | host.mjs official|vercel PATH_OF_SUREHOOK
import { once } from "node:events";
import { createInterface } from "node:readline";
import { serve } from "@hono/node-server";

const [library, target] = process.argv.slice(2);

// What each subscription has got from its client, by the subject that it asked for.
const received = {};
let accepting = true;

const receiver = serve({
  hostname: "127.0.0.1",
  port: 0,
  overrideGlobalObjects: false,
  fetch: (request) => (accepting ? agent.handleWebhook(request) : new Response(null, { status: 503 })),
});
receiver.keepAliveTimeout = 0; // after a pause, the timeout could close a connection that is in use again
await once(receiver, "listening");

const { connect } = await import(`./${library}.mjs`);
const agent = await connect({
  url: target.startsWith("http://") ? target : undefined,
  headers: { Authorization: `Bearer ${process.env.SUREHOOK_KEY}`, Connection: "close" }, // avoids the forwarder's idle timeout
  stdio: { command: target, args: ["mcp"], env: process.env },
  callback: `http://127.0.0.1:${receiver.address().port}/hook`,
  record(subject, message) {
    received[subject] ??= [];
    received[subject].push(message);
  },
});

const commands = {
  ...agent.commands,
  received: ({ subject }) => received[subject] ?? [],
  accept(params) {
    accepting = params.accepting;
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const { command, params } = JSON.parse(line);
  try {
    console.log(JSON.stringify({ result: await commands[command](params) }));
  } catch ({ code, message, data }) {
    console.log(JSON.stringify({ error: { code, message, data } }));
  }
}
await agent.close();
receiver.close();
receiver.closeAllConnections();
