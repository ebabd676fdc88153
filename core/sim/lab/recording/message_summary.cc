#include "core/sim/lab/recording/message_summary.h"

#include "core/foundation/model/topic_name.h"
#include "core/protocol/record/record_iterator.h"
#include "core/sim/lab/stored_log.h"

namespace ottla::sim {

JsonFields MessageSummary::json() const {
  JsonFields json;
  json.add("kind", kind).add("response", is_response).add("layer", name_of(layer)).add("partitions", partitions);
  json.add("records", records).add("error", error).add("fields", fields).add("minor", is_minor);
  return json;
}

std::vector<NumberedRecord> numbered_records(Recording& recording, BytesView batches) {
  std::vector<NumberedRecord> found;
  DecompressionScratch scratch;
  for (auto batch = BatchView::first_of(batches); batch.ok(); batch = BatchView::first_of(batches)) {
    batches = batches.from(batch->size());
    RecordIterator records(*batch, scratch);
    for (RecordView record; records.next(record).value_or(false);) {
      const bool is_marker = batch->attributes().control();
      const BytesView value = record.value().value_or(BytesView());
      found.push_back({record.offset(), is_marker ? 0 : recording.record_number(unpadded(value))});
      recording.add_work(1 + value.size() / 256);
    }
  }
  return found;
}

std::string partition_name(LabWorld& world, std::string_view topic, const TopicId& id, int32_t index) {
  const TopicImage* image = topic.empty() ? world.image()->find_topic(id) : world.image()->find_topic(topic);
  if (image == nullptr || is_internal_topic(image->name)) return {};
  return TopicPartition{image->name, PartitionIndex(index)}.text();
}

std::string comma_list(const std::vector<std::string>& items) {
  std::string text;
  for (const std::string& item : items) text += (text.empty() ? "" : ", ") + item;
  return text;
}

}  // namespace ottla::sim
