#include "cluster/clients/admin/error.h"

namespace ottla::admin {

Error response_error(ErrorCode code, const std::string& about, const wire::Nullable<wire::String>& why) {
  const ErrorInfo& info = error_info(code);
  const std::string start = about.empty() ? "" : about + ": ";
  const std::string reason(why.or_empty().empty() ? info.description : why->view());
  Error error(code, start + reason);
  error.named_text = start + std::string(info.name) + ": " + reason;
  return error;
}

void check_code(int16_t code, const std::string& about, const wire::Nullable<wire::String>& why) {
  if (code != 0) throw response_error(error_from_wire(code), about, why);
}

void check_topic_code(int16_t code, const std::string& topic, const wire::Nullable<wire::String>& why) {
  if (error_from_wire(code) != ErrorCode::unknown_topic_or_partition) return check_code(code, "topic " + topic, why);
  Error error(ErrorCode::unknown_topic_or_partition, "there is no topic " + topic);
  error.unknown_topic = topic;
  throw Error(error);
}

}  // namespace ottla::admin
