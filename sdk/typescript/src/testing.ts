// Test an application without a server. For the outbox, see `enqueued` beside each `enqueue`.
import { decode, type RecordedEvent } from "./events.js";
import { interceptors, type Call } from "./transport.js";

/**
 * Runs `action`, and returns the events that any client in this process published meanwhile. Nothing is sent.
 *
 * Events are validated and encoded as usual. `portalUrl` returns a placeholder, and other calls fail.
 */
export async function capture(action: () => unknown): Promise<RecordedEvent[]> {
  const events: RecordedEvent[] = [];

  function respond(call: Call): unknown {
    if (call.path === "/v1/portal-links") {
      const tenant: string = JSON.parse(call.body ?? "{}").tenant_id;
      return { url: `https://surehook.invalid/portal/open?${new URLSearchParams({ tenant })}` };
    }
    if (!call.events) throw new Error(`capture() does not simulate ${call.method} ${call.path}; mock that method`);
    events.push(...call.events.map((event) => decode(event.body)));
    const receipts = call.events.map(({ id }) => ({ id, duplicate: false, deliveries: 0 }));
    return call.path === "/v1/events" ? receipts[0] : { results: receipts };
  }

  interceptors.push(respond);
  try {
    await action();
  } finally {
    interceptors.splice(interceptors.indexOf(respond), 1);
  }
  return events;
}
