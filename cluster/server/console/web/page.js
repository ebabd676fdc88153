// What a page gets from the application: its part of the URL, and data that keep themselves up to date.

import { call, sleep } from "./api.js";

/**
 * The fragment for a path and its parameters. Those that are empty are left out.
 * @param {string[]} path
 * @param {Record<string, any> | URLSearchParams} [parameters]
 */
export function link(path, parameters = {}) {
  const entries = parameters instanceof URLSearchParams ? [...parameters] : Object.entries(parameters);
  const query = String(
    new URLSearchParams(entries.filter(([, value]) => value != null && value !== "" && value !== false)),
  );
  return `#/${path.map(encodeURIComponent).join("/")}${query && "?"}${query}`;
}

export function currentRoute() {
  const [path, ...query] = location.hash.replace(/^#\/?/, "").split("?");
  const decode = (/** @type {string} */ part) => {
    try {
      return decodeURIComponent(part);
    } catch {
      return part;
    }
  };
  return { path: path ? path.split("/").map(decode) : [], query: new URLSearchParams(query.join("?")) };
}

/** The result of an operation that is repeated while its page is visible. */
export class Watch {
  /** @type {any} The last result; undefined before the first. */
  value;
  /** @type {import("./api.js").ApiError | null} Of the last attempt. */
  error = null;
  updatedAt = 0;
  /** Makes it ask again now. */
  refresh = () => {};
}

export class Page {
  /** @type {Watch[]} Those whose failure makes the page stale. */
  vital = [];
  /** @type {Watch[]} */
  #watches = [];
  #ended = new AbortController();
  /** Is called when the parameters in the URL have changed. */
  onQuery = () => {};
  /** Is called when a dialog has written a record. */
  onProduced = () => {};

  /** @param {string[]} path @param {() => void} draw */
  constructor(path, draw) {
    this.path = path;
    this.query = currentRoute().query;
    this.draw = draw;
    this.signal = this.#ended.signal;
  }

  /** @param {string} name */
  get(name) {
    return this.query.get(name) ?? "";
  }

  /** The first row of the list that the page shows. */
  get first() {
    return Math.min(2 ** 30, Math.max(0, parseInt(this.get("first")) || 0));
  }

  /** The link to this page with other parameters. @param {Record<string, any>} changes */
  with(changes) {
    const query = new URLSearchParams(this.query);
    for (const [name, value] of Object.entries(changes)) {
      query.delete(name);
      for (const element of [value].flat()) if (element != null && element !== false) query.append(name, element);
    }
    return link(this.path, query);
  }

  /** Changes parameters without an entry in the browser's history. @param {Record<string, any>} changes */
  set(changes) {
    history.replaceState(null, "", this.with(changes));
    this.queryChanged();
  }

  queryChanged() {
    this.query = currentRoute().query;
    this.onQuery();
    this.refresh();
    this.draw();
  }

  refresh() {
    for (const watch of this.#watches) watch.refresh();
  }

  end() {
    this.#ended.abort();
    this.refresh();
  }

  /** Returns when the tab is visible. A hidden one costs the cluster nothing. */
  async untilVisible() {
    while (document.hidden && !this.signal.aborted) await sleep(250);
  }

  /**
   * One request is in flight at a time, so a slow browser gets the newest state and no backlog. An operation that takes
   * long is repeated less often.
   * @param {string} operation
   * @param {() => object} given
   * @param {number} intervalMs
   * @param {{vital?: boolean, then?: (value: any) => void}} [options]
   */
  watch(operation, given, intervalMs, { vital = false, then } = {}) {
    const watch = new Watch();
    this.#watches.push(watch);
    if (vital) this.vital.push(watch);
    const repeat = async () => {
      // The first response is slow, because the page and the console have to connect. So one alone delays little.
      for (let quickest = intervalMs / 10; !this.signal.aborted; await this.untilVisible()) {
        const refreshed = new Promise((resolve) => (watch.refresh = () => resolve(null)));
        const began = performance.now();
        try {
          const value = await call(operation, given(), this.signal);
          then?.(value);
          Object.assign(watch, { value, error: null, updatedAt: Date.now() });
          quickest = Math.min(quickest * 1.5, performance.now() - began);
        } catch (error) {
          if (!(error instanceof Error && "status" in error)) throw error;
          watch.error = /** @type {any} */ (error);
          if (!watch.error?.isOutage) watch.value = undefined;
        }
        if (this.signal.aborted) return;
        this.draw();
        const pause = watch.error
          ? watch.error.isOutage
            ? 500
            : 3000
          : Math.min(Math.max(intervalMs, 5 * quickest), 15_000);
        await Promise.race([sleep(pause), refreshed]);
      }
    };
    repeat();
    return watch;
  }
}
