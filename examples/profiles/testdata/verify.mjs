// Verifies requests with the senders' own libraries: a JSON list in, a list of verdicts out.
import { createHmac } from "node:crypto";
import process from "node:process";
import { json } from "node:stream/consumers";
import { mock } from "node:test";
import { Signature } from "@hubspot/api-client";
import { LinearWebhookClient } from "@linear/sdk/webhooks";
import { verify } from "@octokit/webhooks-methods";
import { Paddle } from "@paddle/paddle-node-sdk";
import "@shopify/shopify-api/adapters/web-api";
import { ApiVersion, LogSeverity, shopifyApi } from "@shopify/shopify-api";
import { WebhooksHelper } from "square";
import Stripe from "stripe";

const hmac = (algorithm, { secret, body }) => createHmac(algorithm, secret).update(body).digest("hex");

async function github(r) {
  const sha1Matches = r.headers["x-hub-signature"] === `sha1=${hmac("sha1", r)}`;
  return (await verify(r.secret, r.body, r.headers["x-hub-signature-256"])) && sha1Matches;
}

async function shopify(r) {
  const api = shopifyApi({
    apiKey: "key", apiSecretKey: r.secret, hostName: "app.example.com", apiVersion: Object.values(ApiVersion)[0],
    isEmbeddedApp: false, logger: { level: LogSeverity.Error },
  });
  const rawRequest = new Request(r.url, { method: "POST", headers: r.headers, body: r.body });
  return (await api.webhooks.validate({ rawBody: r.body, rawRequest })).valid;
}

const verifiers = {
  github,
  shopify,
  stripe: (r) => Stripe.webhooks.constructEvent(r.body, r.headers["stripe-signature"], r.secret),
  paddle: (r) => new Paddle("key").webhooks.isSignatureValid(r.body, r.secret, r.headers["paddle-signature"]),
  square: (r) => WebhooksHelper.verifySignature({
    requestBody: r.body, signatureHeader: r.headers["x-square-hmacsha256-signature"], signatureKey: r.secret, notificationUrl: r.url,
  }),
  hubspot: (r) => Signature.isValid({
    signatureVersion: "v3", signature: r.headers["x-hubspot-signature-v3"], clientSecret: r.secret, requestBody: r.body, url: r.url,
    timestamp: Number(r.headers["x-hubspot-request-timestamp"]),
  }),
  linear: (r) => new LinearWebhookClient(r.secret).verify(Buffer.from(r.body), r.headers["linear-signature"]),

  // These four senders publish no verifier.
  sentry: (r) => r.headers["sentry-hook-signature"] === hmac("sha256", r),
  gitlab: (r) => r.headers["x-gitlab-token"] === r.secret,
  gitea: (r) => r.headers["x-gitea-signature"] === hmac("sha256", r) && r.headers["x-gogs-signature"] === hmac("sha256", r) && github(r),
  discourse: (r) => r.headers["x-discourse-event-signature"] === `sha256=${hmac("sha256", r)}`,
};

const verdicts = [];
for (const request of await json(process.stdin)) {
  mock.timers.enable({ apis: ["Date"], now: request.received_ms });
  try {
    verdicts.push((await verifiers[request.profile](request)) ? "accepted" : "refused");
  } catch (error) {
    verdicts.push(`refused: ${error.message}`);
  }
  mock.timers.reset();
}
process.stdout.write(JSON.stringify(verdicts));
