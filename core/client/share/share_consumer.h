// Reads topics as a member of a share group (KIP-932). The caller asks for records, takes them, and acknowledges each.
//
//   consumer.request(10);
//   ...
//   consumer.take(scratch, [&](const TopicPartition& partition, const RecordView& record, int16_t count) { ... });
//   consumer.acknowledge(partition, offset, ShareConsumer::Outcome::accept);
//
// It fetches only on request, and from one leader at a time. A record that is fetched ahead would lie idle here while
// other members have nothing to do, and giving it back would cost it a delivery attempt on Apache Kafka.
//
// It renews locks at half their duration, for up to max.poll.interval.ms.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/client/consumer/group_consumer.h"
#include "core/client/membership/share_group_protocol.h"
#include "core/client/share/leader_session.h"

namespace ottla {

class ShareConsumer final : LeaderSession::Listener {
 public:
  using Outcome = HeldRecords::Outcome;
  using Visitor = std::function<void(const TopicPartition&, const RecordView&, int16_t delivery_count)>;

  ShareConsumer(ClientNetwork& network, ClientMetadata& metadata, ClientAdmin& admin, ShareConsumerOptions options);
  ShareConsumer(const ShareConsumer&) = delete;
  ShareConsumer& operator=(const ShareConsumer&) = delete;

  // Fetches until some records have come, but only so many that it holds at most `held_max`. 0 ends the request. The
  // first request joins the group.
  void request(int32_t held_max);
  // Whether a fetch may still bring records.
  [[nodiscard]] bool is_fetching() const;
  [[nodiscard]] bool has_records() const { return !buffer_.empty(); }
  // Visits the next records of one partition. It visits none if their locks were lost meanwhile. Records that cannot be
  // decoded are released, and cause an error.
  void take(DecompressionScratch& scratch, const Visitor& visit);
  [[nodiscard]] bool has_error() const { return error_.code != ErrorCode::none; }
  // Returns the error that ended the request, once.
  ConsumerError take_error() { return std::exchange(error_, {}); }
  // The caller must take them regularly.
  std::vector<LostRecords> take_lost() { return std::exchange(lost_, {}); }
  std::vector<DroppedRecords> take_dropped() { return std::exchange(dropped_, {}); }

  // False if it does not hold the record. The reason is cut to limits::kRecordErrorSizeMax bytes.
  bool acknowledge(const TopicPartition& partition, Offset offset, Outcome outcome, std::string_view reason = {});
  [[nodiscard]] bool holds(const TopicPartition& partition, Offset offset) const;
  // Whether a tick is due soon to send acknowledgements. It will see those that follow, too.
  [[nodiscard]] bool is_lingering() const;
  // Sends the acknowledgements so far, and calls `done` when each is confirmed or has failed. The error is that of the
  // first records that were lost since the last commit.
  void commit(std::function<void(ErrorCode)> done) { commits_.push_back({sequence_, std::move(done)}); }
  // Sends the acknowledgements, releases all other records, and leaves the group. It gives up after the timeout.
  // The records that the caller has not taken are released as unstarted.
  void close(Duration timeout);
  // Closes its connections at once.
  void abandon();
  [[nodiscard]] bool is_closed() const { return is_closed_; }
  [[nodiscard]] bool awaits_response() const;

  void tick();
  [[nodiscard]] Instant next_deadline() const;

 private:
  struct Commit {
    uint64_t sequence;
    std::function<void(ErrorCode)> done;
  };
  using Leaders = std::map<BrokerId, LeaderSession::Partitions>;

  void on_acquired(AcquiredFetch acquired) override;
  void on_lost(const LostRecords& lost) override;
  void on_dropped(DroppedRecords dropped) override { dropped_.push_back(std::move(dropped)); }
  void on_error(ErrorCode error, std::string_view topic) override;
  void fail(ErrorCode error, const std::string& what);
  void check_membership();
  Leaders find_leaders();
  void fetch();
  [[nodiscard]] Duration fetch_wait(size_t leader_count, bool holds_records) const;
  void complete_commits();
  void continue_close();

  const ShareConsumerOptions options_;
  ClientNetwork& network_;
  ClientMetadata& metadata_;
  CoordinatorClient coordinator_;
  ShareGroupProtocol member_{coordinator_};
  const ClientChannel channel_;
  std::map<BrokerId, LeaderSession> sessions_;  // by their ids on that channel
  bool has_started_ = false;
  // The maximum number of records to hold for the caller's open request, or 0 if there is none.
  int32_t held_max_ = 0;
  std::deque<AcquiredFetch> buffer_;

  BrokerId current_leader_ = kNoBroker;
  // At this time the consumer moves on to the next leader, even if the current one has more records.
  Instant turn_ends_at_;
  size_t empty_fetches_ = 0;  // in a row, with the one in flight

  // The sequence number of the last acknowledgement.
  uint64_t sequence_ = 0;
  std::deque<Commit> commits_;
  ErrorCode commit_error_ = ErrorCode::none;
  std::vector<LostRecords> lost_;
  std::vector<DroppedRecords> dropped_;
  ConsumerError error_;
  Instant close_deadline_ = Instant::never();
  bool is_closed_ = false;
};

}  // namespace ottla
