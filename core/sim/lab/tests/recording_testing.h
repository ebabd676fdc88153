// Reads recordings as the playground does.
#pragma once

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "core/sim/lab/recording/simulate.h"

namespace ottla::sim {

using nlohmann::json;

inline json recording_of(const json& script) {
  const auto recording = simulate(script.dump());
  EXPECT_TRUE(recording.ok()) << script << ": " << (recording.ok() ? "" : recording.error().text);
  return recording.ok() ? json::parse(*recording) : json::object();
}

inline json state_at(const json& recording, double ms) {
  json state = json::object();
  for (const json& change : recording.at("changes")) {
    if (change[0] <= ms) state.merge_patch(change[1]);
  }
  return state;
}

// The items of a list that have all members of `pattern`.
inline std::vector<json> matching(const json& list, const json& pattern) {
  std::vector<json> found;
  for (const json& item : list) {
    json merged = item;
    merged.merge_patch(pattern);
    if (merged == item) found.push_back(item);
  }
  return found;
}

inline std::vector<std::string> event_texts(const json& recording, const char* kind) {
  std::vector<std::string> texts;
  for (const json& event : matching(recording.at("events"), {{"kind", kind}})) texts.push_back(event["text"]);
  return texts;
}

}  // namespace ottla::sim
