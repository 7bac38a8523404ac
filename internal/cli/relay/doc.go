// Package relay has the relay command, which sends a firewall's audit log to subscribers.
package relay
