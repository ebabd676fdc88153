// All faults as operations by name, with JSON for their arguments and results. The C library, Python, the console and
// `ottla fault` use this one table. docs/reference/faults.md documents each operation.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/clients/admin/arguments.h"

namespace ottla::faults {

class Context;
class State;
using admin::Arguments;
using admin::Error;

// An argument of an operation. `ottla fault` derives an option from it: "clientId" is --client-id, and the duration
// "delayMs" is --delay 300ms.
struct Parameter {
  enum Kind : uint8_t { text, texts, number, numbers, real, flag, duration };
  // On the command line the last two need no option's name. The table refuses a call without a required one.
  enum Use : uint8_t { option, positional, required };

  const char* name;
  Kind kind;
  const char* help;  // a sentence
  Use use = option;
};

struct Operation {
  const char* name;
  const char* help;  // a sentence
  // Runs on the caller's thread, and returns JSON when every live node shows the effect. It throws an Error.
  std::string (*run)(Context&, const Arguments&);
  std::vector<Parameter> parameters{};
  bool changes = true;  // false: it only describes
};

// The faults of one kind.
struct Subject {
  std::vector<Operation> operations{};
  std::unique_ptr<State> (*make_state)() = nullptr;
};

template <class T>
std::unique_ptr<State> make_state() {
  return std::make_unique<T>();
}

// Each is in the file of its name.
Subject request_faults();
Subject node_faults();
Subject port_faults();
Subject leader_faults();
Subject group_faults();
Subject disk_faults();
Subject bucket_faults();
Subject time_faults();
Subject chaos_faults();
Subject healing();

const std::vector<Subject>& all_subjects();
// Throws an Error that names all if there is no such operation.
const Operation& find_operation(std::string_view name);

}  // namespace ottla::faults
