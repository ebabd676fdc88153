// The keys that both kinds of bucket accept. They need no escapes in a URL or in XML, and cannot lead out of the
// bucket. A listing leaves out all other names.
#pragma once

#include <algorithm>
#include <ranges>
#include <string>
#include <string_view>

#include "core/foundation/base/printable.h"
#include "core/foundation/io/bucket.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {

inline bool is_bucket_name(std::string_view name) {
  return !name.empty() && !name.starts_with('.') && std::ranges::all_of(name, is_topic_name_character);
}

inline BucketResult<> check_bucket_key(const std::string& key) {
  const auto is_name = [](auto name) { return is_bucket_name(std::string_view(name)); };
  if (!key.empty() && std::ranges::all_of(std::views::split(key, '/'), is_name)) return {};
  return Failure(BucketError{BucketError::refused, "\"" + printable(key) + "\" is not a valid key"});
}

}  // namespace ottla
