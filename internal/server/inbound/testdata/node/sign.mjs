// Signs requests with the providers' own libraries: a JSON list in, a list of headers out.
import process from "node:process";
import { json } from "node:stream/consumers";
import { sign } from "@octokit/webhooks-methods";
import { getHmac } from "@shopify/shopify-api/test-helpers";

async function headers({ provider, secret, body }) {
  if (provider === "github") {
    return { "X-Hub-Signature-256": await sign(secret, body) };
  }
  return { "X-Shopify-Hmac-Sha256": getHmac(body, secret) };
}

const jobs = await json(process.stdin);
process.stdout.write(JSON.stringify(await Promise.all(jobs.map(headers))));
