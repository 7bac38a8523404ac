// Tells the page around a framed portal how high its content is.
"use strict";
(function () {
  if (parent === window) return;
  // A browser delivers each message only if the parent has the target origin. Where the
  // parent's origin is known, the others are skipped, because each would log an error.
  const known = location.ancestorOrigins?.[0];
  let origins = document.currentScript.dataset.origins.trim().split(" ").map((origin) => new URL(origin).origin);
  if (origins.includes(known)) origins = [known];

  const root = document.documentElement;
  new ResizeObserver(function () {
    const message = { type: "surehook:height", height: Math.ceil(root.getBoundingClientRect().height) };
    for (const origin of origins) parent.postMessage(message, origin);
  }).observe(root);
})();
