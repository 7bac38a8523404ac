// Compiles src into dist. npm pack runs this first.
import { execFileSync } from "node:child_process";
import { copyFileSync, rmSync } from "node:fs";
import { execPath } from "node:process";

const copies = {
  // The server offers the same function at /portal/embed.js.
  "src/portal.js": "../../internal/server/console/kit/layout/static/embed.js",
  // Drizzle's ESM and CommonJS builds have incompatible types, so its adapter needs both too.
  "src/drizzle.mts": "src/drizzle.ts",
};

rmSync("dist", { recursive: true, force: true });
try {
  for (const [copy, original] of Object.entries(copies)) copyFileSync(original, copy);
  execFileSync(execPath, ["node_modules/typescript/bin/tsc"], { stdio: "inherit" });
} finally {
  for (const copy of Object.keys(copies)) rmSync(copy, { force: true });
}
