// The producer's lane for one partition. Only the producer's own files include this.
#pragma once

#include <limits>

#include "core/client/producer.h"

namespace ottla {

struct Producer::Batch {
  uint64_t number = 0;
  BytesBuffer bytes;
  std::vector<uint64_t> tokens;
  size_t counted_size = 0;  // its share of the outbox's size
  Instant created;
  Sequence sequence = kNoSequence;
  bool sent = false;           // it is in flight
  bool maybe_written = false;  // it was sent before, and may be stored
};

struct Producer::PartitionQueue {
  TopicPartition partition;
  BatchBuilder builder;
  Batch open;  // gathers records; it is in use if it has tokens
  std::deque<Batch> batches;
  // What a waiting batch may grow to. The broker's limit is not known until it refuses one.
  size_t waiting_size_max = std::numeric_limits<size_t>::max();
  size_t in_flight_count = 0;  // batches in flight: the first ones of the outbox
  // Who has the batches in flight. A new leader gets none before the old one has answered: a broker remembers only so
  // many batches of a producer, and would not know the ones that come again.
  BrokerId sent_to = kNoBroker;
  ProducerIdentity identity;  // the producer id of the lane's sequences
  Sequence next_sequence{0};
  bool first_batch_acked = false;  // the broker has stored a batch of it
  // After a failure: to keep the order, nothing is sent before everything in flight was answered.
  bool muted = false;
  // The sequences have a gap. The lane gets a new producer id once nothing is in flight.
  bool needs_sequence_reset = false;
  bool flushing = false;
  Instant not_before;
};

}  // namespace ottla
