// What vitest.mjs and jest.js do around each test. Jest gives each file a global object of its own.
"use strict";
const { now } = Date; // fake timers replace it

// The clusters that the tests use. `began` is the time when the running test began.
const clustersOf = (global) => (global[Symbol.for("ottla.clusters")] ??= new Set());

function beginTest(global) {
  clustersOf(global).began = now();
}

// Prints the faults if the test has failed, and ends those that it has caused.
async function endTest(global, hasFailed) {
  const clusters = clustersOf(global);
  if (clusters.began === undefined) return;
  try {
    for (const cluster of [...clusters]) {
      if (hasFailed) process.stderr.write(await cluster.report());
      await cluster._endTest();
    }
  } finally {
    clusters.began = undefined;
  }
}

module.exports = { clustersOf, beginTest, endTest };
