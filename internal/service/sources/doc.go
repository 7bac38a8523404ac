// Package sources turns the messages of brokers, outbox tables and inbound webhooks into events.
// Their readers call the [Intake]. Operators call the [Service], to list sources, and to preview and
// reprocess refused messages.
package sources
