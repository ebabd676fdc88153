#include "core/protocol/wire/throttle_time.h"

#include "core/foundation/base/endian.h"

namespace ottla::wire {

const Field* throttle_time_field(const Message& response, Version version) {
  const Field* field = response.schema->find("throttleTimeMs");
  return field != nullptr && field->versions.contains(version) ? field : nullptr;
}

std::optional<size_t> throttle_time_position(const Message& response, Version version) {
  const Field* wanted = throttle_time_field(response, version);
  size_t position = 0;
  for (const Field& field : response.schema->plain()) {
    if (&field == wanted) return position;
    if (!field.versions.contains(version)) continue;
    if (field.is_view() || field.kind == Kind::structure) break;
    position += element_size(field);
  }
  return std::nullopt;
}

int32_t read_throttle_time_ms(const Message& response, Version version, BytesView body, Arena& scratch) {
  if (const auto position = throttle_time_position(response, version))
    return *position + sizeof(int32_t) <= body.size() ? load_be<int32_t>(body.data() + *position) : 0;
  const Field* field = throttle_time_field(response, version);
  if (field == nullptr) return 0;
  scratch.reset();
  void* structure = scratch.allocate(response.schema->size);
  response.schema->set_defaults(structure);
  return decode(response, body, version, scratch, structure).ok() ? value_at<int32_t>(field->in(structure)) : 0;
}

}  // namespace ottla::wire
