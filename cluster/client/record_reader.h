// Reads offset ranges of partitions for an application thread. It ends when it has read all ranges, also where the last
// offsets have no records: because they are markers, belong to aborted transactions, or were compacted away.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/client/event_queue.h"
#include "cluster/client/record_columns.h"
#include "cluster/client/shared_client.h"
#include "core/client/client_settings.h"
#include "core/record/decompression_scratch.h"

namespace ottla {

class RecordReader final : SharedClient::Observer {
 public:
  RecordReader(std::shared_ptr<SharedClient> client, const ClientSettings& settings);
  ~RecordReader() override;  // waiters get `closed`
  RecordReader(const RecordReader&) = delete;
  RecordReader& operator=(const RecordReader&) = delete;

  // Reads the partition from `start` on, up to `end` or for ever.
  void add(const TopicPartition& partition, Offset start, std::optional<Offset> end);

  enum class Outcome : uint8_t { records, none_yet, end };
  // The next records of one partition. Waits for them until the deadline.
  Result<Outcome, ClientError> poll(RecordColumns& records, Instant deadline);
  // Adds an event with the tag once poll() has something to return. The caller must have reserved a slot in the queue.
  void notify_readable(std::shared_ptr<EventQueue> queue, uint64_t tag);

 private:
  void on_turn() override;
  bool next(CompletedFetch& fetched);
  // Returns whether it has read any record.
  Result<bool, ClientError> read(const CompletedFetch& fetched, RecordColumns& records);

  const std::shared_ptr<SharedClient> client_;
  std::map<TopicPartition, std::optional<Offset>> ends_;  // of the ranges that are not read yet
  // Guarded by the client's lock:
  Fetcher* fetcher_;
  std::optional<CompletedFetch> prefetched_;
  std::vector<std::pair<std::shared_ptr<EventQueue>, uint64_t>> waiting_;  // for notify_readable()
  std::optional<ClientError> error_;  // for the next poll(), because good records came before it
  DecompressionScratch scratch_;
};

}  // namespace ottla
