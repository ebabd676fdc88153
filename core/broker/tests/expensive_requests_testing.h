// Generates requests that are small and expensive, and measures what they cost a broker. It works from the tables of
// core/protocol/wire and of served.inc, so it covers a new API or field by itself.
//
// A request has one element in each array, with values that the broker accepts and names that it knows. One array has
// very many.
#pragma once

#include <string>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/model/memory_budget.h"
#include "core/protocol/wire/registry.h"

namespace ottla::expensive {

enum class Fill : uint8_t {
  repeated,      // the same element, which names something that exists
  distinct,      // numbers and names that differ, and ids that collide in a hash without a key
  long_parents,  // the same, and the names outside the array are very long
  long_names,    // fewer elements, whose names are very long and differ at their ends
  compressed,    // fewer elements, whose records expand very much
};
inline constexpr size_t kFillCount = 5;

// What the groups of a request are: the first has only offsets, and the others have a member.
inline constexpr std::string_view kGroups[] = {"x", "classic", "consumer", "share"};

struct Shape {
  const wire::ApiInfo* api = nullptr;
  wire::Version version = 0;
  std::string array{};  // "topics.partitions"; empty: none is large
  Fill fill = Fill::repeated;
  size_t element_count = 0;  // in the whole request, at most
  std::string_view group = kGroups[0];
  bool is_authorized = true;
  size_t connection_count = 1;  // each sends the request, and reads no response

  [[nodiscard]] std::string text() const;
};

// For each array of the first and the last version.
std::vector<Shape> shapes_of(const wire::ApiInfo& api, size_t element_count);

struct Cost {
  size_t received_size = 0;
  size_t response_count = 0;
  Duration longest_turn;  // of processor time. Counted work would miss the loop that nobody thought of
  size_t peak_size = 0;   // of the heap, with the jobs
  size_t job_count = 0;   // that requests wait for. What is stored decides the cost of such a job, and not the request

  [[nodiscard]] size_t job_count_max() const { return 100 + received_size / 1000; }
  // A number of four bytes may take a struct in the request, one in the handler and one in the response.
  [[nodiscard]] size_t peak_size_max() const { return (size_t{12} << 20) + 64 * received_size; }
  [[nodiscard]] std::string text() const;
};

// Sends the requests to a new broker, one after the other.
Cost measure(const std::vector<Shape>& shapes, MemoryBudget memory = {});

}  // namespace ottla::expensive
