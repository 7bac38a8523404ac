import { serve } from "@hono/node-server";
import { createMcpHandler, McpServer, ProtocolError, ProtocolErrorCode, type Result } from "@modelcontextprotocol/server";
import { z } from "zod";

type Account = { tenant_id: string; user: string };
type Reply = { result: Result } | { error: { code: number; message: string; data?: unknown } };

const { SUREHOOK_URL = "http://127.0.0.1:8080", SUREHOOK_KEY, DEMO_USERS, PORT = "8000" } = process.env;
if (!SUREHOOK_KEY || !DEMO_USERS) throw new Error("set SUREHOOK_KEY and DEMO_USERS");
const accounts = new Map<string, Account>(Object.entries(JSON.parse(DEMO_USERS)));

/** Stands in for your own login. */
function authenticate(request: Request): Account | undefined {
  const token = request.headers.get("Authorization")?.match(/^Bearer (.+)$/i)?.[1];
  return token ? accounts.get(token) : undefined;
}

async function forward(account: Account, method: string, params: object): Promise<Reply> {
  try {
    const response = await fetch(`${SUREHOOK_URL}/v1/mcp/forward`, {
      method: "POST",
      headers: { Authorization: `Bearer ${SUREHOOK_KEY}`, "Content-Type": "application/json" },
      body: JSON.stringify({ ...account, method, params }),
      signal: AbortSignal.timeout(60_000),
    });
    if (!response.ok) throw new Error(`status ${response.status}: ${await response.text()}`);
    return await response.json();
  } catch (error) {
    console.error(`cannot forward ${method}:`, error);
    return { error: { code: ProtocolErrorCode.InternalError, message: "events are unavailable; try again" } };
  }
}

function serverFor(account: Account): McpServer {
  const capabilities = { events: {}, extensions: { "io.modelcontextprotocol/events": {} } };
  const mcp = new McpServer({ name: "shop", version: "1.0.0" }, { capabilities });
  for (const method of ["events/list", "events/subscribe", "events/unsubscribe"]) {
    mcp.server.setRequestHandler(method, { params: z.looseObject({}) }, async (params, context) => {
      // The SDK moves the client's capabilities out of _meta, where Surehook looks for the dialect.
      const reply = await forward(account, method, { ...params, _meta: context.mcpReq.envelope });
      if ("error" in reply) throw new ProtocolError(reply.error.code, reply.error.message, reply.error.data);
      return reply.result;
    });
  }
  return mcp;
}

async function handle(request: Request): Promise<Response> {
  const account = authenticate(request);
  if (!account) return new Response("Unauthorized", { status: 401, headers: { "WWW-Authenticate": "Bearer" } });
  return createMcpHandler(() => serverFor(account)).fetch(request);
}

serve({ fetch: handle, hostname: "127.0.0.1", port: Number(PORT) });
