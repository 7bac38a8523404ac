/* global SwaggerUIBundle */
// Shows the part of the reference that the URL's fragment names: "#/operationId" in
// Swagger UI, or else the section that contains the element with that ID.

const $ = (selector) => document.querySelector(selector);
const all = (selector, root = document) => [...root.querySelectorAll(selector)];
const narrow = matchMedia("(max-width: 50rem)");
const baseURL = new URL(".", location).href.slice(0, -1);
const operations = new Map();
let viewer;

function curl({ method, path, security, parameters = [], requestBody }) {
  const query = parameters.filter((p) => p.in === "query" && p.required).map((p) => `${p.name}={${p.name}}`).join("&");
  const target = (query ? `${path}?${query}` : path).replace(/\{(\w+)\}/g, (_, name) => "$" + name.toUpperCase());
  const lines = [`curl ${method === "get" ? "" : `-X ${method.toUpperCase()} `}"${baseURL}${target}"`];
  if (security?.length || path === "/metrics") lines.push('-H "Authorization: Bearer $SUREHOOK_KEY"');
  const body = requestBody?.content["application/json"].example;
  if (body) {
    const json = JSON.stringify(body, null, 2).replaceAll("\n", "\n  ").replaceAll("'", "'\\''");
    lines.push('-H "Content-Type: application/json"', `-d '${json}'`);
  }
  return lines.join(" \\\n  ");
}

// This Swagger UI plugin shows only the operation whose ID is the current filter.
const singleOperation = ({ React }) => ({
  fn: {
    opsFilter: (tags, id) => tags
      .map((tag) => tag.update("operations", (list) => list.filter((o) => o.getIn(["operation", "operationId"]) === id)))
      .filter((tag) => tag.get("operations").size > 0),
  },
  components: {
    OperationTag: ({ children }) => children,
    SingleOperation: ({ getComponent }) => React.createElement("div", { className: "swagger-ui" },
      ...["SvgAssets", "AuthorizeBtnContainer", "operations"].map((name) => React.createElement(getComponent(name, true)))),
  },
});

const lookup = (spec, path) => path.reduce((node, key) => node?.[key], spec);

// Returns a copy of node with the targets of its references, which are all within spec.
// A schema that contains itself keeps the inner reference.
function dereference(spec, node, ancestors = []) {
  if (node === null || typeof node !== "object") return node;
  if (Array.isArray(node)) return node.map((item) => dereference(spec, item, ancestors));
  const { $ref, ...siblings } = node;
  if (typeof $ref === "string" && !ancestors.includes($ref)) {
    const target = lookup(spec, $ref.split("/").slice(1));
    // Swagger UI takes the schema's name from $$ref.
    if (target) return dereference(spec, { ...target, ...siblings, $$ref: $ref }, [...ancestors, $ref]);
  }
  return Object.fromEntries(Object.entries(node).map(([key, value]) => [key, dereference(spec, value, ancestors)]));
}

// This plugin replaces Swagger UI's resolver for OpenAPI 3.1, which processes the whole
// document to show one operation, and blocks the page for seconds.
const localReferences = () => ({
  fn: { resolveSubtree: async (spec, path) => ({ spec: dereference(spec, lookup(spec, path)), errors: [] }) },
});

// Swagger UI skips heading levels and leaves some controls without a name.
function fixAccessibility() {
  for (const heading of all("#viewer :is(h4, h5)")) heading.ariaLevel = "3";
  for (const field of all("#viewer tr[data-param-name] :is(input, select)")) field.ariaLabel = field.closest("tr").dataset.paramName;
  for (const field of all("#viewer textarea")) field.ariaLabel = "Request body";
  for (const button of all("#viewer .copy-to-clipboard button")) button.ariaLabel = "Copy";
  for (const button of all("#viewer .close-modal")) button.ariaLabel = "Close";
  for (const button of all("#viewer .modal-btn")) button.ariaLabel = null; // it contradicts the visible text
}

function loadSwaggerUI() {
  window.noZensmooth = true; // or its scrolling library intercepts links and suppresses hashchange
  return new Promise((onload, reject) => {
    const onerror = () => reject(new Error("swagger-ui.js is unavailable"));
    document.head.append(Object.assign(document.createElement("script"), { src: "docs/swagger-ui.js", onload, onerror }));
  });
}

async function startViewer() {
  const [response] = await Promise.all([fetch("openapi.json"), loadSwaggerUI()]);
  if (!response.ok) throw new Error(`HTTP ${response.status}`);
  const spec = await response.json();
  spec.servers = [{ url: baseURL }];
  for (const [path, item] of Object.entries(spec.paths)) {
    for (const [method, operation] of Object.entries(item)) {
      operations.set(operation.operationId, { ...operation, method, path });
    }
  }
  new MutationObserver(fixAccessibility).observe($("#viewer"), { childList: true, subtree: true });
  return SwaggerUIBundle({
    spec, domNode: $("#viewer"), plugins: [singleOperation, localReferences], layout: "SingleOperation", filter: location.hash.slice(2),
    docExpansion: "full", defaultModelExpandDepth: 2, syntaxHighlight: false, validatorUrl: null,
  });
}

async function showOperation(id) {
  try {
    const ui = await (viewer ??= startViewer());
    $("#curl").textContent = curl(operations.get(id));
    ui.layoutActions.updateFilter(id);
  } catch (error) {
    $("#curl").textContent = `Could not load the API description (${error.message}). Reload the page to try again.`;
  }
}

function navigate() {
  const link = all("#menu a").find((a) => a.hash === location.hash);
  const isOperation = link?.hash.startsWith("#/");
  const target = isOperation ? $("#operation") : document.getElementById(location.hash.slice(1));
  const section = target?.closest("main > section") ?? $("#introduction");
  for (const s of all("main > section")) s.hidden = s !== section;
  for (const a of all("#menu a")) a.ariaCurrent = a === link ? "page" : null;
  (link ?? $("#menu a")).closest("details").open = true;
  $("#menu").open = !narrow.matches;
  if (isOperation) {
    $("#operation h1").textContent = link.firstChild.textContent.trim();
    $("#copy").textContent = "Copy";
    showOperation(link.hash.slice(2));
  }
  document.title = `${section.querySelector("h1").textContent} · Surehook`;
  if (target && target !== section) target.scrollIntoView();
  else scrollTo(0, 0);
}

function search() {
  const words = $("#search").value.toLowerCase().split(/\s+/).filter(Boolean);
  let count = 0;
  for (const group of all("#menu details")) {
    for (const a of all("a", group)) {
      const text = [group.firstElementChild.textContent, a.textContent, a.hash, a.dataset.keywords].join(" ").toLowerCase();
      a.parentElement.hidden = !words.every((word) => text.includes(word));
    }
    const matches = all("li:not([hidden])", group).length;
    group.hidden = matches === 0;
    group.open = words.length > 0 || group.contains($("#menu [aria-current]"));
    count += matches;
  }
  $("#menu").open = true;
  $("#matches").textContent = words.length ? `${count} ${count === 1 ? "result" : "results"}` : "";
}

$("#search").addEventListener("input", search);
$("#search").addEventListener("keydown", (event) => {
  if (event.key === "Enter") $("#menu li:not([hidden]) a")?.click();
});
$("#viewer").addEventListener("click", (event) => {
  // Swagger UI has no request body to send until the editor's tab has been shown.
  if (event.target.matches(".try-out__btn")) $('.opblock-section-request-body [data-name="example"]')?.click();
});
$("#copy").hidden = !navigator.clipboard; // requires HTTPS or localhost
$("#copy").addEventListener("click", async () => {
  await navigator.clipboard.writeText($("#curl").textContent);
  $("#copy").textContent = "Copied";
});
narrow.addEventListener("change", () => { $("#menu").open = !narrow.matches; });
addEventListener("hashchange", () => {
  navigate();
  $("main").focus({ preventScroll: true });
});
navigate();
