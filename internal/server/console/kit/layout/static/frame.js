// Tells the page around a framed portal its height and location, and brings each new page
// into view. The parent may use embed.js, svix-react, a height listener, or no script.
"use strict";
(function () {
  if (parent === window) return;
  const settings = document.currentScript.dataset;
  const { state, base } = settings;
  if (state === "opening") return; // the next page follows at once
  const mounted = window.name === "surehook-portal";
  const root = document.documentElement;
  root.classList.add("framed");

  // A browser delivers each message only if the parent has the target origin. Where the
  // parent's origin is known, the others are skipped, because each would log an error.
  const known = location.ancestorOrigins?.[0];
  let origins = settings.origins.trim().split(" ").map((origin) => new URL(origin).origin);
  if (origins.includes(known)) origins = [known];

  function post(message) {
    for (const origin of origins) parent.postMessage(message, origin);
  }

  addEventListener("message", function (event) {
    if (event.source !== parent) return;
    if (!origins.includes(event.origin)) return;
    if (event.data?.type === "surehook:ping") post({ type: "surehook:pong", state });
  });

  // The body is at least as high as the frame, which could then never shrink.
  function reportHeight() {
    if (!root.isConnected) return; // a form's response has replaced this page
    document.body.style.minHeight = "0";
    const height = Math.ceil(root.getBoundingClientRect().height);
    document.body.style.minHeight = "";
    post({ type: "surehook:height", height });
    // svix-react reserves 650 px, and its loading animation would show below a shorter frame.
    post({ type: "svix.iframe-resizer-height", payload: { height: Math.max(height, 650) } });
  }

  const fromPortal = document.referrer.startsWith(location.origin + settings.root + "/t/");
  const posted = "result" in settings;

  // Only a link or a form may scroll the parent: not the first page, a refresh or Back.
  function causedByUser() {
    if (posted) return true;
    return fromPortal && performance.getEntriesByType("navigation")[0]?.type === "navigate";
  }

  // A browser shows an error when it returns to the response to a POST, so the history entry
  // gets the address of a page: the result's own, or else the form's.
  function forgetPost() {
    if (settings.result) history.replaceState(null, "", base + settings.result);
    else if (!mounted) history.replaceState(null, "", fromPortal ? document.referrer : base + "/");
  }

  function currentPage() {
    if (state !== "expired") return location.pathname.slice(base.length) + location.search;
    return new URLSearchParams(location.search).get("next")?.slice(settings.root.length) ?? "";
  }

  // A scroll margin ends at the frame's edge, so only the middle of the window is safe from the
  // parent's sticky header. A page's top stays where it is if it is in the window already.
  function center(element) {
    if (element.id !== "frame-top") (element.querySelector("h1, h2, summary") ?? element).scrollIntoView({ block: "center", behavior: "instant" });
    else if (element.scrollIntoViewIfNeeded) element.scrollIntoViewIfNeeded(true);
    else element.scrollIntoView({ block: "nearest", behavior: "instant" });
  }

  // Not every browser lets a frame scroll a page of another origin, so embed.js does it if it can.
  function scrollTo(element) {
    if (!element) return;
    if (!mounted) return center(element);
    const box = element.getBoundingClientRect();
    post({ type: "surehook:scroll", top: box.top + scrollY, height: box.height });
  }

  const anchor = () => document.getElementById(location.hash.slice(1));
  const find = (selector) => document.querySelector(selector);

  function bringIntoView() {
    scrollTo(find("#frame-top"));
    const error = find('.wrong[role="alert"]') ?? find('[role="alert"], .gate'); // a field's error says more than the summary
    scrollTo(find(".secret") ?? error ?? anchor() ?? find('[role="status"]:not(:empty)'));
  }

  // The parent's response to the new height moves the content, unless the user has moved on.
  function keepInView() {
    const settled = new AbortController();
    addEventListener("resize", bringIntoView, { once: true, signal: settled.signal });
    for (const type of ["pointerdown", "keydown", "wheel"]) addEventListener(type, () => settled.abort(), { passive: true });
    setTimeout(() => settled.abort(), 2000);
  }

  addEventListener("hashchange", () => scrollTo(anchor()));
  addEventListener("surehook:alert", function () {
    reportHeight();
    scrollTo(find('[role="alert"]'));
  });
  // A test's result arrives without a new page.
  document.addEventListener("htmx:afterSettle", function (event) {
    if (event.target.id !== "main") return;
    reportHeight();
    scrollTo(find("#test-result"));
  });
  document.addEventListener("DOMContentLoaded", function () {
    if (posted) forgetPost();
    const byUser = causedByUser();
    post({ type: "surehook:location", state, base, page: currentPage(), byUser });
    reportHeight(); // observers do not run while the frame is out of view
    new ResizeObserver(reportHeight).observe(root);
    if (!byUser) return;
    bringIntoView();
    if (!mounted) keepInView();
  });
})();
