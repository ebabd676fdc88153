#include "cluster/clients/records/record_reader.h"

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
  waiting_.notify(ErrorCode::closed);
  for (const auto& [partition, end] : ends_) fetcher_->remove(partition);
  client->remove(*fetcher_);
}

void RecordReader::add(const TopicPartition& partition, Offset start, std::optional<Offset> end) {
  if (end.has_value() && *end <= start) return;
  const std::lock_guard polling(poll_mutex_);
  const SharedClient::Locked client = client_->lock();
  ends_[partition] = end;
  fetcher_->assign(partition, start, end);
  client.wake();
}

Result<PollOutcome, ClientError> RecordReader::poll(RecordColumns& records) {
  const std::lock_guard polling(poll_mutex_);
  records = RecordColumns();
  while (records.size() == 0) {
    CompletedFetch fetched;
    {
      const SharedClient::Locked client = client_->lock();
      if (error_) return Failure(*std::exchange(error_, std::nullopt));
      if (ends_.empty()) return PollOutcome::end;
      if (!fetcher_->take(fetched)) return PollOutcome::none_yet;
      client.wake();  // the fetch buffer has space again
    }
    read(fetched, records);
  }
  return PollOutcome::records;
}

void RecordReader::notify_readable(Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  waiting_.add(std::move(waiter));
  on_turn();
}

void RecordReader::on_turn() {
  if (!waiting_.empty() && (error_ || ends_.empty() || fetcher_->has_buffered())) waiting_.notify(ErrorCode::none);
}

void RecordReader::read(const CompletedFetch& fetched, RecordColumns& records) {
  const auto range = ends_.find(fetched.partition);
  if (range == ends_.end()) return;  // it was fetched beyond the end
  auto is_read = read_columns(fetched, range->second, scratch_, records);
  if (is_read.ok() && !*is_read) return;
  const SharedClient::Locked client = client_->lock();
  if (is_read.ok()) {
    fetcher_->remove(fetched.partition);
    ends_.erase(range);
  } else {
    error_ = client.explain(std::move(is_read).error(), {"read", fetched.partition.topic});
  }
  on_turn();
}

}  // namespace ottla
