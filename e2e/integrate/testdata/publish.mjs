// Runs the jobs in jobs.json at the same time, and writes outcomes.json.
import { readFileSync, writeFileSync } from "node:fs";
import { BatchError, Surehook, SurehookError } from "surehook";

function describe(result) {
  return result instanceof SurehookError ? { id: result.eventId, code: result.code, field: result.field } : result;
}

async function run(job) {
  const hooks = new Surehook({ url: job.url, key: job.key, retryForMs: job.retry_for * 1000 || undefined });
  const events = job.events.map(({ tenant_id: tenant, ...event }) => ({ tenant, ...event }));
  const { type, data, ...options } = events[0];
  try {
    return { results: events.length === 1 ? [await hooks.publish(type, data, options)] : await hooks.publishBatch(events) };
  } catch (error) {
    if (!(error instanceof SurehookError)) throw error;
    return { failed: true, results: (error instanceof BatchError ? error.results : [error]).map(describe) };
  }
}

const jobs = JSON.parse(readFileSync("jobs.json", "utf8"));
writeFileSync("outcomes.json", JSON.stringify(await Promise.all(jobs.map(run))));
