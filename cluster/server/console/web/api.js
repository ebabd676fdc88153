// Calls the console's API, and keeps the session's token. The token is no cookie, so a browser never sends it unasked.

export class ApiError extends Error {
  /** @param {number} status 0: there was no response @param {any} body */
  constructor(status, body) {
    super(body.error);
    this.status = status;
    /** @type {string} */
    this.code = body.code;
    /** @type {string[]} */
    this.needs = body.needs ?? [];
  }

  /** Whether the console or the cluster is away, and the same request may succeed later. */
  get isOutage() {
    return this.status === 0 || this.status >= 500;
  }
}

export const session = {
  /** @type {any} The result of the operation "session"; null before a login. */
  info: null,
  /** @type {(error: ApiError) => void} */
  onEnded: () => {},
  /** Another tab has given its token. */
  onToken: () => {},
};

// Behind a proxy, several consoles share an origin.
const SESSION = `session ${location.pathname}`;

// A frame may be denied its storage. Then the token lasts until the frame is loaded again.
let token = "";
try {
  token = sessionStorage.getItem(SESSION) ?? "";
} catch {}

/** @param {string} value */
export function setToken(value) {
  token = value;
  try {
    sessionStorage.setItem(SESSION, value);
  } catch {}
}

// A new tab has a storage of its own, so it asks the other tabs of this origin.
const tabs = new BroadcastChannel(SESSION);
tabs.onmessage = (/** @type {MessageEvent} */ { data }) => {
  if (data === "?" && token && session.info) tabs.postMessage(token);
  if (data === "?" || session.info || data === token) return;
  setToken(data);
  session.onToken();
};

/** Waits a moment for their answers, so that the login form does not flash up. A busy tab answers later. */
export async function askOtherTabs() {
  tabs.postMessage("?");
  await sleep(100);
}

/** @param {number} ms */
export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Calls visit() for the strings of a JSON text, and for what lies between them.
 * @param {string} text
 * @param {(part: string, isString: boolean) => void} visit
 */
export function splitJson(text, visit) {
  for (let at = 0; at < text.length;) {
    const isString = text[at] === '"';
    let end = isString ? at + 1 : text.indexOf('"', at);
    while (isString && end < text.length && text[end] !== '"') end += text[end] === "\\" ? 2 : 1;
    end = isString ? end + 1 : end < 0 ? text.length : end;
    visit(text.slice(at, end), isString);
    at = end;
  }
}

/** An integer that a JavaScript number might round becomes a string of its digits. @param {string} text */
function parseExactly(text) {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  let quoted = "";
  splitJson(text, (part, isString) => {
    quoted += isString ? part : part.replace(/(?<![\d.eE+-])-?\d{16,}(?![\d.eE])/g, '"$&"');
  });
  return JSON.parse(quoted);
}

/**
 * @param {string} operation
 * @param {object} [given]
 * @param {AbortSignal} [signal]
 * @returns {Promise<any>}
 */
export async function call(operation, given = {}, signal) {
  // The console answers sooner, so a longer wait means that it hangs, or that the network does.
  const isRead = /^(view|list|describe|session|fault\/nodes)/.test(operation);
  const timeout = AbortSignal.timeout(isRead ? 6000 : 45_000);
  let response, body;
  try {
    response = await fetch(`api/v1/${operation}`, {
      method: "POST",
      headers: { "Content-Type": "application/json", ...(token && { Authorization: `Bearer ${token}` }) },
      body: JSON.stringify(given),
      signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
    });
    body = parseExactly(await response.text());
  } catch {
    throw new ApiError(0, { error: "The console does not respond" });
  }
  if (response.ok) return body;
  const error = new ApiError(response.status, body);
  if (error.status === 401 && session.info) session.onEnded(error);
  throw error;
}
