import type { Decimal } from "./values.js";

/**
 * Maps each event type to its data. While it is empty, every type and any data compile. Fill it in your project:
 *
 *     declare module "surehook" {
 *       interface EventTypes extends Catalog<webhooks> {}
 *     }
 */
// eslint-disable-next-line @typescript-eslint/no-empty-object-type -- applications merge their types into it
export interface EventTypes {}

export type EventType = [keyof EventTypes] extends [never] ? string : keyof EventTypes & string;

export type EventData<Type> = Type extends keyof EventTypes ? EventTypes[Type] : unknown;

/** Converts the `webhooks` type that openapi-typescript generates from /catalog/openapi.json. */
export type Catalog<Webhooks> = { [Type in keyof Webhooks]: Encodable<Data<Type, Body<Webhooks[Type]>>> };

type Body<Path> = Path extends { post: { requestBody: { content: infer Content } } } ? Content[keyof Content] : unknown;

/** The catalog describes deliveries. Their body is an envelope, or with a custom profile the data itself. */
type Data<Type, Body> = Body extends { type: Type; data: infer Inner } ? Inner : Body;

/** Also accepts the values that are encoded as strings and numbers. */
type Encodable<T> = unknown extends T
  ? unknown
  : T extends readonly unknown[]
    ? { readonly [Index in keyof T]: Encodable<T[Index]> }
    : T extends object
      ? Fields<Closed<T>>
      : T | (string extends T ? Date | Decimal : never) | (number extends T ? bigint : never);

type Fields<T> = [keyof T] extends [never] ? object : { [Key in keyof T]: Encodable<T[Key]> };

type Named<T> = { [Key in keyof T as string extends Key ? never : Key]: T[Key] };

/** JSON Schema allows any further fields by default. That would hide a misspelled one, and refuse interfaces. */
type Closed<T> = unknown extends T[keyof T] ? Named<T> : T;
