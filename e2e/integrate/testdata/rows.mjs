// For each event in jobs.json, writes its outbox row, or an empty string if the package refuses it.
import { readFileSync, writeFileSync } from "node:fs";
import { outboxRow, SurehookError } from "surehook";

function row({ type, data, tenant_id: tenant, deliver_at: time, ...options }) {
  try {
    return outboxRow(type, data, { tenant, deliver_at: time && new Date(time), ...options });
  } catch (error) {
    if (!(error instanceof SurehookError)) throw error;
    return "";
  }
}

writeFileSync("outcomes.json", JSON.stringify(JSON.parse(readFileSync("jobs.json", "utf8")).map(row)));
