import type { EventData, EventType } from "./catalog.js";
import { BatchError, forEvent, fromProblem, invalid, SurehookError, type Problem } from "./errors.js";
import { encode, encodeBatch, type Event, type EventOptions } from "./events.js";
import { Endpoints, MCP, Tenants, withQuery, type Query } from "./resources.js";
import { refuseUnknown, Transport, unexpected, type Method, type TransportOptions } from "./transport.js";
import type { PortalOptions, Receipt } from "./types.js";
import { identifier, toJSON, type ID } from "./values.js";

export interface Options extends TransportOptions {
  /** The server's --max-event-bytes. The default is 1 MiB. */
  maxEventBytes?: number;
}

export interface RequestOptions {
  body?: unknown;
  query?: Query;
  idempotencyKey?: string;
}

interface BatchResponse {
  results: (Receipt | { error: Problem })[] | null;
}

export class Surehook {
  readonly tenants: Tenants;
  readonly endpoints: Endpoints;
  readonly mcp: MCP;
  private readonly transport: Transport;
  private readonly maxEventBytes: number | undefined;

  constructor({ maxEventBytes, ...options }: Options = {}) {
    this.transport = new Transport(options);
    this.maxEventBytes = maxEventBytes;
    this.tenants = new Tenants(this.transport);
    this.endpoints = new Endpoints(this.transport);
    this.mcp = new MCP(this.transport);
  }

  get url(): string {
    return this.transport.url;
  }

  /** Resolves when the event is stored. */
  async publish<Type extends EventType>(type: Type, data: EventData<Type>, options: EventOptions): Promise<Receipt> {
    const event = encode(type, data, options, this.maxEventBytes);
    try {
      return await this.transport.send({ method: "POST", path: "/v1/events", body: event.body, events: [event], expect: "duplicate" });
    } catch (error) {
      throw forEvent(error, event.id);
    }
  }

  /** Publishes up to 1,000 events. If any fails, it throws a BatchError, and the others stay published. */
  async publishBatch(batch: readonly Event[]): Promise<Receipt[]> {
    if (batch.length === 0) return [];
    const { events, body } = encodeBatch(batch, this.maxEventBytes);
    let response: BatchResponse;
    try {
      response = await this.transport.send({ method: "POST", path: "/v1/events/batch", body, events, expect: "results" });
    } catch (error) {
      throw new BatchError(events.map((event) => forEvent(error, event.id)));
    }
    const results = events.map((event, i) => {
      const result = response.results?.[i];
      if (!result) return forEvent(unexpected(202), event.id);
      return "error" in result ? forEvent(fromProblem(result.error), event.id) : result;
    });
    if (results.some((result) => result instanceof SurehookError)) throw new BatchError(results);
    return results as Receipt[];
  }

  /** Returns a link that works once. By default, it lets the customer manage endpoints. */
  async portalUrl(tenant: ID, options: PortalOptions = {}): Promise<string> {
    const body = toJSON("", { permissions: ["read", "webhooks:manage"], ...options, tenant_id: identifier("tenant_id", tenant) });
    const { url } = await this.transport.send<{ url: string }>({
      method: "POST",
      path: "/v1/portal-links",
      body,
      expect: "url",
      maxRetryForMs: 3000, // a page is waiting
    });
    return url;
  }

  /** Calls any route, and returns its JSON. Without `idempotencyKey`, a POST is retried only after a 429. */
  async request<Result = unknown>(method: Method, path: string, options: RequestOptions = {}): Promise<Result> {
    const { body, query = {}, idempotencyKey, ...others } = options;
    refuseUnknown(others);
    if (!path.startsWith("/")) throw invalid("path", "must start with /, as in /v1/events");
    if (method === "GET" && body !== undefined) throw invalid("body", "cannot be sent with GET; use query");
    return this.transport.send({
      method,
      path: withQuery(path, query),
      body: body === undefined ? undefined : toJSON("", body),
      once: method.toUpperCase() === "POST" && idempotencyKey === undefined,
      idempotencyKey: idempotencyKey === undefined ? undefined : identifier("idempotencyKey", idempotencyKey),
    });
  }
}
