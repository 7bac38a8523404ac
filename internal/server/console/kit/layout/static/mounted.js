// In a frame that embed.js created, links and forms add no history entries: the parent keeps them.
"use strict";
(function () {
  if (parent === window) return;
  if (window.name !== "surehook-portal") return;

  // The listeners are on the window, so those of the page run first.
  addEventListener("click", function (event) {
    const link = event.target.closest("a[href]:not([target], [download])");
    if (link?.origin !== location.origin) return;
    if (event.defaultPrevented) return;
    if (event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
    event.preventDefault();
    location.replace(link.href);
  });

  addEventListener("submit", function (event) {
    const form = event.target;
    // A field named "action" or "target" hides the form's property of that name.
    const attribute = (name) => event.submitter?.getAttribute("form" + name) ?? form.getAttribute(name);
    if (event.defaultPrevented) return;
    if (attribute("target")) return;
    event.preventDefault();
    const url = new URL(attribute("action") ?? "", location.href);
    const fields = new URLSearchParams();
    for (const [name, value] of new FormData(form, event.submitter)) {
      fields.append(name, value.replace(/\r\n?|\n/g, "\r\n")); // as a browser sends line breaks
    }
    if (attribute("method") === "post") {
      send(url, fields).catch(() => showFailure(form));
      return;
    }
    url.search = fields;
    location.replace(url);
  });

  // A POST that the browser sends itself always adds an entry.
  async function send(url, fields) {
    const response = await fetch(url, { method: "POST", body: fields });
    if (response.redirected) return location.replace(response.url);
    const page = await response.text();
    if (!page.includes('id="frame-top"')) throw new Error("not a page of the portal"); // such as a proxy's error
    document.open();
    document.write(page);
    document.close();
  }

  function showFailure(form) {
    delete form.dataset.sent;
    form.removeAttribute("aria-busy");
    const note = document.getElementById("unsent") ?? document.createElement("p");
    note.id = "unsent";
    note.className = "note bad";
    note.setAttribute("role", "alert");
    note.textContent = "The server did not respond. Check your connection, and try again.";
    document.getElementById("main").prepend(note);
    dispatchEvent(new Event("surehook:alert"));
  }
})();
