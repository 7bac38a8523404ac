// The commands of host.mjs, with the official SDK's client.
import { Client, StreamableHTTPClientTransport } from "@modelcontextprotocol/client";
import { EventsClientExtension, generateWebhookSecret } from "@modelcontextprotocol/client/ext/events";
import { StdioClientTransport } from "@modelcontextprotocol/client/stdio";
import { SubscribeEventsResultSchema } from "@modelcontextprotocol/core/ext/events";

export async function connect({ url, headers, stdio, callback, record }) {
  const subscriptions = new Map(); // by subject
  let client;
  let events;
  let secret; // of the latest subscription
  let challengedID; // the extension does not reveal a subscription's ID

  async function open() {
    events = new EventsClientExtension({ webhook: { url: callback, secretProvider: () => secret } });
    client = new Client({ name: "test-host", version: "1" }, { extensions: [events], versionNegotiation: { mode: "auto" } });
    const transport = url
      ? new StreamableHTTPClientTransport(new URL(url), { requestInit: { headers } })
      : new StdioClientTransport(stdio);
    await client.connect(transport);
  }

  async function read(subject, stream) {
    try {
      for await (const event of stream) record(subject, event);
    } catch ({ code, message }) {
      record(subject, { error: { code, message } });
    }
  }

  async function subscribe(params) {
    secret = generateWebhookSecret();
    challengedID = undefined;
    const stream = await events.subscribe(params);
    subscriptions.set(params.arguments.subject, { params, secret, stream });
    read(params.arguments.subject, stream);
    return challengedID;
  }

  // The extension keeps a secret for as long as it runs, so new secrets take a restart.
  async function replaceSecrets() {
    await client.close();
    await open();
    const ids = {};
    for (const [subject, { params }] of subscriptions) ids[subject] = await subscribe(params);
    return ids;
  }

  // The extension never sends ttlMs, so this renewal uses its client directly.
  function renew({ subject, ttlMs }) {
    const subscription = subscriptions.get(subject);
    const delivery = { mode: "webhook", url: callback, secret: subscription.secret };
    const params = { ...subscription.params, delivery, ttlMs };
    return client.request({ method: "events/subscribe", params }, SubscribeEventsResultSchema);
  }

  async function handleWebhook(request) {
    const { type } = await request.clone().json();
    if (type === "verification") challengedID = request.headers.get("X-MCP-Subscription-Id");
    return events.createWebhookHandler()(request);
  }

  await open();
  return {
    handleWebhook,
    close: () => client.close(),
    commands: {
      list: () => events.list(),
      subscribe,
      replaceSecrets,
      renew,
      unsubscribe: ({ subject }) => subscriptions.get(subject).stream.cancel(),
    },
  };
}
