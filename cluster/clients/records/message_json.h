// Turns JSON into wire messages, for handwritten requests. wire::write_json does the reverse.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <stdexcept>
#include <string>

#include "core/protocol/wire/arena.h"
#include "core/protocol/wire/schema.h"

namespace ottla {

// Says what is wrong with the JSON, where, and what is expected: "topics[1].name: must be a string, not a number".
class BadJson : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// Fills `out`, a struct of `message`, from an object with Kafka's field names. Missing fields get their defaults. A
// field that this version of the message does not have is an error. `arena` keeps text and bytes.
void read_json(const nlohmann::json& json, const wire::Message& message, wire::Version version, wire::Arena& arena,
               void* out);

// Parses JSON. The error names the line and column where the text is wrong.
nlohmann::json parse_json_or_throw(const std::string& text);

}  // namespace ottla
