#include "core/protocol/wire/registry.h"

#include <algorithm>
#include <array>
#include <string>

namespace ottla::wire {

// Only the names of the messages are needed here, so their headers are not included.
#define OTTLA_WIRE_API(key, name) \
  struct name##Request;           \
  struct name##Response;
#include "core/protocol/wire/apis.inc"
#undef OTTLA_WIRE_API

namespace {

constexpr ApiInfo kRows[] = {
#define OTTLA_WIRE_API(key, name) {key, #name, message_of<name##Request>, message_of<name##Response>},
#include "core/protocol/wire/apis.inc"
#undef OTTLA_WIRE_API
};

constexpr size_t kKeyCount = std::end(kRows)[-1].key + 1;

// The index of a key's row; -1 for APIs that we do not serve.
constexpr std::array<int8_t, kKeyCount> index_by_key() {
  std::array<int8_t, kKeyCount> index{};
  index.fill(-1);
  for (size_t i = 0; i < std::size(kRows); ++i) index[static_cast<size_t>(kRows[i].key)] = static_cast<int8_t>(i);
  return index;
}
constexpr auto kIndex = index_by_key();

}  // namespace

Versions ApiInfo::advertised() const {
  switch (key) {
    // Old versions of librdkafka never send Produce 0, but turn compression off for brokers that do not list it.
    case 0: return until(versions().last);
    // Version 6 is Kafka's draft of two-phase commit. Our tools can read it, but we do not offer it to clients.
    case 22: return {versions().first, 5};
    default: return versions();
  }
}

std::span<const ApiInfo> apis() { return kRows; }

const ApiInfo* find_api(int16_t key) {
  if (key < 0 || static_cast<size_t>(key) >= kKeyCount) return nullptr;
  const int8_t at = kIndex[static_cast<size_t>(key)];
  return at < 0 ? nullptr : &kRows[at];
}

const ApiInfo* find_api(std::string_view name) {
  const auto* row =
      std::find_if(std::begin(kRows), std::end(kRows), [&](const ApiInfo& api) { return api.name == name; });
  return row == std::end(kRows) ? nullptr : row;
}

const Message* find_message(std::string_view name) {
  for (const ApiInfo& row : kRows) {
    for (const auto message : {row.request, row.response}) {
      if (message().name() == name) return &message();
    }
  }
  return nullptr;
}

}  // namespace ottla::wire
