// What a recording says about the content of one message.
#pragma once

#include <string>
#include <vector>

#include "core/sim/lab/lab_world.h"
#include "core/sim/lab/recording/recording.h"

namespace ottla::sim {

struct MessageSummary {
  std::string kind;
  Layer layer = Layer::metadata;
  bool is_response = false;
  bool is_minor = false;
  bool is_pulse = false;  // it says nothing new
  std::vector<std::string> partitions{};
  std::vector<RecordNumber> records{};
  ErrorCode error = ErrorCode::none;
  JsonFields fields{};
  BrokerId preferred_replica = kNoBroker;  // to which a Fetch response sends the consumer

  // The members of the message's JSON that this determines.
  [[nodiscard]] JsonFields json() const;
};

// A record, or the marker that ends a transaction.
struct NumberedRecord {
  Offset offset;
  RecordNumber number = 0;  // 0: a marker
};
// The records of whole batches. A batch that is cut off is left out.
std::vector<NumberedRecord> numbered_records(Recording& recording, BytesView batches);

// The name of a partition, such as "orders-0". A message has the topic's name or its id, depending on the version.
// Empty for a topic that is internal or unknown.
std::string partition_name(LabWorld& world, std::string_view topic, const TopicId& id, int32_t index);

// "1, 2, 3"
std::string comma_list(const std::vector<std::string>& items);

}  // namespace ottla::sim
