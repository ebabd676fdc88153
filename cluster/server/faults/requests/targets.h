// The targets of a request are the things that it asks for and that can fail separately: its partitions, or its topics,
// or its groups. A request that lists nothing is its own only target.
#pragma once

#include <array>
#include <optional>
#include <string_view>
#include <vector>

#include "cluster/server/faults/requests/layouts.h"
#include "core/broker/api/served.h"

namespace ottla::intercept {

struct Target {
  std::string_view group;  // empty: none
  std::string_view topic;  // empty: none
  std::optional<int32_t> partition;

  // The path to it has `depth` levels. The elements are null if the request only implies the target.
  const Layout* layout = nullptr;
  size_t depth = 0;
  std::array<Key, kLevelsMax> keys{};
  std::array<const void*, kLevelsMax> elements{};
  bool is_forgotten = false;  // the request takes the partition out of its session

  // Set by a fault. The error is for the entry after `error_depth` levels of the path; 0 is the whole request.
  ErrorCode error = ErrorCode::none;
  size_t error_depth = 0;
  bool is_applied = false;  // in spite of the error

  [[nodiscard]] bool has_failed() const { return error != ErrorCode::none; }
  [[nodiscard]] bool is_withheld() const { return has_failed() && !is_applied; }
  [[nodiscard]] bool fails_whole_request() const { return has_failed() && error_depth == 0; }
};

// A decoded request. The message and the targets point into the context and the image.
struct Request {
  RequestContextPtr context;
  void* message = nullptr;
  ImagePtr image;
  std::vector<Target> targets;

  [[nodiscard]] int16_t api_key() const { return context->api().key; }
  [[nodiscard]] bool expects_response() const;  // false for Produce with acks=0
};

// A fetch also has the partitions of its session as targets, and a request for all metadata has all topics.
std::vector<Target> find_targets(const Request& request, const Services& services);

}  // namespace ottla::intercept
