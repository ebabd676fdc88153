// The Web Worker with the lab. It posts one message when it is ready, and then one for each script: {text} or {failure}.
import createLab from "./lab.js";

// The lab prints its reason before it aborts. Emscripten then adds a line that says only that it has aborted.
let reason = "";

try {
  const lab = await createLab({ printErr: (line) => (reason ||= line) });
  onmessage = ({ data: script }) => {
    reason = "";
    try {
      postMessage({ text: lab.ccall("ottla_playground_simulate", "string", ["string"], [script]) });
    } catch (error) {
      postMessage({ failure: reason || `The broker has crashed, which is a bug in Ottla: ${error}` });
    }
  };
  postMessage({});
} catch (error) {
  postMessage({ failure: `The broker could not be loaded (${error}). Reload the page to try again.` });
}
