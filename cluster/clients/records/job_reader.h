// A worker of a queue, for application threads: a share consumer that decodes jobs into columns.
// core/client/share/share_consumer.h describes fetches, locks and acknowledgements. Any thread may call any method,
// and none waits; see polling.h.
//
// Before it joins a group that does not exist yet, it gives the group the client's auto.offset.reset and
// isolation.level. A share group has those as settings of its own.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/future.h"
#include "cluster/clients/records/polling.h"
#include "cluster/clients/records/record_columns.h"
#include "core/client/client_settings.h"
#include "core/client/share/share_consumer.h"

namespace ottla {

class JobReader final : SharedClient::Observer {
 public:
  struct Options {
    std::string group;
    std::vector<std::string> topics;
    bool is_unbounded = true;  // false: it ends when the group has finished all that was there at the first take()
    std::function<void(const std::string&)> warn{};  // called on the client's thread
  };

  JobReader(std::shared_ptr<SharedClient> client, const ClientSettings& settings, Options options);
  // Without close() the jobs whose outcomes were not sent yet come again. Waiters get `closed`.
  ~JobReader() override;
  JobReader(const JobReader&) = delete;
  JobReader& operator=(const JobReader&) = delete;

  // The next jobs of one partition. It acquires only so many that it holds at most `held_max`. If it has none, it
  // keeps asking for them, until a call with a `held_max` of 0.
  Result<PollOutcome, ClientError> take(int32_t held_max, RecordColumns& jobs);
  void notify_readable(Waiter waiter);  // after a take() without jobs: it has something to return
  // It has no effect on a job that the worker does not hold.
  void finish(const TopicPartition& partition, Offset offset, ShareConsumer::Outcome outcome,
              std::string_view reason = {});
  [[nodiscard]] bool holds(const TopicPartition& partition, Offset offset) const;
  // The event comes when the outcomes so far are confirmed. It is an error if a job was lost since the last commit.
  void commit(Waiter waiter);
  // Sends the outcomes, releases the other jobs, and leaves the group. A failure is only a warning.
  void close(Duration timeout, Waiter waiter);

 private:
  void on_turn() override;
  void request(int32_t held_max);
  [[nodiscard]] bool is_readable() const;
  [[nodiscard]] bool is_at_end() const { return ends_ && ends_->empty() && !consumer_->is_fetching(); }
  void warn(std::string text);

  // The admin operations, one at a time.
  void start_next_step();
  template <class T, class Then>
  void run_step(const admin::Future<T>& step, Then then);
  void prepare_group();
  void find_ends();
  void check_ends();

  const std::shared_ptr<SharedClient> client_;
  const Options options_;
  const GroupConsumerOptions settings_;
  // Guarded by the lock of client_:
  ShareConsumer* consumer_ = nullptr;
  admin::Scheduler* scheduler_ = nullptr;
  DecompressionScratch scratch_;
  int32_t held_max_ = 0;  // 0: the caller wants no jobs now
  bool is_step_running_ = false;
  bool is_group_prepared_ = false;
  bool has_warned_of_dead_letters_ = false;
  bool is_closing_ = false;
  std::optional<std::map<TopicPartition, Offset>> ends_;  // that the group has not reached yet
  std::optional<ClientError> error_;
  Waiters waiting_;  // for notify_readable()
  Waiters close_waiters_;
  std::shared_ptr<bool> is_alive_ = std::make_shared<bool>(true);  // for steps that end after its destruction
};

}  // namespace ottla
