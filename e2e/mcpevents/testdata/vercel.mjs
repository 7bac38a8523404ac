// The commands of host.mjs, with the client of Vercel's AI SDK.
import { randomBytes } from "node:crypto";
import { createMCPClient, experimental_createMCPEventWebhook } from "@ai-sdk/mcp";
import { StdioMCPTransport } from "@ai-sdk/mcp/mcp-stdio";

class MemoryStore {
  #records = new Map();

  async get(key) {
    return this.#records.get(key);
  }

  async getById(id) {
    return [...this.#records.values()].find((record) => record.id === id);
  }

  async set(record) {
    this.#records.set(record.key, record);
  }

  async update(key, patch) {
    if (this.#records.has(key)) this.#records.set(key, { ...this.#records.get(key), ...patch });
  }

  async delete(key) {
    this.#records.delete(key);
  }
}

export async function connect({ url, headers, stdio, callback, record }) {
  const ids = new Map(); // by subject
  const store = new MemoryStore();
  const transport = url ? { type: "http", url, headers } : new StdioMCPTransport(stdio);
  const client = await createMCPClient({ transport, experimental_events: { store } });
  const events = client.experimental_events;

  async function subscribe(params) {
    const delivery = { mode: "webhook", url: callback, allowInsecureLocalhost: true };
    const { id } = await events.subscribe({ ...params, delivery });
    ids.set(params.arguments.subject, id);
    return id;
  }

  // A renewal sends what the application's store holds.
  async function replaceSecrets() {
    const renewed = {};
    for (const [subject, id] of ids) {
      const { key, delivery } = await store.getById(id);
      const secret = `whsec_${randomBytes(32).toString("base64")}`;
      await store.update(key, { delivery: { ...delivery, secret } });
      renewed[subject] = (await events.refresh({ key })).id;
    }
    return renewed;
  }

  async function renew({ subject, ttlMs }) {
    const { key } = await store.getById(ids.get(subject));
    await store.update(key, { ttlMs });
    return events.refresh({ key });
  }

  return {
    handleWebhook: experimental_createMCPEventWebhook({
      store,
      onEvent: async ({ subscription, event }) => record(subscription.arguments.subject, event),
      onTerminated: async ({ subscription, termination }) => record(subscription.arguments.subject, termination),
    }),
    close: () => client.close(),
    commands: {
      list: () => events.list(),
      subscribe,
      replaceSecrets,
      renew,
      unsubscribe: ({ subject }) => events.unsubscribe({ id: ids.get(subject) }),
    },
  };
}
