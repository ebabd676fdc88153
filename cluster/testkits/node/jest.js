// The option testEnvironment of jest.
"use strict";
const { TestEnvironment } = require("jest-environment-node");
const { beginTest, endTest } = require("./tests.js");

module.exports = class extends TestEnvironment {
  async handleTestEvent({ name, test }) {
    if (name === "test_started") beginTest(this.global);
    // The faults end before afterEach, which may have clients to close. If a hook fails, only test_done comes.
    if (["test_fn_success", "test_fn_failure", "test_done"].includes(name))
      await endTest(this.global, test.errors.length > 0);
  }
};
