// An MCP host built on the official SDK. It reads tool calls from standard input and prints
// their results, one JSON value per line. The SDK checks each result against its tool's schema.
//
// Usage: host.mjs http URL | host.mjs stdio COMMAND ARGUMENT...
import { createInterface } from "node:readline";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StdioClientTransport } from "@modelcontextprotocol/sdk/client/stdio.js";
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";

const [kind, target, ...args] = process.argv.slice(2);
const headers = { Authorization: `Bearer ${process.env.SUREHOOK_KEY}` };
const transport =
  kind === "http"
    ? new StreamableHTTPClientTransport(new URL(target), { requestInit: { headers } })
    : new StdioClientTransport({ command: target, args, env: process.env });

const client = new Client({ name: "test-host", version: "1" });
await client.connect(transport);
await client.listTools(); // loads the output schemas
for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await client.callTool(JSON.parse(line))));
}
await client.close();
