#include "core/foundation/model/topic_name.h"

#include <algorithm>

#include "core/foundation/base/assert.h"
#include "core/foundation/model/limits/protocol.h"

namespace ottla {

std::optional<TopicNameError> validate_topic_name(std::string_view name) {
  if (name.empty()) return TopicNameError::empty;
  if (name == "." || name == "..") return TopicNameError::only_dots;
  if (name.size() > limits::kTopicNameSizeMax) return TopicNameError::too_long;
  if (!std::all_of(name.begin(), name.end(), is_topic_name_character)) return TopicNameError::illegal_character;
  return std::nullopt;
}

std::string_view topic_name_error_message(TopicNameError error) {
  switch (error) {
    case TopicNameError::empty: return "is empty";
    case TopicNameError::too_long: return "is longer than 249 characters";
    case TopicNameError::only_dots: return "is '.' or '..', which are reserved folder names";
    case TopicNameError::illegal_character: return "has a character other than a-z, A-Z, 0-9, '.', '_' and '-'";
  }
  OTTLA_UNREACHABLE("a topic name fault without a text");
}

}  // namespace ottla
