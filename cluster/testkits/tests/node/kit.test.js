// kits_test.py runs these tests with vitest and with jest, and judges what they print.
const { spawnSync } = require("node:child_process");
const { writeSync } = require("node:fs");
const { sharedCluster, startCluster } = require("ottla");

const print = (text) => writeSync(1, text + "\n");

test("scenarios", async () => {
  let cluster, fault;
  const typed = (word) => (/^\d+$/.test(word) ? Number(word) : word);
  const pairs = (words) => Object.fromEntries(words.flatMap((word, at) => (at % 2 ? [[words[at - 1], word]] : [])));
  const steps = {
    start: async (nodes, setting, topic) => {
      cluster = await startCluster({ nodes, settings: pairs(setting.split("=")), topics: pairs(topic.split(":")) });
    },
    servers: () => cluster.brokers.join(),
    registry: () => cluster.schemaRegistryUrl,
    inject: async (api, error, times) => (fault = await cluster.inject({ api, error, times })).hits(),
    client: (...words) => spawnSync(process.env.OTTLA_PROGRAM, [...words, "--bootstrap", cluster.brokers[0]]).status,
    hits: () => fault.hits(),
    remove: () => fault.remove(),
    advance: (ms) => cluster.advanceTime(ms),
    fault: (operation, ...words) => cluster.fault(operation, pairs(words)),
    admin: (operation, ...words) => cluster.admin(operation, pairs(words)),
  };
  for (const step of process.env.STEPS.split("\n")) {
    const [name, ...words] = step.split(" ").map(typed);
    try {
      const result = await (steps[name] ?? cluster[name])(...words);
      print(`step => ${typeof result === "string" ? result : JSON.stringify(result)}`);
    } catch (error) {
      print(`step !! ${error.message}`);
    }
  }
  await cluster?.close();
}, 60_000);

test("shared fails", async () => {
  await sharedCluster().kill(1);
  throw new Error("on purpose");
});

test("shared after", async () => print(`faults afterwards: ${JSON.stringify(await sharedCluster().fault("list"))}`));

test("start time", async () => {
  for (let count = 0; count < 9; ++count) {
    const began = Date.now();
    const cluster = await startCluster({ nodes: 3 });
    print(`started in ${Date.now() - began}`);
    await cluster.close();
  }
}, 60_000);
