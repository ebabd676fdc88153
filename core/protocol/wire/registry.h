// All APIs of a broker with their keys, names and messages. Dispatch, ApiVersions, tools, fuzzers and tests loop over
// this table or look up a row.
#pragma once

#include <span>
#include <string_view>

#include "core/protocol/wire/schema.h"

namespace ottla::wire {

struct ApiInfo {
  int16_t key;
  const char* name;  // in Kafka's spelling: "OffsetCommit"
  const Message& (*request)();
  const Message& (*response)();

  // The versions that we read and write. A request in any other version is refused without decoding it.
  [[nodiscard]] Versions versions() const { return request().versions; }
  [[nodiscard]] Versions flexible() const { return request().flexible; }
  // The versions that ApiVersions lists. They differ from versions() for a few APIs: see registry.cc.
  [[nodiscard]] Versions advertised() const;
};

std::span<const ApiInfo> apis();  // ascending keys
const ApiInfo* find_api(int16_t key);
const ApiInfo* find_api(std::string_view name);
// Finds a message by its name: "ProduceRequest" or "ProduceResponse".
const Message* find_message(std::string_view name);

}  // namespace ottla::wire
