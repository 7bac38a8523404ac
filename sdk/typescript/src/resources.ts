import { invalid } from "./errors.js";
import type { Transport } from "./transport.js";
import type { Endpoint, EndpointChanges, MCPOptions, MCPResponse, NewEndpoint, Tenant, TenantFields } from "./types.js";
import { identifier, kindOf, scopeFields, timestamp, toJSON, type ID, type PLATFORM } from "./values.js";

const TENANTS = "/v1/tenants";
const ENDPOINTS = "/v1/webhooks";

export type Query = Record<string, ID | boolean | Date>;

interface MCPUser {
  tenant: ID;
  user: ID;
}

export class Tenants {
  constructor(private readonly transport: Transport) {}

  /** Creates the tenant, or changes only the given fields. */
  async upsert(id: ID, fields: TenantFields = {}): Promise<Tenant> {
    return this.transport.send({ method: "PATCH", path: pathOf(TENANTS, id), body: toJSON("", fields), expect: "id" });
  }

  async get(id: ID): Promise<Tenant> {
    return this.transport.send({ method: "GET", path: pathOf(TENANTS, id), expect: "id" });
  }

  list(): AsyncIterable<Tenant> {
    return list(this.transport, TENANTS, {});
  }

  /** Deletes a tenant that has no API keys, endpoints or event data. */
  async delete(id: ID): Promise<void> {
    await this.transport.send({ method: "DELETE", path: pathOf(TENANTS, id) });
  }
}

export class Endpoints {
  constructor(private readonly transport: Transport) {}

  async create(tenant: ID | typeof PLATFORM, fields: NewEndpoint): Promise<Endpoint> {
    const body = toJSON("", { ...fields, ...scopeFields(tenant) });
    return this.transport.send({ method: "POST", path: ENDPOINTS, body, idempotencyKey: crypto.randomUUID(), expect: "id" });
  }

  async get(id: string): Promise<Endpoint> {
    return this.transport.send({ method: "GET", path: pathOf(ENDPOINTS, id), expect: "id" });
  }

  list(tenant: ID | typeof PLATFORM): AsyncIterable<Endpoint> {
    const id = scopeFields(tenant).tenant_id;
    return list(this.transport, ENDPOINTS, id === undefined ? { scope: "platform" } : { tenant_id: id });
  }

  async update(id: string, fields: EndpointChanges): Promise<Endpoint> {
    return this.transport.send({ method: "PATCH", path: pathOf(ENDPOINTS, id), body: toJSON("", fields), expect: "id" });
  }

  /** Returns the new signing secret. The old one also signs for `overlap_hours`, by default up to 24. */
  async rotateSecret(id: string, options: { overlap_hours?: number } = {}): Promise<string> {
    const { secret } = await this.transport.send<{ secret: string }>({
      method: "POST",
      path: `${pathOf(ENDPOINTS, id)}/rotate-secret`,
      body: toJSON("", options),
      idempotencyKey: crypto.randomUUID(),
      expect: "secret",
    });
    return secret;
  }

  async delete(id: string): Promise<void> {
    await this.transport.send({ method: "DELETE", path: pathOf(ENDPOINTS, id) });
  }
}

export class MCP {
  constructor(private readonly transport: Transport) {}

  /** Forwards an MCP Events request of a user whom your server has authenticated. */
  async forward(method: string, params: unknown, { tenant, user, ...options }: MCPUser & MCPOptions): Promise<MCPResponse> {
    for (const limit of ["types", "subjects", "identities"] as const) {
      if (limit in options && options[limit] === undefined) throw invalid(limit, "is undefined; leave it out to allow everything");
    }
    const body = toJSON("", { ...options, ...mcpUser({ tenant, user }), method, params: params ?? {} });
    // A subscription waits for the agent's callback, and the agent repeats a failed call itself.
    return this.transport.send({ method: "POST", path: "/v1/mcp/forward", body, once: true, minTimeoutMs: 60_000 });
  }

  /** Ends a user's subscriptions, and returns their number. */
  async end(user: MCPUser): Promise<number> {
    const body = toJSON("", mcpUser(user));
    const { ended } = await this.transport.send<{ ended: number }>({ method: "POST", path: "/v1/mcp/end", body, expect: "ended" });
    return ended;
  }
}

function mcpUser({ tenant, user }: MCPUser): object {
  return { tenant_id: identifier("tenant_id", tenant), user: typeof user === "string" ? user : identifier("user", user) };
}

function pathOf(collection: string, id: ID): string {
  let segment = identifier("id", id);
  if ([".", "..", "/"].includes(segment)) segment += " "; // the API's escape for segments that URL normalization would remove
  return `${collection}/${encodeURIComponent(segment)}`;
}

export function withQuery(path: string, query: Query): string {
  for (const [name, value] of Object.entries(query)) {
    // Dropping a filter such as tenant_id would widen the result.
    if (value == null) throw invalid(name, `is ${value}; leave the parameter out instead`);
    const text = kindOf(value) === "Date" ? timestamp(name, value) : String(value);
    path += (path.includes("?") ? "&" : "?") + new URLSearchParams({ [name]: text });
  }
  return path;
}

async function* list<T>(transport: Transport, collection: string, query: Query): AsyncIterable<T> {
  let path = withQuery(collection, query);
  for (;;) {
    const page = await transport.send<{ items: T[]; next?: string }>({ method: "GET", path, expect: "items" });
    yield* page.items;
    if (!page.next) return;
    path = withQuery(collection, { ...query, cursor: page.next });
  }
}
