// Package kit has the parts that several groups of commands share: the streams and global
// flags (CLI), the API client, tables and JSON output, flag parsers, exit codes and hints.
//
// It defines no command, and imports no other package under internal/cli.
package kit
