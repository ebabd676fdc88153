// The share session of a consumer at one leader. It has one request in flight at most. It holds the locks of the records
// that it has acquired, renews them, and sends their acknowledgements.
//
// The locks end with the session, and the session ends with its connection. So an acknowledgement is never sent twice:
// if it fails, its records are reported as lost, and the group delivers them again.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/client/consumer/fetcher.h"
#include "core/client/membership/membership.h"
#include "core/client/share/held_records.h"
#include "core/protocol/wire/messages/78_share_fetch.h"

namespace ottla {

struct ShareConsumerOptions {
  MemberOptions member;                       // the group, the member id, the topics and the rack
  FetcherOptions fetcher{};                   // wait_max, bytes_max, checks_crcs and retry_backoff
  Duration hold_max = Duration::from_s(300);  // max.poll.interval.ms: a record that is held for so long is released
};

// What one response has acquired in one partition. The batches may contain other records, too.
struct AcquiredFetch {
  BrokerId leader;
  CompletedFetch fetched;
  std::vector<wire::ShareFetchResponse::AcquiredRecords> ranges;  // they ascend
};

// Records that the consumer holds no more, although no acknowledgement of its caller was confirmed.
struct LostRecords {
  TopicPartition partition;
  Offset first;
  int64_t count;
  ErrorCode error;
  std::string_view reason;  // a static text
};

// Records that are dead after an acknowledgement, in a group without a dead-letter topic. Only Ottla reports them.
struct DroppedRecords {
  TopicPartition partition;
  int64_t count;
  Offset last;
  std::string reason;  // that the caller has given for the last one
};

class LeaderSession {
 public:
  static constexpr wire::Version kVersion = 2;  // the first with renewals and an exact limit of records

  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void on_acquired(AcquiredFetch acquired) = 0;
    virtual void on_lost(const LostRecords& lost) = 0;
    virtual void on_dropped(DroppedRecords dropped) = 0;
    // A request or one of its partitions has failed. The topic is empty for the whole request.
    virtual void on_error(ErrorCode error, std::string_view topic) = 0;
  };
  using Partitions = std::map<TopicPartition, TopicId>;

  // `leader` is the id of a connection that nobody else uses (ClientNetwork::on_channel).
  LeaderSession(ClientNetwork& network, const ShareConsumerOptions& options, Listener& listener, BrokerId leader)
      : network_(network), options_(options), listener_(listener), leader_(leader) {}
  LeaderSession(const LeaderSession&) = delete;
  LeaderSession& operator=(const LeaderSession&) = delete;

  // Whether fetch() may be called. It connects if necessary.
  bool can_fetch();
  // Acquires up to `count_max` records. The request carries the pending acknowledgements, and does not wait then, so
  // that they are confirmed at once.
  void fetch(const Partitions& wanted, int32_t count_max, Duration wait);

  // Returns how many records of the range it held. `sequence` rises from call to call.
  int64_t acknowledge(const TopicPartition& partition, Offset first, Offset end, HeldRecords::Outcome outcome,
                      uint64_t sequence, std::string_view reason = {});
  // Whether all acknowledgements up to this one are confirmed or have failed.
  [[nodiscard]] bool has_settled(uint64_t sequence) const { return sequence < std::min(first_unsent_, first_sent_); }
  // Sends the pending acknowledgements in a request of their own, if they are due or `at_once` is set.
  void flush(bool at_once);
  // Works towards the end of the session. True: only the connection remains to be closed.
  bool close();
  // Forgets the session, and reports its records as lost.
  void reset(ErrorCode error);

  [[nodiscard]] bool holds(const TopicPartition& partition, Offset offset) const;
  [[nodiscard]] int64_t held_count() const;
  [[nodiscard]] bool is_connected() const { return network_.version_for<wire::ShareFetchRequest>(leader_).has_value(); }
  [[nodiscard]] bool is_fetching() const { return in_flight_ == Request::fetch; }
  [[nodiscard]] bool is_lingering() const { return network_.now() < flush_at_ && flush_at_ != Instant::never(); }
  [[nodiscard]] bool awaits_response() const { return in_flight_.has_value(); }

  // Notices a lost connection, and renews, releases and expires locks.
  void tick();
  [[nodiscard]] Instant next_deadline() const;

 private:
  static constexpr uint64_t kNoSequence = UINT64_MAX;
  enum class Request : uint8_t { fetch, acknowledge, renew, close };
  struct Partition {
    TopicId topic_id;
    bool is_in_session = false;
    bool is_wanted = false;  // by the last fetch
    HeldRecords held{};
    std::vector<HeldRecords::Acknowledgement> sent{};  // in the request in flight
  };
  using Entry = std::map<TopicPartition, Partition>::value_type;

  bool can_send() { return !in_flight_ && network_.ready(leader_); }
  void stage_acknowledgements();
  void stage_renewals();
  void send_acknowledge(Request kind);
  template <class Message>
  void add_topics(Message& request, wire::Arena& arena, bool fetches);
  template <class Response, class Message>
  void send(Request kind, Message& request, Duration wait);
  template <class Response>
  void on_response(const ClientResponse& raw_response);
  void on_acknowledged(Entry& entry, ErrorCode error, Request kind);
  void report_dropped(const Entry& entry, int64_t count, Offset last);
  void on_fetched(Entry& entry, const wire::ShareFetchResponse::Partition& data, const Bytes& frame);
  Entry* find(const TopicId& topic_id, int32_t index);
  void check_locks(Entry& entry);
  void lose_sent(Entry& entry, ErrorCode error);
  void lose_all(Entry& entry, ErrorCode error);
  void back_off(ErrorCode error, std::string_view topic);

  ClientNetwork& network_;
  const ShareConsumerOptions& options_;
  Listener& listener_;
  const BrokerId leader_;
  std::map<TopicPartition, Partition> partitions_;
  // The session epoch of the next request. Epoch 0 opens a session.
  int32_t epoch_ = 0;
  std::optional<Request> in_flight_;
  uint64_t first_unsent_ = kNoSequence;
  uint64_t first_sent_ = kNoSequence;
  Duration lock_duration_ = Duration::from_s(30);  // as the leader last reported it
  Instant flush_at_ = Instant::never();
  Instant renew_at_ = Instant::never();
  // The next fetch is not sent before this time.
  Instant not_before_;
};

}  // namespace ottla
