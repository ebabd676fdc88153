#include "cluster/clients/admin/fields.h"

namespace ottla::admin {

Json Json::verbatim(std::string text) {
  Json json;
  json.text_ = std::move(text);
  return json;
}

void Json::append(std::string_view prefix, std::string_view item) {
  if (item.empty()) return;
  text_.insert(text_.size() - 1, text_.size() > 2 ? "," : "");
  text_.insert(text_.size() - 1, prefix);
  text_.insert(text_.size() - 1, item);
}

std::string to_json(Json value) { return std::move(value.text_); }

Fields::Fields(std::initializer_list<Field> fields) : Json(verbatim("{}")) {
  for (const Field& field : fields) add(field.key, field.value);
}

void Fields::add(std::string_view key, const Json& value) { append(to_json(key) + ":", value.text()); }

Fields operator+(Fields first, const Fields& second) {
  first.append("", std::string_view(second.text()).substr(1, second.text().size() - 2));
  return first;
}

JsonArray::JsonArray(std::initializer_list<Json> elements) : Json(verbatim("[]")) {
  for (const Json& element : elements) add(element);
}

Fields partition_fields(const TopicPartition& partition) {
  return {{"topic", partition.topic}, {"partition", partition.partition}};
}

}  // namespace ottla::admin
