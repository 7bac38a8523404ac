// Mounts Surehook's customer portal in an application's page. frame.js is its counterpart
// inside the frame.

/**
 * @typedef {object} PortalOptions
 * @property {() => Promise<string>} getUrl Asks your server for a new portal link. It is called again when the session expires.
 * @property {string} [page] The first page, such as "/endpoints/ID". It overrides the link's page.
 * @property {string} [title] The frame's name for screen readers. Default: "Webhooks".
 */

/**
 * Shows the portal inside an element, as high as its content.
 *
 * @param {Element} element
 * @param {PortalOptions} options
 * @returns {{ unmount: () => void }}
 */
export function mountPortal(element, options) {
  if (typeof element?.append !== "function") throw new TypeError("mountPortal: the first argument must be an element");
  if (typeof options?.getUrl !== "function") throw new TypeError("mountPortal: getUrl must be a function that returns a new portal link");
  if (options.page && !String(options.page).startsWith("/")) throw new TypeError('mountPortal: page must be a path, such as "/endpoints"');
  const portal = new Portal(element, options);
  return { unmount: () => portal.unmount() };
}

const openTimeout = 60_000; // for getUrl and the first page together
const pingTimeout = 3_000;
const maxLinks = 2; // in a row, unless a session works in between
const workingAfter = 60_000; // a session that lasts this long has worked
const unavailable = "The webhook settings could not be loaded.";

class Portal {
  /**
   * @param {Element} element
   * @param {PortalOptions} options
   */
  constructor(element, options) {
    this.options = options;
    this.view = new View(element, () => this.retry());
    this.trail = new Trail();
    this.origin = "";
    this.links = 0;
    this.readySince = Infinity;
    this.timer = 0;
    this.opening = 0; // numbers the calls of getUrl, so that a late result is dropped
    this.notice = ""; // shown with the next page
    this.returning = false; // the next page follows Back or Forward
    this.mounted = new AbortController();
    const { signal } = this.mounted;
    window.addEventListener("message", (event) => this.receive(event), { signal });
    window.addEventListener("popstate", () => this.traverse(), { signal });
    // React's StrictMode unmounts at once. Waiting saves it a link.
    queueMicrotask(() => {
      if (!signal.aborted) this.retry();
    });
  }

  unmount() {
    this.opening++;
    this.mounted.abort();
    clearTimeout(this.timer);
    this.view.root.remove();
  }

  retry() {
    this.links = 0;
    void this.open();
  }

  async open() {
    const opening = ++this.opening;
    this.links++;
    this.readySince = Infinity;
    this.view.showLoading();
    this.failAfter(openTimeout, "getUrl or the portal did not respond within a minute.");
    try {
      const link = parseLink(await this.options.getUrl());
      if (opening !== this.opening) return;
      const first = this.options.page || link.searchParams.get("next") || "/";
      link.searchParams.set("next", this.trail.resume(first));
      link.searchParams.set("layout", "embedded");
      this.origin = link.origin;
      this.view.addFrame(link.href, this.options.title || "Webhooks", () => this.ping());
    } catch (error) {
      if (opening === this.opening) this.fail(`${unavailable} The application did not provide a portal link.`, error);
    }
  }

  // A frame that the browser refused or could not reach also fires "load", but stays silent.
  ping() {
    this.failAfter(pingTimeout, `Check that ${this.origin} is reachable, and that its --portal-frames includes ${location.origin}.`,
      `${unavailable} ${this.origin} is unreachable, or does not allow embedding in ${location.origin}.`);
    this.view.frame?.contentWindow?.postMessage({ type: "surehook:ping" }, this.origin);
  }

  /** @param {MessageEvent} event */
  receive({ origin, source, data }) {
    if (origin !== this.origin) return;
    if (source !== this.view.frame?.contentWindow) return;
    switch (data?.type) {
      case "surehook:location":
        return this.arrive(data);
      case "surehook:pong":
        return this.show(data.state);
      case "surehook:height":
        return this.view.resize(data.height);
      case "surehook:scroll":
        return this.view.scrollTo(data.top, data.height);
    }
  }

  /** @param {{ state: string, base: string, page: string, byUser: boolean }} report */
  arrive({ state, base, page, byUser }) {
    if (byUser) {
      this.links = 0;
      this.notice = "";
    }
    if (state === "expired") return this.renew(page, byUser);
    if (state === "replaced") return this.fail("The webhook settings of another account were opened in this browser.", "A browser has one portal session.");
    if (state === "ready") {
      this.readySince = Math.min(this.readySince, Date.now());
      if (this.trail.enter(base)) return this.renew("", false);
      this.trail.record(page, byUser);
      this.view.restored = this.returning;
      this.returning = false;
    }
    this.show(state);
  }

  /** @param {string} state */
  show(state) {
    if (state === "replaced") clearTimeout(this.timer);
    if (state !== "ready" && state !== "refused") return;
    clearTimeout(this.timer);
    // The frame has the reason for a refusal, such as a suspended tenant.
    this.view.showFrame(state === "ready" ? this.notice : unavailable, state === "refused");
  }

  /**
   * @param {string} page The page that was requested; empty for a form or a link.
   * @param {boolean} byUser
   */
  renew(page, byUser) {
    if (byUser) {
      if (page) this.trail.record(page, true);
      else this.notice = "Your session had expired, so no changes were made. Please try again.";
      this.view.scrollTo(0, 0);
    }
    if (Date.now() - this.readySince >= workingAfter) this.links = 0;
    if (this.links < maxLinks) return void this.open();
    this.view.removeFrame();
    this.fail(`${unavailable} The link has expired, or this browser blocks cookies from ${this.origin}.`,
      "getUrl must return a new link each time, and the portal's cookie needs HTTPS except on localhost.");
  }

  traverse() {
    if (!this.trail.traverse()) return;
    this.returning = true;
    this.notice = "";
    if (this.readySince === Infinity) return this.retry();
    this.links = 0;
    this.view.frame?.contentWindow?.location.replace(this.origin + this.trail.base + this.trail.page);
  }

  /**
   * @param {number} delay
   * @param {string} cause
   */
  failAfter(delay, cause, text = unavailable) {
    clearTimeout(this.timer);
    this.timer = window.setTimeout(() => this.fail(text, cause), delay);
  }

  /**
   * @param {string} text For the customer.
   * @param {unknown} cause For the developer.
   */
  fail(text, cause) {
    clearTimeout(this.timer);
    console.error("Surehook portal:", cause);
    this.view.showError(text);
    if (this.trail.base) this.view.scrollTo(0, 0);
  }
}

/** @param {unknown} text */
function parseLink(text) {
  // The error does not quote the text, which may contain a token.
  const invalid = new TypeError("getUrl must return the url of a portal link, as a string");
  if (typeof text !== "string") throw invalid;
  if (!/^https?:\/\/[^\s?#]+\/portal\/open\?/.test(text)) throw invalid;
  const link = new URL(text);
  if (!link.searchParams.get("token")) throw invalid;
  return link;
}

// Trail keeps the portal's pages in the application's history. The frame adds no entries of
// its own, because a browser cannot return to them once the frame has been recreated.
// Each entry has the application's URL and a copy of its state, so its router sees no change.
class Trail {
  constructor() {
    this.first = ""; // the page that the application asked for
    this.base = ""; // the start of the portal's paths, which identifies the tenant
    this.page = "";
  }

  get key() {
    return `surehook:${location.pathname}:${this.first}`;
  }

  /**
   * Returns the page that a new session should open.
   * @param {string} first
   */
  resume(first) {
    if (this.page) return this.page;
    this.first = first;
    const saved = history.state?.[this.key];
    this.base = saved?.base ?? "";
    this.page = saved?.page ?? first;
    return this.page;
  }

  /**
   * Notes a session's tenant, and reports whether it must leave a page of another tenant.
   * @param {string} base
   */
  enter(base) {
    const previous = this.base || base;
    this.base = base;
    if (sameTenant(previous, base)) return false;
    this.page = this.first;
    return true;
  }

  /**
   * @param {string} page
   * @param {boolean} byUser
   */
  record(page, byUser) {
    const push = byUser && page !== this.page;
    if (push) this.save("replaceState"); // the application may have replaced the state
    this.page = page;
    this.save(push ? "pushState" : "replaceState");
  }

  /** @param {"pushState" | "replaceState"} method */
  save(method) {
    const state = history.state ?? {};
    if (Object.getPrototypeOf(state) !== Object.prototype) return; // a copy would lose the application's value
    history[method]({ ...state, [this.key]: { base: this.base, page: this.page } }, "");
  }

  /** Follows Back or Forward, and reports whether the page has changed. */
  traverse() {
    const saved = history.state?.[this.key];
    if (!saved) return false;
    if (!sameTenant(saved.base, this.base)) return false;
    const changed = saved.page !== this.page;
    this.page = saved.page;
    return changed;
  }
}

/**
 * Compares two bases without the theme and layout at their ends.
 * @param {string} a
 * @param {string} b
 */
function sameTenant(a, b) {
  const look = /-[^/]*$/;
  return a.replace(look, "") === b.replace(look, "");
}

// View owns the elements. It sets styles through the DOM, which a Content Security Policy allows.
class View {
  /**
   * @param {Element} element
   * @param {() => void} retry
   */
  constructor(element, retry) {
    /** @type {HTMLIFrameElement | undefined} */
    this.frame = undefined;
    this.restored = false; // the browser has restored the scroll position of a page whose height is still to come
    this.root = document.createElement("div");
    this.root.style.width = "100%";
    this.message = document.createElement("p");
    this.message.style.cssText = "margin: 0; padding: 16px; overflow-wrap: anywhere";
    this.button = document.createElement("button");
    this.button.type = "button";
    this.button.textContent = "Try again";
    this.button.addEventListener("click", retry);
    element.append(this.root);
  }

  showLoading() {
    this.root.style.minHeight = `${this.root.offsetHeight}px`; // the page must not jump during a renewal
    this.removeFrame();
    this.say("status", "Loading…");
  }

  /** @param {string} text */
  showError(text) {
    this.root.style.minHeight = "";
    this.hideFrame();
    this.say("alert", `${text} `, this.button);
  }

  /**
   * @param {string} text
   * @param {boolean} withRetry
   */
  showFrame(text, withRetry) {
    this.root.style.minHeight = "";
    this.frame?.style.removeProperty("visibility");
    this.frame?.style.removeProperty("max-height");
    if (text) this.say("alert", `${text} `, withRetry ? this.button : "");
    else this.message.remove();
  }

  /**
   * @param {string} role
   * @param {(string | Node)[]} content
   */
  say(role, ...content) {
    this.message.setAttribute("role", role);
    this.message.replaceChildren(...content);
    this.root.prepend(this.message);
  }

  /**
   * @param {string} url
   * @param {string} title
   * @param {() => void} loaded
   */
  addFrame(url, title, loaded) {
    this.frame = document.createElement("iframe");
    this.frame.name = "surehook-portal"; // tells frame.js that it is mounted
    this.frame.title = title;
    this.frame.allow = "clipboard-write";
    this.frame.style.cssText = "display: block; width: 100%; border: 0";
    this.frame.style.height = this.root.style.minHeight;
    this.frame.src = url;
    this.frame.addEventListener("load", loaded);
    this.hideFrame();
    this.root.append(this.frame);
  }

  // The frame keeps its width, so that it can measure its content.
  hideFrame() {
    this.frame?.style.setProperty("visibility", "hidden");
    this.frame?.style.setProperty("max-height", "0");
  }

  removeFrame() {
    this.frame?.remove();
    this.frame = undefined;
  }

  /** @param {number} height */
  resize(height) {
    this.frame?.style.setProperty("height", `${height}px`);
    // The page may have been much higher, as with an expanded form.
    if (this.restored && this.root.getBoundingClientRect().bottom < innerHeight / 2) this.scrollTo(0, 0);
    this.restored = false;
  }

  /**
   * Scrolls as little as it takes to show a part of the portal, with room for a sticky header or footer.
   * @param {number} top
   * @param {number} height
   */
  scrollTo(top, height) {
    const marker = document.createElement("div");
    marker.style.cssText = `position: absolute; top: ${Number(top)}px; height: ${Number(height)}px; width: 1px; scroll-margin: 96px 0`;
    this.root.style.position = "relative"; // not for longer, or it would cover a sticky header without a z-index
    this.root.append(marker);
    marker.scrollIntoView({ block: "nearest", behavior: "instant" });
    marker.remove();
    this.root.style.position = "";
  }
}
