// The one function that the WebAssembly module exports. web/worker.js calls it.
#include <cstdio>
#include <new>
#include <string>
#include <utility>

#include "cluster/playground/give_up.h"
#include "core/foundation/base/assert.h"
#include "core/foundation/base/json_writer.h"
#include "core/sim/lab/recording/simulate.h"

namespace ottla::playground {
namespace {

void report_assertion(const CrashReport& crash) {
  std::fprintf(stderr, "The broker has failed an assertion, which is a bug in Ottla: %s (%.*s) at %s:%d\n",
               crash.expression, static_cast<int>(crash.context.size()), crash.context.data(), crash.file, crash.line);
}

void report_full_memory() {
  give_up("This run was stopped, because it needs more memory than the page allows. Try fewer or smaller records.");
}

std::string recording_or_error(const char* script) {
  auto recording = sim::simulate(script);
  if (recording.ok()) return std::move(recording).value();
  std::string error;
  JsonWriter json(error);
  json.begin_object();
  json.key("error"), json.string(recording.error().text);
  json.end_object();
  return error;
}

}  // namespace

// Returns the recording of a script, or {"error": "..."}. The text is valid until the next call.
extern "C" const char* ottla_playground_simulate(const char* script) {
  set_crash_hook(report_assertion);
  std::set_new_handler(report_full_memory);
  static std::string result;
  result = recording_or_error(script);
  return result.c_str();
}

}  // namespace ottla::playground
