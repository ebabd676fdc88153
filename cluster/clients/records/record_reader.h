// Reads offset ranges of partitions for application threads. It ends when it has read all ranges, also where the last
// offsets have no records: because they are markers, belong to aborted transactions, or were compacted away.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>

#include "cluster/clients/records/polling.h"
#include "cluster/clients/records/record_columns.h"
#include "cluster/clients/records/shared_client.h"
#include "core/client/client_settings.h"
#include "core/protocol/record/decompression_scratch.h"

namespace ottla {

class RecordReader final : SharedClient::Observer {
 public:
  RecordReader(std::shared_ptr<SharedClient> client, const ClientSettings& settings);
  ~RecordReader() override;  // waiters get `closed`
  RecordReader(const RecordReader&) = delete;
  RecordReader& operator=(const RecordReader&) = delete;

  // Reads the partition from `start` on, up to `end` or for ever.
  void add(const TopicPartition& partition, Offset start, std::optional<Offset> end);

  // The next records of one partition. It does not wait; see polling.h.
  Result<PollOutcome, ClientError> poll(RecordColumns& records);
  // Adds an event once poll() has something to return.
  void notify_readable(Waiter waiter);

 private:
  void on_turn() override;
  void read(const CompletedFetch& fetched, RecordColumns& records);

  const std::shared_ptr<SharedClient> client_;
  std::mutex poll_mutex_;  // one thread at a time decodes; it is taken before the client's lock
  // The ends of the ranges that are not completely read yet. Changing them requires both locks.
  std::map<TopicPartition, std::optional<Offset>> ends_;
  // Guarded by the client's lock:
  Fetcher* fetcher_;
  Waiters waiting_;
  std::optional<ClientError> error_;  // it follows the good records that came before it
  // Guarded by poll_mutex_:
  DecompressionScratch scratch_;
};

}  // namespace ottla
