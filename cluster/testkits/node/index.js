"use strict";
const { spawn } = require("node:child_process");
const { once } = require("node:events");
const http = require("node:http");
const { createInterface } = require("node:readline");
const { setTimeout, clearTimeout } = require("node:timers"); // fake timers replace the global ones
const { clustersOf } = require("./tests.js");

const PROTOCOL = 1;
const TIMEOUT_MS = 60_000; // the cluster gives up on an operation sooner
const PLATFORM_PACKAGE = `@ottla/${process.platform}-${process.arch}`;
const HOW_TO_INSTALL = `install the package ${PLATFORM_PACKAGE} in this package's version, or name the program in OTTLA_PROGRAM`;

class OttlaError extends Error {
  name = "OttlaError";
  constructor(message, code) {
    super(message);
    this.code = code;
  }
}

function findProgram() {
  if (process.env.OTTLA_PROGRAM) return [process.env.OTTLA_PROGRAM, "in OTTLA_PROGRAM"];
  try {
    return [require.resolve(`${PLATFORM_PACKAGE}/ottla`), `in ${PLATFORM_PACKAGE}`];
  } catch {
    return ["ottla", `in ${PLATFORM_PACKAGE} and on the PATH`];
  }
}

function argumentsOf({ nodes = 1, port, settings = {}, topics = [], ...unknown }) {
  for (const name of Object.keys(unknown))
    throw new TypeError(`startCluster has no option ${name}, only nodes, port, settings and topics`);
  if (typeof topics === "string") throw new TypeError('topics: expects ["orders"] or { orders: 3 }');
  const named = Array.isArray(topics) ? topics : Object.entries(topics).map((entry) => entry.join(":"));
  return [
    ...["node", "--test", `--nodes=${nodes}`],
    ...(port === undefined ? [] : [`--port=${port}`]),
    ...Object.entries(settings).map(([name, value]) => `--set=${name}=${value}`),
    ...named.map((topic) => `--topic=${topic}`),
  ];
}

function parseLine(text) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

async function startCluster(options = {}) {
  if (typeof options !== "object") throw new TypeError("startCluster expects options, such as { nodes: 3 }");
  const [program, place] = findProgram();
  const child = spawn(program, argumentsOf(options), { stdio: ["pipe", "pipe", "inherit"] });
  await once(child, "spawn").catch((error) => {
    throw new OttlaError(`cannot run ${program}, which was sought ${place}: ${error.code}; ${HOW_TO_INSTALL}`);
  });
  const exited = once(child, "exit");
  const stop = () => (child.ref(), child.stdin.destroy(), exited);
  const timer = setTimeout(() => child.kill("SIGKILL"), TIMEOUT_MS);
  const { value: text = "" } = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
  clearTimeout(timer);
  child.stdout.destroy();
  const line = parseLine(text);
  if (line?.protocol !== PROTOCOL) {
    child.kill("SIGKILL");
    await stop();
    const printed = `printed ${JSON.stringify(text)} and not the line of protocol ${PROTOCOL}`;
    throw new OttlaError(`${program}, which was sought ${place}, ${printed}; ${HOW_TO_INSTALL}`);
  }
  if (line.error) {
    await stop();
    throw new OttlaError(line.error);
  }
  // A cluster that is not closed does not keep this process from ending, and ends with it.
  child.unref();
  child.stdin.unref();
  return new Cluster(line, stop);
}

function sharedCluster() {
  const { KAFKA_BOOTSTRAP_SERVERS, SCHEMA_REGISTRY_URL, OTTLA_CONSOLE_URL } = process.env;
  if (!OTTLA_CONSOLE_URL)
    throw new OttlaError('there is no shared cluster; set globalSetup to "ottla/setup", or use `ottla run`');
  const known = [...clustersOf(globalThis)].find((cluster) => cluster.consoleUrl === OTTLA_CONSOLE_URL);
  const line = { bootstrapServers: KAFKA_BOOTSTRAP_SERVERS, schemaRegistryUrl: SCHEMA_REGISTRY_URL };
  return known ?? new Cluster({ ...line, consoleUrl: OTTLA_CONSOLE_URL });
}

function globalSetup(options = {}) {
  return async () => {
    const shared = clustersOf(globalThis);
    const wanted = JSON.stringify(options);
    // `ottla run`, another project or an earlier run of a watcher may have started one.
    if (process.env.OTTLA_CONSOLE_URL) {
      if (wanted === "{}" || wanted === shared.options) return () => {};
      throw new OttlaError(`globalSetup cannot apply ${wanted}: OTTLA_CONSOLE_URL names a cluster that runs already`);
    }
    shared.options = wanted;
    const cluster = await startCluster(options);
    process.env.KAFKA_BOOTSTRAP_SERVERS = cluster.bootstrapServers;
    process.env.SCHEMA_REGISTRY_URL = cluster.schemaRegistryUrl ?? "";
    process.env.OTTLA_CONSOLE_URL = cluster.consoleUrl;
    return () => (delete process.env.OTTLA_CONSOLE_URL, cluster.close());
  };
}

class Cluster {
  #stop;
  #lastReport;
  #healAfter; // the id of the last fault before the first one of the running test

  constructor({ bootstrapServers, schemaRegistryUrl, consoleUrl }, stop) {
    Object.assign(this, { bootstrapServers, schemaRegistryUrl, consoleUrl, brokers: bootstrapServers.split(",") });
    this.#stop = stop;
    clustersOf(globalThis).add(this);
  }

  kill = (node) => this.fault("kill", { node });
  stop = (node) => this.fault("stop", { node });
  restart = (node) => this.fault("restart", { node });
  pause = (node) => this.fault("pause", { node });
  resume = (node) => this.fault("resume", { node });
  rollingRestart = () => this.fault("rolling_restart");
  heal = () => this.fault("heal");
  advanceTime = (byMs) => this.fault("advance_time", { byMs });
  leader = async (topic, partition = 0) => (await this.fault("leader", { topic, partition })).node;
  controller = async () => (await this.fault("controller")).node;

  addNode = async () => {
    const { node, address } = await this.fault("add_node");
    this.brokers = [...this.brokers, address];
    this.bootstrapServers = this.brokers.join();
    return node;
  };

  async inject(injection) {
    const { id } = await this.fault("inject", injection);
    const hits = async () => (await this.fault("describe", { id })).hits;
    return { id, hits, remove: () => this.fault("remove", { id }) };
  }

  async fault(operation, args) {
    const { began } = clustersOf(globalThis);
    if (began !== undefined) this.#healAfter ??= (await this.admin("fault/report")).lastId;
    return this.admin(`fault/${operation}`, args);
  }

  async admin(operation, args = {}) {
    if (this.#lastReport !== undefined) throw new OttlaError("the cluster was closed", "CLOSED");
    const options = { method: "POST", headers: { "Content-Type": "application/json" }, agent: false };
    const request = http.request(`${this.consoleUrl}/api/v1/${operation}`, options);
    request.setTimeout(TIMEOUT_MS, () => request.destroy(new OttlaError("the cluster does not respond")));
    const [response] = await once(request.end(JSON.stringify(args)), "response");
    let body = "";
    for await (const part of response.setEncoding("utf8")) body += part;
    const result = JSON.parse(body);
    if (response.statusCode !== 200) throw new OttlaError(`${operation}: ${result.error}`, result.code);
    return result;
  }

  async report(since = clustersOf(globalThis).began) {
    return this.#lastReport ?? (await this.admin("fault/report", { since })).text;
  }

  async close() {
    if (this.#stop === undefined || this.#lastReport !== undefined) return;
    this.#lastReport = await this.report().catch((error) => `ottla: no report of the faults: ${error.message}\n`);
    if (clustersOf(globalThis).began === undefined) clustersOf(globalThis).delete(this);
    const [code, signal] = await this.#stop();
    if (code !== 0) throw new OttlaError(`the cluster has failed, with ${signal ?? `exit code ${code}`}`);
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }

  // For tests.js.
  async _endTest() {
    const after = this.#healAfter;
    this.#healAfter = undefined;
    if (this.#lastReport !== undefined) clustersOf(globalThis).delete(this);
    else if (after !== undefined) await this.admin("fault/heal", { after, restartFenced: true });
  }
}

module.exports = { startCluster, sharedCluster, globalSetup, OttlaError };
