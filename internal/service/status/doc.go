// Package status reports how a node and its deliveries are doing: readiness, problems, queues,
// counts and statistics. Nothing that delivers depends on it.
package status
