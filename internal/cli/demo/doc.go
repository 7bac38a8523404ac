// Package demo has the demo command, which starts a server and several receivers, publishes
// events, and checks that every event is accounted for.
package demo
