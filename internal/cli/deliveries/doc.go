// Package deliveries has the commands that inspect and repeat deliveries: deliveries,
// dead-letters, replays and pull.
//
// The events and endpoints commands take their attempt, replay and stats subcommands from
// here.
package deliveries
