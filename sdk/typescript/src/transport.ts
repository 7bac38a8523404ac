// Sends a call, and retries it.
import { fromProblem, invalid, SurehookError, type Problem } from "./errors.js";
import type { Encoded } from "./events.js";
import { byteLength } from "./values.js";

const FIRST_BACKOFF_MS = 100;
const MAX_BACKOFF_MS = 2000;
const BYTES_PER_EXTRA_MS = 100;
const MAX_TIMER_MS = 2 ** 31 - 1;

export type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE";

export interface TransportOptions {
  /** The default is SUREHOOK_URL, or http://127.0.0.1:8080. */
  url?: string | undefined;
  /** The default is SUREHOOK_KEY. */
  key?: string | undefined;
  /** How long a call is retried. The default is 30,000. */
  retryForMs?: number;
  /** How long each try waits for the server. The default is 10,000. */
  timeoutMs?: number;
  fetch?: typeof fetch;
}

export interface Call {
  method: Method;
  path: string;
  body?: string;
  /** A member of every successful response. Without it, something else than Surehook has responded. */
  expect?: string;
  /** Set it if a retry is unsafe once the request may have taken effect. */
  once?: boolean;
  idempotencyKey?: string;
  minTimeoutMs?: number;
  maxRetryForMs?: number;
  events?: Encoded[];
}

type Outcome = { value: unknown } | { error: SurehookError; retryAfterMs: number };

/** The last one responds instead of the server. See surehook/testing. */
export const interceptors: ((call: Call) => unknown)[] = [];

export class Transport {
  readonly url: string;
  readonly #key: string;
  readonly #retryForMs: number;
  readonly #timeoutMs: number;
  readonly #fetch: typeof fetch | undefined;

  constructor({ url, key, retryForMs = 30_000, timeoutMs = 10_000, fetch, ...others }: TransportOptions) {
    refuseUnknown(others);
    if (!(retryForMs >= 0)) throw invalid("retryForMs", "must be a number, at least 0");
    if (!(timeoutMs > 0)) throw invalid("timeoutMs", "must be a positive number");
    const env = globalThis.process?.env ?? {};
    this.url = (url ?? (env.SUREHOOK_URL || "http://127.0.0.1:8080")).trim().replace(/\/+$/, "");
    this.#key = (key ?? env.SUREHOOK_KEY ?? "").trim();
    this.#retryForMs = Number(retryForMs);
    this.#timeoutMs = timeoutMs;
    this.#fetch = fetch;
  }

  async send<T>(call: Call): Promise<T> {
    const interceptor = interceptors.at(-1);
    if (interceptor) return interceptor(call) as T;
    this.#checkSettings();
    const deadline = performance.now() + Math.min(this.#retryForMs, call.maxRetryForMs ?? Infinity);
    for (let backoff = FIRST_BACKOFF_MS; ; backoff = Math.min(2 * backoff, MAX_BACKOFF_MS)) {
      const outcome = await this.#try(call);
      if ("value" in outcome) return outcome.value as T;
      const remaining = deadline - performance.now();
      if (!isRetryable(call, outcome.error)) throw outcome.error;
      if (outcome.retryAfterMs >= remaining) throw outcome.error;
      const delay = outcome.retryAfterMs + (backoff * (1 + Math.random())) / 2;
      await new Promise((resolve) => setTimeout(resolve, Math.min(delay, remaining)));
    }
  }

  /** The constructor does not check these, so that builds, migrations and tests can import a client that has none. */
  #checkSettings(): void {
    if (!/^https?:\/\/[^\s/?#@]+(\/[^\s?#]*)?$/.test(this.url) || !URL.canParse(this.url)) {
      throw invalid("url", "set SUREHOOK_URL to an address such as http://127.0.0.1:8080");
    }
    if (!/^[ -~]+$/.test(this.#key)) throw invalid("key", "set SUREHOOK_KEY to an API key, in printable ASCII", "unauthorized");
  }

  async #try(call: Call): Promise<Outcome> {
    const { method, body } = call;
    const headers: Record<string, string> = { Authorization: `Bearer ${this.#key}`, "User-Agent": "surehook-typescript" };
    if (body !== undefined) headers["Content-Type"] = "application/json";
    if (call.idempotencyKey !== undefined) headers["Idempotency-Key"] = call.idempotencyKey;
    const timeoutMs = Math.max(this.#timeoutMs, call.minTimeoutMs ?? 0) + byteLength(body ?? "") / BYTES_PER_EXTRA_MS;
    // The timer of AbortSignal.timeout would let the process exit while fetch is stuck on a closed connection.
    const abort = new AbortController();
    const timer = setTimeout(() => abort.abort(new Error("timed out")), Math.min(timeoutMs, MAX_TIMER_MS));
    try {
      const send = this.#fetch ?? fetch;
      const response = await send(this.url + call.path, { method, headers, body, redirect: "manual", signal: abort.signal });
      return read(call, response, await response.text());
    } catch (cause) {
      const message = `no response from ${new URL(this.url).host}: ${(cause as Error).cause ?? cause}`;
      return { error: new SurehookError("connection_failed", message, { cause }), retryAfterMs: 0 };
    } finally {
      clearTimeout(timer);
    }
  }
}

export function refuseUnknown(options: object): void {
  const [name] = Object.keys(options);
  if (name !== undefined) throw invalid(name, "is not an option");
}

export function unexpected(status: number): SurehookError {
  const message = `the response with status ${status} is not from Surehook's API; check the URL and any proxy`;
  return new SurehookError("unexpected_response", message, { status });
}

function isRetryable(call: Call, { status, code }: SurehookError): boolean {
  if (status === 429) return code !== "tenant_quota";
  if (call.once) return false;
  return status === undefined || status === 408 || status >= 500;
}

function read(call: Call, response: Response, text: string): Outcome {
  const value = parse(text);
  const isComplete = call.expect ? call.expect in Object(value) : value !== undefined || text === "";
  if (response.ok && isComplete) return { value };
  const isProblem = response.headers.get("Content-Type")?.startsWith("application/problem+json") && "code" in Object(value);
  const error = isProblem ? fromProblem(value as Problem, response.status) : unexpected(response.status);
  return { error, retryAfterMs: retryAfterMs(response.headers.get("Retry-After") ?? "") };
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function retryAfterMs(header: string): number {
  if (/^\d+$/.test(header)) return Number(header) * 1000;
  return Math.max(Date.parse(header) - Date.now(), 0) || 0;
}
