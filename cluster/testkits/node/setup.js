// The option globalSetup of vitest and jest: one node for all tests. Jest ignores the teardown; the cluster ends with it.
module.exports = require("./index.js").globalSetup();
