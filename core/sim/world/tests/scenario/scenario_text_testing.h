// Writes and reads messages as lines of text, for scenario files.
//
//   topics:[{name:orders numPartitions:2 replicationFactor:1}] timeoutMs:1000
//
// Fields have Kafka's names. A field with its default value is left out. Simple words need no quotes; other texts stand
// in "...", with \" \\ and \xNN. An error code is written as its name. Records are [offset:key=value ...] in a
// response, and [key=value ...] in a request: one batch, whose timestamps begin at kScenarioTime.
//
// Values that differ from run to run are masked. Ids that the broker invented become #1, #2 and so on, in the order of
// their first appearance, and #1 in a later request means the first of them. Addresses, paths, sizes of disks and times
// of the broker's clock are replaced too. So the masked messages of two runs are equal to the last byte.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/base/uuid.h"
#include "core/protocol/wire/arena.h"
#include "core/protocol/wire/schema.h"

namespace ottla::sim {

inline constexpr Timestamp kScenarioTime = Timestamp::from_ms(1'700'000'000'000);

class ScenarioMasks {
 public:
  // Masks a message that decode() has filled, in place. Texts are replaced by new ones; their old bytes stay as they
  // are.
  void mask(const wire::Schema& schema, void* structure, wire::Arena& arena);
  [[nodiscard]] const Uuid* id(size_t number) const {
    return number == 0 || number > ids_.size() ? nullptr : &ids_[number - 1];
  }

 private:
  Uuid mask_id(const Uuid& id);
  std::vector<Uuid> ids_;
};

std::string scenario_print(const wire::Message& message, const void* structure, wire::Version version);
// Returns what is wrong with the text, or nothing. The message points into the text and the arena.
std::string scenario_parse(const wire::Message& message, std::string_view text, const ScenarioMasks& masks,
                           wire::Arena& arena, void* structure);

}  // namespace ottla::sim
