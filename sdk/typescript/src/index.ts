export type { Catalog, EventData, EventType, EventTypes } from "./catalog.js";
export { Surehook, type Options, type RequestOptions } from "./client.js";
export { BatchError, SurehookError } from "./errors.js";
export { outboxRow, type Event, type EventOptions, type OutboxOptions, type RecordedEvent } from "./events.js";
export type * from "./types.js";
export { PLATFORM, type ID } from "./values.js";
