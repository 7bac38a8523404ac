// Shows times relative to now, or in the viewer's zone. Without it, pages show UTC.
"use strict";
(function () {
  const date = { day: "numeric", month: "short" };
  const clock = { hour: "2-digit", minute: "2-digit" };
  const formats = {
    exact: new Intl.DateTimeFormat(undefined, { ...date, ...clock, second: "2-digit" }),
    withYear: new Intl.DateTimeFormat(undefined, { year: "numeric", ...date, ...clock }),
    hover: new Intl.DateTimeFormat(undefined, { year: "numeric", ...date, ...clock, second: "2-digit", timeZoneName: "short" }),
    clock: new Intl.DateTimeFormat(undefined, clock),
    day: new Intl.DateTimeFormat(undefined, date),
  };
  // Relative times are words in English sentences, so they ignore the browser's language.
  const relativeFormat = new Intl.RelativeTimeFormat("en", { style: matchMedia("(max-width: 30rem)").matches ? "narrow" : "long" });

  const second = 1000;
  const minute = 60 * second;
  const hour = 60 * minute;
  const day = 24 * hour;
  const units = [["day", day], ["hour", hour], ["minute", minute], ["second", second]];
  const relativeRange = 30 * day; // beyond it, a date says more
  const yearRange = 300 * day; // beyond it, a date without a year is ambiguous
  const justNow = 5 * second; // also hides a small difference between the clocks
  const refreshInterval = 10 * second;

  function relative(offset) {
    if (Math.abs(offset) < justNow) return offset > 0 ? "now" : "just now";
    const [unit, length] = units.find(([, length]) => Math.abs(offset) >= length);
    const round = offset > 0 ? Math.round : Math.trunc; // 119 minutes ahead is not "in 1 hour"
    return relativeFormat.format(round(offset / length), unit);
  }

  function text(at, style) {
    if (style === "clock" || style === "day") return formats[style].format(at);
    const offset = at - Date.now();
    if (!style && Math.abs(offset) < relativeRange) return relative(offset);
    return (Math.abs(offset) > yearRange ? formats.withYear : formats.exact).format(at);
  }

  function show(time) {
    const at = new Date(time.dateTime);
    if (isNaN(at)) return;
    const next = text(at, time.dataset.as);
    if (time.textContent !== next) time.textContent = next;
    if ("local" in time.dataset) return;
    time.dataset.local = "";
    if (!time.dataset.as) time.title = formats.hover.format(at) + "\n" + time.title;
  }

  function showAll() {
    document.querySelectorAll("time[datetime]").forEach(show);
    for (const title of document.querySelectorAll("title[data-at]")) { // of a chart's bars
      title.textContent = title.textContent.replace(/^.*/, formats.exact.format(new Date(title.dataset.at)));
      title.removeAttribute("data-at");
    }
  }

  // Fields show local time but send UTC, so that a URL means the same instant to everybody.
  const timeFields = 'input[type="datetime-local"][name]';
  for (const field of document.querySelectorAll(timeFields)) {
    const zone = field.labels[0].querySelector("[data-zone]");
    if (zone) zone.textContent = "(local time)";
    const at = new Date(field.value + "Z");
    if (isNaN(at)) continue;
    if (field.value !== field.defaultValue) continue; // the browser restored a local value
    field.value = new Date(at - at.getTimezoneOffset() * minute).toISOString().slice(0, field.value.length);
  }
  document.addEventListener("formdata", function (e) {
    for (const field of e.target.querySelectorAll(timeFields)) {
      const at = new Date(field.value);
      if (!isNaN(at)) e.formData.set(field.name, at.toISOString().replace(".000", ""));
    }
  });

  showAll();
  setInterval(showAll, refreshInterval);
  document.body.addEventListener("htmx:load", showAll);
  document.body.addEventListener("htmx:sseMessage", showAll);
})();
