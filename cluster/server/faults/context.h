// What an operation works with. It belongs to the operation's thread, which is never the nodes' loop. The functions
// that block throw an Error: `closed` if the cluster closes or the context is cancelled.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <type_traits>

#include "cluster/server/faults/control.h"
#include "cluster/server/faults/operations.h"

namespace ottla::faults {

using admin::Fields;
using admin::Json;
using admin::JsonArray;
using admin::to_json;

class Context {
 public:
  // A subject's own thread makes a context with a flag of its own, and sets that in State::close() at the latest.
  Context(Control& control, Duration timeout, const std::atomic<bool>& is_cancelled);

  [[nodiscard]] Control& control() const { return control_; }
  [[nodiscard]] Registry& registry() const { return control_.registry_; }
  [[nodiscard]] Instant deadline() const { return deadline_; }
  // A subject's state. What it shares with the nodes belongs to their loop.
  template <class T>
  [[nodiscard]] T& state() const {
    T* found = nullptr;
    for (size_t at = 0; found == nullptr; ++at) found = dynamic_cast<T*>(control_.states_.at(at).get());
    return *found;
  }

  // --- Nodes are numbered from 1. These functions do not block, so a step may call them.
  [[nodiscard]] size_t node_count() const { return control_.node_count_; }
  // The number of the node that an argument names, or 0 if that is missing. Throws an Error if there is no such node.
  [[nodiscard]] size_t node(const Arguments& given, const char* name = "node") const;
  // Returns the number of the node with this number or id. Throws an Error if there is no such node.
  [[nodiscard]] size_t number_of(int64_t node) const;
  [[nodiscard]] BrokerId id_of(size_t number) const;

  // Runs step(LocalNodes&) once on the loop, and returns its value or throws its Error. It runs also after the deadline
  // and after a cancellation, so that an operation can clean up. A step must not call the functions that block.
  template <class Step>
  auto on_loop(Step step) const {
    using Value = std::invoke_result_t<Step&, LocalNodes&>;
    if constexpr (std::is_void_v<Value>) {
      control_.calls_.call([&] { step(*control_.nodes_); });
    } else {
      std::optional<Value> value;
      control_.calls_.call([&] { value.emplace(step(*control_.nodes_)); });
      return Value(std::move(*value));
    }
  }
  // Repeats a step on the loop until it returns an empty text. Any other text says what is still missing, and the last
  // one goes into the Error `timed_out`. The nodes take turns between two calls, so a passing state may go unseen.
  void wait(const std::function<std::string(LocalNodes&)>& find_missing) const;
  // It does not end at the deadline.
  void sleep(Duration duration) const;

  // Returns the value of the future that start(admin::Admin) returns. Its steps must own what they capture.
  template <class Start>
  auto admin(Start start) const {
    return connect().run(std::move(start));
  }
  // The admin client itself, which is made at its first use.
  [[nodiscard]] console::Call connect() const;

  // Runs another operation of the table, with the same deadline.
  std::string run(std::string_view operation, const JsonValue& arguments);
  JsonValue call(std::string_view operation, std::string_view arguments = "{}");

 private:
  Control& control_;
  const Duration timeout_;
  const Instant deadline_;
  const std::atomic<bool>& is_cancelled_;
};

// "node 2"
inline std::string node_name(size_t number) { return "node " + std::to_string(number); }

}  // namespace ottla::faults
