#include "cluster/client/record_reader.h"

#include <utility>

namespace ottla {
RecordReader::RecordReader(std::shared_ptr<SharedClient> client, const ClientSettings& settings)
    : client_(std::move(client)) {
  FetcherOptions options = settings.fetcher();
  options.reset.reset();     // the caller has named the offsets
  options.sessions = false;  // an incremental fetch response omits a partition that has no more records
  const SharedClient::Locked locked = client_->lock();
  fetcher_ = &locked->add_fetcher(options);
  locked.add_observer(*this);
}

RecordReader::~RecordReader() {
  const SharedClient::Locked client = client_->lock();
  client.remove_observer(*this);
  for (const auto& [queue, tag] : waiting_) queue->add(tag, ErrorCode::closed, {});
  for (const auto& [partition, end] : ends_) fetcher_->remove(partition);
  client->remove(*fetcher_);
}

void RecordReader::add(const TopicPartition& partition, Offset start, std::optional<Offset> end) {
  if (end.has_value() && *end <= start) return;
  const SharedClient::Locked client = client_->lock();
  ends_[partition] = end;
  fetcher_->assign(partition, start, end);
  client.wake();
}

Result<RecordReader::Outcome, ClientError> RecordReader::poll(RecordColumns& records, Instant deadline) {
  records = RecordColumns();
  if (error_) return Failure(*std::exchange(error_, std::nullopt));
  while (!ends_.empty()) {
    CompletedFetch fetched;
    {
      SharedClient::Locked client = client_->lock();
      while (!next(fetched)) {
        if (!client.await_activity(deadline)) return Outcome::none_yet;
      }
      client.wake();  // the fetch buffer has space again
    }
    OTTLA_TRY(const bool any, read(fetched, records));
    if (any) return Outcome::records;
  }
  return Outcome::end;
}

void RecordReader::notify_readable(std::shared_ptr<EventQueue> queue, uint64_t tag) {
  const SharedClient::Locked client = client_->lock();
  if (ends_.empty()) return queue->add(tag, ErrorCode::none, {});
  waiting_.emplace_back(std::move(queue), tag);
  on_turn();
}

void RecordReader::on_turn() {
  if (waiting_.empty()) return;
  if (!prefetched_) {
    CompletedFetch fetched;
    if (!fetcher_->take(fetched)) return;
    prefetched_ = std::move(fetched);
  }
  for (const auto& [queue, tag] : waiting_) queue->add(tag, ErrorCode::none, {});
  waiting_.clear();
}

bool RecordReader::next(CompletedFetch& fetched) {
  if (!prefetched_) return fetcher_->take(fetched);
  fetched = *std::exchange(prefetched_, std::nullopt);
  return true;
}

Result<bool, ClientError> RecordReader::read(const CompletedFetch& fetched, RecordColumns& records) {
  const auto range = ends_.find(fetched.partition);
  if (range == ends_.end()) return false;  // it was fetched beyond the end
  auto is_read = read_columns(fetched, range->second, scratch_, records);
  if (!is_read.ok() && records.size() == 0) return Failure(std::move(is_read).error());
  if (!is_read.ok()) {
    error_ = std::move(is_read).error();
  } else if (*is_read) {
    const SharedClient::Locked client = client_->lock();
    fetcher_->remove(fetched.partition);
    ends_.erase(range);
  }
  return records.size() > 0;
}

}  // namespace ottla
