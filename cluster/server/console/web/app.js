// The frame of the console: the login, the navigation, and the page that the URL names.

import { ApiError, askOtherTabs, call, session, setToken, sleep } from "./api.js";
import { control, valuesOf } from "./dialog.js";
import { h, render } from "./dom.js";
import * as format from "./format.js";
import { currentRoute, link, Page } from "./page.js";
import access from "./pages/access.js";
import cluster from "./pages/cluster.js";
import { group, groups } from "./pages/groups.js";
import mirrors from "./pages/mirrors.js";
import moves from "./pages/moves.js";
import playground from "./pages/playground.js";
import queries from "./pages/queries.js";
import { subject, subjects } from "./pages/schemas.js";
import topic from "./pages/topic.js";
import topics from "./pages/topics.js";
import transactions from "./pages/transactions.js";
import { badge, button, empty, heading, notice, prose } from "./ui.js";

/** @typedef {(page: Page) => () => any} Mount Starts a page, and returns the function that describes it. */

/** @type {{path: string, title: string, icon: string, list: Mount, one?: Mount}[]} */
const SECTIONS = [
  { path: "", title: "Cluster", icon: "M3 4h14v5H3zM3 11h14v5H3zM6 6.5h.01M6 13.5h.01", list: cluster },
  { path: "topics", title: "Topics", icon: "M3 5h14M3 10h10M3 15h13", list: topics, one: topic },
  {
    path: "groups",
    title: "Groups",
    icon: "M5 7a2.5 2.5 0 1 0 5 0a2.5 2.5 0 1 0-5 0M2.5 16c0-5 10-5 10 0M13 5c2.5 0 2.5 4 0 4M15 12.5c1.5.5 2.5 1.7 2.5 3.5",
    list: groups,
    one: group,
  },
  {
    path: "schemas",
    title: "Schemas",
    icon: "M7 3c-4 0 0 7-4 7c4 0 0 7 4 7M13 3c4 0 0 7 4 7c-4 0 0 7-4 7",
    list: subjects,
    one: subject,
  },
  { path: "queries", title: "Queries", icon: "M3 4h14l-5.5 6.5V16l-3-1.5v-4z", list: queries },
  {
    path: "transactions",
    title: "Transactions",
    icon: "M3 10a7 7 0 1 0 14 0a7 7 0 1 0-14 0M7 10l2.2 2.2L13 8",
    list: transactions,
  },
  { path: "moves", title: "Moves", icon: "M3 7h13l-3-3M17 13H4l3 3", list: moves },
  { path: "mirrors", title: "Mirrors", icon: "M7 7h10v10H7zM3 13V3h10", list: mirrors },
  { path: "access", title: "Access", icon: "M4.5 9h11v8h-11zM7 9V6a3 3 0 0 1 6 0v3", list: access },
  {
    path: "simulation",
    title: "Playground",
    icon: "M3 10a7 7 0 1 0 14 0a7 7 0 1 0-14 0M8.5 7l4.5 3l-4.5 3z",
    list: playground,
  },
];

const root = /** @type {Element} */ (document.getElementById("app"));
/** @type {Page | null} */
let page = null;
/** @type {() => any} */
let view = () => null;
let isDrawDue = false;

const sections = () =>
  SECTIONS.filter(({ path }) => (path === "simulation" ? session.info.simulation : session.info.cluster));
const brand = () => h("div.brand", h("img", { src: "icon.svg", alt: "", width: 26, height: 26 }), "Ottla");

function draw() {
  if (isDrawDue) return;
  isDrawDue = true;
  queueMicrotask(() => {
    isDrawDue = false;
    if (page) render(root, frame(page));
  });
}

/** @param {Page} page */
function frame(page) {
  const lost = page.vital.find((watch) => watch.error?.isOutage && watch.value !== undefined);
  const logOut = () =>
    call("logout")
      .catch(() => {})
      .then(() => (setToken(""), location.reload()));
  return h(
    "div.frame",
    h(
      "header.side",
      brand(),
      h(
        "nav",
        { "aria-label": "Pages" },
        sections().map(({ path, title, icon }) =>
          h(
            "a",
            { href: link(path ? [path] : []), "aria-current": path === (page.path[0] ?? "") ? "page" : null },
            h("svg", { viewBox: "0 0 20 20", "aria-hidden": "true" }, h("path", { d: icon })),
            title,
          ),
        ),
      ),
      h(
        "div.account",
        session.info.readOnly && badge("info", "read-only"),
        session.info.user !== null && [h("b", session.info.user), button("Log out", logOut, { kind: "small" })],
        h("small", `Version ${session.info.version}`),
      ),
    ),
    h(
      "main",
      lost &&
        h(
          "div.outage",
          { role: "alert" },
          notice(
            "warn",
            `This page shows the state of ${format.duration(Date.now() - lost.updatedAt)} ago.`,
            `${format.sentence(lost.error?.message ?? "")} The page recovers by itself.`,
          ),
        ),
      h("div.page", { key: page.path.join("/"), class: lost ? "stale" : null }, view()),
    ),
  );
}

function navigate() {
  const { path, query } = currentRoute();
  if (query.has("link")) return void start();
  if (!session.info) return;
  if (page && JSON.stringify(page.path) === JSON.stringify(path)) return page.queryChanged();
  if (!session.info.cluster && path.length === 0) return location.replace(link(["simulation"]));
  page?.end();
  page = new Page(path, draw);
  const section = sections().find((candidate) => candidate.path === (path[0] ?? ""));
  const mount = path.length > 1 ? section?.one : section?.list;
  view = mount?.(page) ?? (() => [heading("No such page"), empty("This console has no page at this address.")]);
  scrollTo(0, 0);
  draw();
}

/** @param {string} token of the link @param {Record<string, any>} [credentials] */
async function logIn(token, credentials) {
  setToken((await call("login", { link: token, ...credentials })).session);
}

/** @param {string[]} needs @param {string} token of the link @param {string} [problem] */
function showLogin(needs, token, problem) {
  page?.end();
  page = session.info = null;
  document.title = "Log in · Ottla";
  const submit = async (/** @type {any} */ event) => {
    event.preventDefault();
    try {
      await logIn(token, valuesOf(event.target));
      start();
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      showLogin(needs, token, error.message);
    }
  };
  const hasForm = (!needs.includes("link") || token) && needs.some((need) => need !== "link");
  const isOnly = !(needs.includes("password") && needs.includes("token"));
  render(
    root,
    h(
      "main.login",
      h(
        "form.card",
        { onsubmit: submit },
        brand(),
        h("h1", hasForm ? "Log in" : "Open the console by its link"),
        h(
          "p",
          hasForm
            ? "The console acts as the Kafka user that you name. The cluster's ACLs decide what you can see and do."
            : prose(
                "This console needs the token in the link that `ottla console` has printed, or that `console()` has returned. A link of `ottla console` works once, and the command then prints a new one.",
              ),
        ),
        h("div", { role: "alert" }, problem && notice("bad", format.sentence(problem))),
        hasForm &&
          h(
            "div.fields",
            needs.includes("password") && [
              control({ name: "user", label: "User", required: isOnly }),
              control({ name: "password", label: "Password", kind: "password", required: isOnly }),
            ],
            needs.includes("token") &&
              control({ name: "token", label: isOnly ? "Token" : "Or a token", kind: "password", required: isOnly }),
          ),
        hasForm && h("button.primary", "Log in"),
      ),
    ),
  );
}

// The token leaves the address at once, so that nobody shares it by mistake.
let linkToken = "";

async function start() {
  const { path, query } = currentRoute();
  linkToken = query.get("link") ?? linkToken;
  query.delete("link");
  history.replaceState(null, "", link(path, query));
  for (let hasTried = false; ;) {
    let hasNewToken = false;
    session.onToken = () => void (hasNewToken = true);
    try {
      session.info = await call("session");
      return navigate();
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (error.status !== 401) {
        render(
          root,
          h(
            "main.login",
            h(
              "div.card",
              brand(),
              h("h1", "Not available"),
              h("p", `${format.sentence(error.message)} The page tries again.`),
            ),
          ),
        );
        await sleep(1000);
        continue;
      }
      if (hasNewToken) continue;
      if (hasTried) {
        session.onToken = start;
        return showLogin(error.needs, linkToken);
      }
      hasTried = true;
      if (!linkToken || error.needs.length > 1) await askOtherTabs();
      else await logIn(linkToken).catch(askOtherTabs);
    }
  }
}

session.onEnded = (error) => {
  showLogin(error.needs, linkToken, "Your session has ended");
  // A link that admits many browsers also admits this one again.
  if (linkToken && error.needs.length === 1 && error.needs[0] === "link") start();
};
addEventListener("hashchange", navigate);
start();
