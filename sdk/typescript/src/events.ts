// Validates and encodes events. The server reads an outbox row too late to report a mistake to the caller.
import type { EventData, EventType } from "./catalog.js";
import { forEvent, invalid, SurehookError } from "./errors.js";
import { byteLength, identifier, kindOf, PLATFORM, scopeFields, timestamp, toJSON, type ID } from "./values.js";

const MAX_EVENT_BYTES = 1 << 20;
const MAX_BATCH_EVENTS = 1000;
const MAX_BATCH_BYTES = 16 << 20;
const MAX_SCHEDULE_MS = 30 * 24 * 3600 * 1000;

export interface EventOptions {
  tenant: ID | typeof PLATFORM;
  id?: ID;
  owner?: ID;
  identity_id?: ID;
  subjects?: readonly string[];
  occurred_at?: Date;
  deliver_at?: Date;
  headers?: Record<string, string>;
  webhook_ids?: readonly ID[];
  traceparent?: string;
}

export interface OutboxOptions extends EventOptions {
  maxEventBytes?: number;
}

/** An event for `publishBatch`. */
export type Event = { [Type in EventType]: { type: Type; data: EventData<Type> } & EventOptions }[EventType];

/** An event that a test has read, with its data as a receiver would parse it. */
export interface RecordedEvent extends EventOptions {
  id: string;
  type: string;
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- like the result of JSON.parse
  data: any;
}

export interface Encoded {
  id: string;
  body: string;
}

const optionEncoders = new Map<string, (field: string, value: unknown) => unknown>([
  ["owner", identifier],
  ["identity_id", identifier],
  ["subjects", subjects],
  ["occurred_at", timestamp],
  ["deliver_at", deliveryTime],
  ["headers", headers],
  ["webhook_ids", webhookIds],
  ["traceparent", traceparent],
]);

/** Returns the text to insert into the outbox table's `event` column. */
export function outboxRow<Type extends EventType>(type: Type, data: EventData<Type>, options: OutboxOptions): string {
  return encodeRow(type, data, options).body;
}

export function encodeRow(type: unknown, data: unknown, { maxEventBytes, ...options }: Partial<OutboxOptions> = {}): Encoded {
  return encode(type, data, options, maxEventBytes);
}

export function encode(type: unknown, data: unknown, options?: Partial<EventOptions>, maxBytes = MAX_EVENT_BYTES): Encoded {
  const { id: given, tenant, ...others } = options ?? {};
  const id = identifier("id", given ?? newId());
  try {
    if (!/^[\w:-]+$/.test(id)) throw invalid("id", "must have only the characters A-Z a-z 0-9 _ : -");
    const head = toJSON("", { id, type: typeName(type), ...scopeFields(tenant), ...encodeOptions(others) });
    const json = toJSON("data", data);
    const size = byteLength(json);
    if (size > maxBytes) throw invalid("data", `has ${size} bytes, and maxEventBytes is ${maxBytes}`, "payload_too_large");
    return { id, body: `${head.slice(0, -1)},"data":${json}}` };
  } catch (error) {
    throw forEvent(error, id);
  }
}

export function encodeBatch(batch: readonly Event[], maxBytes?: number): { events: Encoded[]; body: string } {
  if (batch.length > MAX_BATCH_EVENTS) throw invalid("events", `must have at most ${MAX_BATCH_EVENTS} entries; split the batch`);
  const events = batch.map(({ type, data, ...options }, i) => {
    try {
      return encode(type, data, options, maxBytes);
    } catch (error) {
      if (!(error instanceof SurehookError)) throw error;
      throw new SurehookError(error.code, `events[${i}].${error.message}`, { ...error, field: `events[${i}].${error.field}` });
    }
  });
  const body = `{"events":[${events.map((event) => event.body).join()}]}`;
  if (byteLength(body) > MAX_BATCH_BYTES) throw invalid("events", "must have at most 16 MiB; split the batch", "payload_too_large");
  return { events, body };
}

export function decode(text: string): RecordedEvent {
  const { tenant_id: tenant = PLATFORM, ...fields } = JSON.parse(text);
  delete fields.platform;
  for (const name of ["occurred_at", "deliver_at"]) {
    if (name in fields) fields[name] = new Date(fields[name]);
  }
  return { ...fields, tenant };
}

/** Returns a ULID as the server does. IDs in time order keep its index compact. */
function newId(): string {
  const time = Array.from(Date.now().toString(32).padStart(10, "0"), (digit) => parseInt(digit, 32));
  const random = crypto.getRandomValues(new Uint8Array(16));
  return "evt_" + [...time, ...random].map((n) => "0123456789ABCDEFGHJKMNPQRSTVWXYZ"[n % 32]).join("");
}

function typeName(name: unknown): string {
  if (typeof name !== "string" || !/^(?!\/$)(?=.{1,128}$)[\w/:-]+(\.[\w/:-]+)*$/.test(name)) {
    throw invalid("type", "must be dotted names of letters, digits and - _ / :, at most 128 characters");
  }
  if (/^(webhook\.(test|disabled)$|surehook:)/.test(name)) throw invalid("type", "is reserved for Surehook's own events");
  return name;
}

function encodeOptions(options: object): Record<string, unknown> {
  const fields: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(options)) {
    const encoder = optionEncoders.get(name);
    if (!encoder) throw invalid(name, `is unknown; the options are tenant, id, ${[...optionEncoders.keys()].join(", ")}`);
    const omitted = value === undefined || (value === null && name !== "webhook_ids"); // a failed lookup must not reach every endpoint
    if (!omitted) fields[name] = encoder(name, value);
  }
  return fields;
}

function subjects(field: string, value: unknown): unknown {
  if (!Array.isArray(value) || value.length > 16) throw invalid(field, "must be an array of at most 16 strings");
  for (const [i, subject] of value.entries()) {
    const isText = typeof subject === "string" && /^[^\0]+$/.test(subject);
    if (!isText || byteLength(subject) > 256) throw invalid(`${field}[${i}]`, "must be a string of 1 to 256 bytes without NUL");
  }
  return value;
}

function deliveryTime(field: string, value: unknown): string {
  const text = timestamp(field, value);
  if (Date.parse(text) - Date.now() > MAX_SCHEDULE_MS) throw invalid(field, "must be at most 30 days ahead");
  return text;
}

function headers(field: string, value: unknown): unknown {
  if (kindOf(value) !== "Object") throw invalid(field, "must be a plain object");
  const entries = Object.entries(value as object);
  if (entries.some(([, text]) => typeof text !== "string")) throw invalid(field, "must have string values");
  if (entries.length > 32) throw invalid(field, "must have at most 32 entries");
  if (byteLength(entries.flat().join("")) > 8192) throw invalid(field, "must have at most 8192 bytes of names and values");
  return value;
}

/** Leaves the format to the server, which ignores a malformed value: it often comes from a request's header. */
function traceparent(field: string, value: unknown): string {
  if (typeof value !== "string") throw invalid(field, "must be a string");
  return value;
}

function webhookIds(field: string, value: unknown): string[] {
  const fits = Array.isArray(value) && value.length >= 1 && value.length <= 20;
  if (!fits) throw invalid(field, "must be an array of 1 to 20 endpoint IDs or uids; omit it to reach every subscriber");
  return Array.from(value, (name, i) => endpointName(`${field}[${i}]`, name));
}

function endpointName(field: string, value: unknown): string {
  const name = typeof value === "string" ? value : identifier(field, value);
  if (!/^[\w.-]{1,256}$/.test(name)) throw invalid(field, "must be 1 to 256 letters, digits, underscores, dots and hyphens");
  return name;
}

/** Returns the error for a pool or root client. `wanted` names the object to pass instead. */
export function outsideTransaction(wanted: string): TypeError {
  return new TypeError(`enqueue would commit the event by itself, even if your transaction rolls back; pass ${wanted}, or use publish`);
}
