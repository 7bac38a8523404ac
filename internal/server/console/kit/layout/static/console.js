// Conveniences for menus, filters and forms. Every page works without them.
"use strict";
(function () {
  // On small screens the menu is folded.
  const small = matchMedia("(max-width: 60rem)");
  function menu() {
    const m = document.getElementById("menu");
    if (m) m.open = !small.matches;
  }
  small.addEventListener("change", menu);

  // A list shows its first filters and those in use. A button reveals the others.
  const shownFilters = 2;
  function filters() {
    for (const form of document.querySelectorAll('form.filter[method="get"]')) {
      const fields = [...form.querySelectorAll(":scope > div")];
      const unused = fields.slice(shownFilters).filter((field) => !field.querySelector("input, select").value);
      if (unused.length < 2) continue;
      for (const field of unused) field.hidden = true;
      const more = document.createElement("button");
      more.type = "button";
      more.className = "link more-filters";
      more.textContent = "More filters";
      more.addEventListener("click", function () {
        for (const field of unused) field.hidden = false;
        unused[0].querySelector("input, select").focus();
        more.remove();
      });
      form.append(more);
    }
  }

  // The server does not see a URL's fragment, so the link of each other tab holds its anchors.
  function followAnchor() {
    const anchor = document.getElementById(location.hash.slice(1));
    const tab = anchor && anchor.closest(".page-tabs a");
    if (tab) location.replace(tab.href + location.hash);
    if (anchor?.matches("details")) anchor.open = true;
  }
  addEventListener("hashchange", followAnchor);

  document.addEventListener("click", function (e) {
    const b = e.target.closest("[data-copy]");
    if (!b) return;
    const from = document.getElementById(b.dataset.copy);
    const copied = navigator.clipboard ? navigator.clipboard.writeText(from.textContent) : Promise.reject(); // there is none without TLS
    copied.then(
      function () { b.textContent = "Copied"; },
      function () { // as in a frame whose page doesn't allow it
        getSelection().selectAllChildren(from);
        b.textContent = "Press Ctrl+C";
      });
  });

  document.addEventListener("change", function (e) {
    const name = e.target.dataset && e.target.dataset.all;
    if (!name) return;
    for (const box of e.target.form.querySelectorAll('input[type=checkbox][name="' + name + '"]')) box.checked = e.target.checked;
  });

  document.addEventListener("click", function (e) {
    if (!e.target.matches("[data-add-row]")) return;
    const row = e.target.previousElementSibling.cloneNode(true);
    for (const input of row.querySelectorAll("input")) input.value = "";
    e.target.before(row);
    row.querySelector("input").focus();
  });

  // The defaults in the placeholders belong to the profile that the page was rendered with.
  document.addEventListener("change", function (e) {
    if (e.target.id !== "profile") return;
    for (const input of e.target.form.querySelectorAll("#timeout, #attempts")) input.placeholder = "Default";
    document.getElementById("profile-statuses")?.replaceChildren("in addition to 2xx and those of the profile");
  });

  // An external ID belongs to one scope. A change of scope removes it, and discards late responses.
  const scopeFields = ["tenant_id", "partner_id", "scope"];
  document.addEventListener("input", function (e) {
    if (scopeFields.includes(e.target.name)) document.getElementById("role-setup")?.replaceChildren();
  });
  document.addEventListener("htmx:beforeSwap", function (e) {
    if (e.target.id !== "aws-policies") return;
    const sent = e.detail.requestConfig.formData;
    const current = new FormData(e.target.closest("form"));
    if (scopeFields.some(function (name) { return sent.get(name) !== current.get(name); })) e.preventDefault();
  });

  // A form that takes a while says so, and is sent once.
  document.addEventListener("submit", function (e) {
    if (e.defaultPrevented) return; // htmx sends it
    if (e.target.dataset.sent) { e.preventDefault(); return; }
    if (e.target.method !== "post") return;
    if ((e.submitter?.formTarget || e.target.target) === "_blank") return; // this page stays in use
    e.target.dataset.sent = "1";
    e.target.setAttribute("aria-busy", "true");
  });
  // htmx ignores a failed request, so a form that it sends names the element for the reason.
  document.addEventListener("htmx:afterRequest", function (e) {
    const note = document.getElementById(e.target.dataset.failure ?? "");
    if (!note) return;
    note.textContent = "";
    if (e.detail.successful) return;
    const page = new DOMParser().parseFromString(e.detail.xhr.responseText, "text/html");
    note.textContent = page.querySelector('[role="alert"], .gate h1 + p')?.textContent ?? "The server did not respond. Try again.";
  });
  // A test's result can arrive below the window. In a frame, frame.js scrolls to it.
  document.addEventListener("htmx:afterSettle", function (e) {
    if (e.target.id !== "main") return;
    if (parent === window) document.getElementById("test-result")?.scrollIntoView({ block: "nearest" });
  });
  // A background request may find the session ended, as after signing out. Its reload
  // must not cancel the navigation of a form that was just sent.
  document.addEventListener("htmx:beforeOnLoad", function (e) {
    if (!e.detail.xhr.getResponseHeader("HX-Refresh")) return;
    if (document.querySelector("form[data-sent]")) e.preventDefault();
  });
  addEventListener("pageshow", function () {
    for (const f of document.querySelectorAll("form[data-sent]")) { delete f.dataset.sent; f.removeAttribute("aria-busy"); }
  });

  // An open page must not keep saying "healthy" after its server has stopped. A proxy then responds with 502 to 504.
  function unanswered(e) {
    const verdict = e.target.closest(".verdict");
    const status = e.detail.xhr.status; // 0 without a response
    if (!verdict || (status > 0 && status < 500)) return;
    verdict.classList.replace("good", "bad");
    verdict.querySelector("h2").textContent = "The server does not respond. The figures below are out of date.";
  }
  document.addEventListener("htmx:sendError", unanswered);
  document.addEventListener("htmx:responseError", unanswered);

  // The overview's numbers are stale while their stream is down. The next numbers replace the note.
  for (const type of ["htmx:sseError", "htmx:sseClose"]) {
    document.addEventListener(type, () => document.getElementById("stale")?.removeAttribute("hidden"));
  }

  // A part of a page does not refresh itself while it is hidden or in use. A focused link does not
  // count as use in a part with the class "live", because the new link gets the focus.
  document.addEventListener("htmx:beforeRequest", function (e) {
    if (!e.target.matches(".anew")) return;
    const part = e.target.closest(".charts, .live");
    const focused = part.contains(document.activeElement) && !document.activeElement.matches(".live a");
    if (document.hidden || focused || part.querySelector("details[open]")) e.preventDefault();
  }, { capture: true });
  let focusedLink = "";
  document.addEventListener("htmx:beforeSwap", function (e) {
    if (e.target.matches(".live")) focusedLink = e.target.contains(document.activeElement) ? document.activeElement.href : "";
  });
  document.addEventListener("htmx:afterSwap", function (e) {
    if (!focusedLink || !e.target.matches(".live")) return;
    [...e.target.querySelectorAll("a")].find((link) => link.href === focusedLink)?.focus({ preventScroll: true });
    focusedLink = "";
  });

  // A refused form opens at its first error, which can be far below the summary. In a frame, frame.js scrolls to it.
  function showErrors() {
    const error = document.querySelector('form .wrong[role="alert"]');
    if (!error || parent !== window) return;
    error.scrollIntoView({ block: "center", behavior: "instant" });
    error.closest("div:not([id]), fieldset")?.querySelector("input:not([type=hidden]), select, textarea")?.focus({ preventScroll: true });
  }

  document.documentElement.classList.add("js");
  function start() {
    followAnchor();
    menu();
    filters();
    const go = document.querySelector("form[data-submit]");
    if (go) go.requestSubmit();
    showErrors();
  }
  if (document.readyState === "loading") document.addEventListener("DOMContentLoaded", start); else start();
})();
