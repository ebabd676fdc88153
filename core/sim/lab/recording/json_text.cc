#include "core/sim/lab/recording/json_text.h"

#include <utility>

#include "core/foundation/base/json_writer.h"
#include "core/sim/lab/step.h"
#include "core/sim/lab/table.h"

namespace ottla::sim {

JsonText::JsonText(std::string_view text) {
  if (!text.empty()) JsonWriter(text_).string(text);
}

JsonText::JsonText(Duration time)
    : text_(time < Duration() ? "-" + Step::text_of(rounded_up(Duration() - time)) : Step::text_of(rounded_up(time))) {}

JsonText JsonText::verbatim(std::string json) {
  JsonText value;
  value.text_ = std::move(json);
  return value;
}

JsonFields& JsonFields::add(std::string_view name, const JsonText& value) {
  if (value.empty()) return *this;
  if (!members_.empty()) members_ += ',';
  JsonWriter(members_).string(name);
  members_.append(":").append(value.text());
  return *this;
}

}  // namespace ottla::sim
