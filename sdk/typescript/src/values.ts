// Encodes JavaScript values. The Python package follows the same rules.
import { invalid } from "./errors.js";

const MAX_DEPTH = 200;
const MAX_EXPONENT = 1000;

export type ID = string | number | bigint;

/** As a tenant, it marks an event or endpoint that belongs to no customer. */
export const PLATFORM: unique symbol = Symbol.for("surehook.platform");

/** A number of Prisma, decimal.js, big.js or bignumber.js. */
export interface Decimal {
  toFixed(): string;
  toJSON(): string;
}

/** Unlike instanceof, it also recognizes objects from another realm, as under Jest. */
export function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

export function byteLength(text: string): number {
  return new TextEncoder().encode(text).length;
}

export function identifier(field: string, value: unknown): string {
  const isInteger = typeof value === "bigint" || Number.isSafeInteger(value);
  if (typeof value !== "string" && !isInteger) {
    throw invalid(field, `must be a string, a safe integer or a bigint, not ${kindOf(value).toLowerCase()}`);
  }
  const text = String(value);
  if (!/^[!-~]{1,200}$/.test(text)) throw invalid(field, "must be 1 to 200 printable ASCII characters without spaces");
  return text;
}

/** Returns both fields, so that spreading the result overrides a caller's own. */
export function scopeFields(tenant: unknown): { tenant_id: string | undefined; platform: true | undefined } {
  if (tenant === PLATFORM) return { tenant_id: undefined, platform: true };
  if (tenant == null) throw invalid("tenant_id", `is ${tenant}; pass a customer's ID as tenant, or PLATFORM if no customer is meant`);
  return { tenant_id: identifier("tenant_id", tenant), platform: undefined };
}

export function timestamp(field: string, value: unknown): string {
  const text = kindOf(value) === "Date" ? (value as Date).toJSON() : null;
  if (!text?.match(/^(?!0000)\d{4}-/)) throw invalid(field, "must be a valid Date in the years 1 to 9999");
  return text;
}

/** Unlike JSON.stringify, it writes bigints, and refuses the values that would become null or {}. */
export function toJSON(field: string, value: unknown, depth = 0): string {
  if (depth > MAX_DEPTH) throw invalid(field, `is circular, or nested more than ${MAX_DEPTH} levels deep`);
  switch (typeof value) {
    case "string":
    case "boolean":
      return JSON.stringify(value);
    case "bigint":
      return String(value);
    case "number":
      if (!Number.isFinite(value)) throw invalid(field, "must be a finite number");
      return String(value);
    case "object":
      return value === null ? "null" : objectToJSON(field, value, depth);
    default:
      throw unsupported(field, typeof value);
  }
}

function objectToJSON(field: string, value: object, depth: number): string {
  const kind = kindOf(value);
  if (kind === "Date") return `"${timestamp(field, value)}"`;
  if (Array.isArray(value)) return `[${Array.from(value, (item, i) => toJSON(`${field}[${i}]`, item, depth + 1)).join()}]`;
  if (ArrayBuffer.isView(value)) throw unsupported(field, kind);
  if ("toJSON" in value && typeof value.toJSON === "function") {
    return "toFixed" in value ? decimalToJSON(field, value as Decimal) : toJSON(field, value.toJSON(), depth + 1);
  }
  if (kind !== "Object") throw unsupported(field, kind);
  const members = Object.entries(value)
    .filter(([, item]) => item !== undefined)
    .map(([name, item]) => `${JSON.stringify(name)}:${toJSON(field ? `${field}.${name}` : name, item, depth + 1)}`);
  return `{${members.join()}}`;
}

function decimalToJSON(field: string, value: Decimal): string {
  const parts = /^-?[\d.]+(?:e[+-]?(\d+))?$/.exec(value.toJSON());
  if (!parts) throw invalid(field, "must be a finite number");
  if (Number(parts[1]) > MAX_EXPONENT) throw invalid(field, `must have an exponent from -${MAX_EXPONENT} to ${MAX_EXPONENT}`);
  return JSON.stringify(value.toFixed());
}

function unsupported(field: string, kind: string): Error {
  return invalid(field, `has the type ${kind}; convert it to an object, array, string or number`);
}
