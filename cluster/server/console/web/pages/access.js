// Users, ACLs and quotas, and the question which ACL decides a request.

import { call } from "../api.js";
import { openDialog } from "../dialog.js";
import { h } from "../dom.js";
import * as format from "../format.js";
import {
  badge,
  button,
  card,
  commandLine,
  denial,
  empty,
  filterBox,
  heading,
  loaded,
  notice,
  PAGE_SIZE,
  pager,
  prose,
  table,
} from "../ui.js";

/** @typedef {import("../page.js").Page} Page */

/** @type {import("../dialog.js").Field[]} */
const ACL_FIELDS = [
  { name: "user", label: "User", required: true, hint: "* is everybody.", half: true },
  {
    name: "operation",
    label: "Operation",
    half: true,
    choices: [
      "read",
      "write",
      "describe",
      "create",
      "delete",
      "alter",
      "describe_configs",
      "alter_configs",
      "idempotent_write",
      "cluster_action",
      "all",
    ],
  },
  { name: "type", label: "Resource type", choices: ["topic", "group", "transactional_id", "cluster"], half: true },
  { name: "name", label: "Resource name", hint: "orders.* is all that begin so. A cluster has none.", half: true },
  { name: "host", label: "Client address", value: "*", required: true },
];

/** @param {string} verb @param {any} acl */
const aclCommand = (verb, { user, operation, type, name, host }) =>
  format.command("acl", verb, user || "USER", operation, type, name, host !== "*" && ["--host", host]);

/** In the words that the command line uses. @param {any} acl */
const wordsOf = (acl) => ({
  user: acl.principal.replace(/^User:(?=[^:]*$)/, ""),
  operation: acl.operation.toLowerCase(),
  type: acl.resourceType.toLowerCase(),
  name: acl.resourceType === "CLUSTER" ? "" : acl.resourceName + (acl.patternType === "PREFIXED" ? "*" : ""),
  host: acl.host,
  deny: acl.permission === "DENY",
  literal: acl.patternType === "LITERAL",
});

const randomPassword = () =>
  [...crypto.getRandomValues(new Uint8Array(24))].map((byte) => "abcdefghijkmnpqrstuvwxyz23456789"[byte % 32]).join("");

/** @param {Page} page @param {string} [existing] */
const setPassword = (page, existing) =>
  openDialog(page, {
    title: existing ? `New password for ${existing}` : "Add a user",
    text: existing
      ? "The old password ends at once, and so do the connections that use it."
      : "A new user can do nothing until an ACL allows it. A user who exists gets the new password.",
    fields: [
      !existing && { name: "user", label: "Name", required: true },
      { name: "password", label: "Password", kind: "password", placeholder: "a random one" },
    ],
    command: ({ user = existing }) => format.command("user", "add", user || "NAME"),
    verb: existing ? "Change" : "Add",
    run: async ({ user = existing, password }) => {
      const chosen = password || randomPassword();
      await call("set_password", { user, password: chosen });
      if (password) return `User ${user} has the password.`;
      return h(
        "div",
        h("p", `This is the password of ${user}. The cluster does not keep it, so it cannot be shown again.`),
        commandLine(chosen),
      );
    },
  });

/** @param {any[]} all */
function quotaTable(all) {
  if (all.length === 0) return empty("There are no quotas.");
  const entity = (/** @type {any} */ quota) =>
    Object.entries(quota.entity)
      .map(([type, name]) => (name === null ? `the default ${type}` : `${type} ${name}`))
      .join(" with ");
  return [
    table(
      "Quotas",
      [
        ["For", (quota) => h("b.name", entity(quota))],
        [
          "On each node",
          (quota) => Object.entries(quota.quotas).map((pair) => h("div", h("code.name", pair.join("=")))),
        ],
      ],
      all.slice(0, PAGE_SIZE),
      (quota) => JSON.stringify(quota.entity),
    ),
    all.length > PAGE_SIZE && empty("There are more quotas.", commandLine("ottla quota list")),
  ];
}

/** @param {Page} page */
export default function access(page) {
  const users = page.watch("list_users", () => ({}), 2000, { vital: true });
  const acls = page.watch("list_acls", () => ({}), 2000);
  const quotas = page.watch("list_quotas", () => ({}), 5000);
  const permissions = page.watch("describe_permissions", () => ({}), 10_000);

  const deleteUser = (/** @type {string} */ user) =>
    openDialog(page, {
      title: `Delete ${user}`,
      text:
        "The user loses its password, and its connections end. " +
        "Its ACLs stay, and apply to any token or certificate with that name.",
      confirm: user,
      command: () => format.command("user", "remove", user),
      verb: "Delete",
      run: () => call("delete_user", { user }).then(() => `User ${user} is deleted.`),
    });
  const addAcl = () =>
    openDialog(page, {
      title: "Add an ACL",
      fields: [...ACL_FIELDS, { name: "deny", label: "Deny it, whatever other ACLs allow", kind: "check" }],
      command: (acl) => aclCommand(acl.deny ? "deny" : "allow", acl),
      verb: "Add",
      run: (acl) => call("create_acl", acl).then(() => "The ACL is added."),
    });
  const deleteAcl = (/** @type {any} */ acl) =>
    openDialog(page, {
      title: "Delete an ACL",
      text: `${acl.user} may ${acl.deny ? "not " : ""}${acl.operation} ${acl.type} ${acl.name}`,
      confirm: acl.user,
      command: () => (acl.literal && /.\*$/.test(acl.name) ? "" : aclCommand("remove", acl)),
      verb: "Delete",
      run: () => call("delete_acl", acl).then(() => "The ACL is deleted."),
    });
  const why = () =>
    openDialog(page, {
      title: "Which ACL decides?",
      fields: ACL_FIELDS,
      command: (acl) => aclCommand("why", acl),
      verb: "Ask",
      run: async (acl) => {
        const { allowed, explanation } = await call("explain_acl", acl);
        const [first, ...rest] = explanation.split("\n");
        return notice(allowed ? "good" : "warn", first, ...rest.map(prose));
      },
    });

  return () => {
    const denied = denial(permissions);
    const isOpen = acls.error?.code === "SECURITY_DISABLED";
    const aclTable = (/** @type {any[]} */ all) => {
      const rows = all.map(wordsOf).filter((acl) => `${acl.user} ${acl.name}`.includes(page.get("filter")));
      return rows.length === 0
        ? empty(all.length ? "No ACL has this in its user or resource." : "There are no ACLs yet.")
        : [
            table(
              "ACLs",
              [
                ["User", (acl) => h("b.name", acl.user)],
                [
                  "Permission",
                  (acl) => [badge(acl.deny ? "bad" : "good", acl.deny ? "deny" : "allow"), ` ${acl.operation}`],
                ],
                [
                  "Resource",
                  (acl) => [
                    `${acl.type} `,
                    acl.name && h("code.name", acl.name),
                    acl.literal && /.\*$/.test(acl.name) && badge("warn", "this name, not a prefix"),
                  ],
                ],
                ["From", (acl) => (acl.host === "*" ? "anywhere" : acl.host), "wide"],
                [
                  "",
                  (acl) =>
                    h(
                      "div.actions",
                      button("Delete", () => deleteAcl(acl), {
                        kind: "small danger",
                        denied,
                        label: `ACL ${acl.user} ${acl.operation} ${acl.name}`,
                      }),
                    ),
                ],
              ],
              rows.slice(page.first, page.first + PAGE_SIZE),
              (acl) => JSON.stringify(acl),
            ),
            pager(page, rows.length),
          ];
    };
    return [
      heading("Users and ACLs"),
      card(
        "Users",
        button("Add user", () => setPassword(page), { kind: "primary", denied }),
        loaded(users, (/** @type {any[]} */ all) =>
          all.length === 0
            ? empty("There are no users with passwords.")
            : h(
                "div.history",
                table(
                  "Users",
                  [
                    ["User", (user) => h("b.name", user.user)],
                    ["Mechanisms", (user) => user.mechanisms, "wide"],
                    [
                      "",
                      ({ user }) =>
                        h(
                          "div.actions",
                          button("New password", () => setPassword(page, user), {
                            kind: "small",
                            denied,
                            label: `for ${user}`,
                          }),
                          button("Delete", () => deleteUser(user), {
                            kind: "small danger",
                            denied,
                            label: `user ${user}`,
                          }),
                        ),
                    ],
                  ],
                  all,
                  (user) => user.user,
                ),
              ),
        ),
      ),
      card(
        "ACLs",
        !isOpen && [button("Which ACL decides?", why), button("Add ACL", addAcl, { kind: "primary", denied })],
        isOpen
          ? empty(
              "This cluster has no authorizer.",
              "Every client may do everything. A secure cluster has TLS, passwords and ACLs:",
              commandLine("ottla node --secure"),
            )
          : [h("div.toolbar", filterBox(page, "Filter by user or resource")), loaded(acls, aclTable)],
      ),
      card("Quotas", false, loaded(quotas, quotaTable)),
    ];
  };
}
