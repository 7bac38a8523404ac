// Package publish accepts events. [Service.Publish] is the first use case on the path of an event:
// it checks the caller, the tenant and the type's schema, and passes the event to the engine.
//
// Sources have no caller, and share only the functions that take the engine, such as [Enqueue].
package publish
