// Turns an image into records. Applied to an empty image, they give an equal one. The order is Kafka's:
// metadata.version comes first, and every record comes after those that it refers to.
#pragma once

#include "core/metadata/image.h"
#include "core/metadata/records.h"

namespace ottla {

// The image must not be in a transaction.
RecordList snapshot(const MetadataImage& image);

// Returns the records of snapshot() as batches of moderate size.
Bytes snapshot_batches(const MetadataImage& image, Timestamp timestamp);

// Makes those batches one at a time, on any thread.
class SnapshotEncoder {
 public:
  // The image outlives the encoder.
  SnapshotEncoder(const MetadataImage& image, Timestamp timestamp);

  // Empty after the last one.
  Bytes next_batch();

 private:
  friend RecordList snapshot(const MetadataImage& image);

  bool add_topics(size_t record_count_max);
  void add_rest();

  const MetadataImage& image_;
  Timestamp timestamp_;
  std::string_view next_topic_;  // a name in the image
  size_t next_partition_ = 0;
  bool has_all_ = false;  // the last records were made
  RecordList records_;
  // The index of the first record that is not in a batch yet.
  size_t first_ = 0;
  Offset next_offset_{0};
  BatchBuilder builder_;
};

// Add the records that fully describe one feature, broker or partition.
void add_feature_level(std::string_view name, int16_t level, RecordList& records);
void add_broker(const BrokerImage& broker, RecordList& records);
void add_partition(const TopicId& topic, PartitionIndex index, const PartitionImage& partition, RecordList& records);
void add_positions(const JournalPositions& positions, RecordList& records);  // adds nothing if there are none

}  // namespace ottla
