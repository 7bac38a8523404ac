// Package surehook has the types that all of Surehook's Go packages share. Surehook sends
// webhooks: it stores each event in SQLite or PostgreSQL, signs it, delivers it to the endpoints
// that subscribe to it, and retries failures. It runs as a server, or inside your program.
//
// # Where to start
//
// This package sends nothing by itself. Choose a package by your task:
//
//   - Send webhooks from inside your program: [github.com/surehook/surehook/engine], with
//     [github.com/surehook/surehook/store/sqlite] or [github.com/surehook/surehook/store/postgres].
//   - Publish events to a Surehook server, and manage its endpoints: [github.com/surehook/surehook/client].
//   - Receive, verify and deduplicate webhooks: [github.com/surehook/surehook/receiver].
//   - Publish an event in your own PostgreSQL transaction: [github.com/surehook/surehook/store/postgres.EnqueueTx].
//   - Only compute or check a signature: [github.com/surehook/surehook/signing].
//
// The package's example sends an event with the engine, and verifies it with a receiver.
//
// # The types that you need
//
// A program that embeds the engine needs only a few of this package's types:
//
//   - [Event] is the value that you publish. Set its Type and Data, and usually its ID and Tenant.
//   - [Endpoint] is a registered URL. Its [Limits] set the retries, timeout and rate.
//   - [Attempt] is one request and its result, and [DeadLetter] is a delivery that is no longer
//     retried. Their [Code] says why a request failed. List them with a [Page].
//   - [Error] is an error that you can act on. [CodeOf] returns its [ErrorCode].
//
// Most other types configure one optional feature, or select what to read from a [Store].
// Packages client and receiver have their own types.
//
// # The delivery guarantee
//
// An accepted event is delivered at least once to each endpoint that matched it, or becomes a
// dead letter that you can replay, unless the endpoint is deleted or the event is erased or
// expires first. A crash can repeat a request, but cannot lose it. A repeated request has the
// same webhook-id header, by which receivers recognize it.
//
// This package depends only on the standard library.
package surehook
