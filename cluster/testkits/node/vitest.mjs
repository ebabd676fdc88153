// The option setupFiles of vitest.
import { beforeEach } from "vitest";

import { beginTest, endTest } from "./tests.js";

beforeEach(({ onTestFinished }) => {
  beginTest(globalThis);
  onTestFinished(({ task }) => endTest(globalThis, task.result?.state === "fail"), 60_000);
});
