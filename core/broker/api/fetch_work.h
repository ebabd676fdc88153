// A Fetch request on its way to its answer. An attempt looks at the partitions; what they have is the answer when it is
// enough, and otherwise the request waits for more.
//
//   fetch_request.cc  what is asked for, and in which session
//   01_fetch.cc       an attempt, and when it is an answer
//   fetch_waiting.cc  how the request is parked and goes on
//   fetch_answer.cc   what the client is told
#pragma once

#include <cstdint>
#include <span>

#include "core/broker/fetch/fetch_read.h"
#include "core/broker/fetch/fetch_sessions.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/services.h"
#include "core/wire/messages/01_fetch.h"

namespace ottla {

class FetchWork {
 public:
  // What an attempt may go on waiting for, instead of answering. Records that have to be read from the disk first are
  // worth more time than the client gave: if it were answered without them, its next fetch would meet the same wait.
  enum class MayWait : uint8_t { for_records, for_disk, for_nothing };

  FetchWork(Services& services, RequestPtr request, const wire::FetchRequest& asked)
      : services_(&services), request_(std::move(request)), asked_(&asked) {}

  // Finds out what is asked for. False: the request was answered with an error.
  bool read_request();
  // Looks at the partitions, and answers if they have enough or if it may not wait. True: answered.
  bool attempt(MayWait may_wait);
  // Looks again at the partition of a log that moved, and leaves the others alone. True: an attempt would answer now.
  bool look_again(LogNumber log, MayWait may_wait);
  // Parks the request until there is more to find. In `overtime` the client's time no longer counts: the request
  // waits only for the disk or for a confirmation, and is answered when that wait ends.
  static void wait(FetchWork&& work, bool overtime);

  // --- For the request while it is parked
  [[nodiscard]] bool is_unsure() const { return unsure_count_ > 0; }
  [[nodiscard]] bool abandoned() const { return !request_->open(); }
  [[nodiscard]] bool late() const { return services_->now >= deadline(); }
  FetchSession* session() { return session_id_ != 0 ? services_->fetch_sessions->find(session_id_) : nullptr; }

 private:
  // A partition's part of the answer. Lies in the request's arena; the slice with its records lies in the scratch.
  struct Part {
    FetchItem* item = nullptr;  // in the request's arena or in the session, where it stays in place during an attempt
    wire::FetchResponse::Partition answer;
    int64_t size = 0;  // of the records
  };
  struct Watched {
    LogNumber log{0};
    uint32_t item = 0;
  };

  [[nodiscard]] bool by_id() const { return request_->version() >= kFetchByIdSince; }
  [[nodiscard]] Instant deadline() const;

  // fetch_request.cc
  [[nodiscard]] std::span<FetchItem> read_items();
  bool go_on_with_session();
  void forget_partitions(FetchSession& session);
  void answer_waiting_fetch(int32_t session_id);

  // 01_fetch.cc
  [[nodiscard]] FetchLimits whole_limits() const;
  [[nodiscard]] bool may_answer(MayWait may_wait) const;
  FetchRead look(FetchItem& item, FetchLimits& limits);
  bool add(FetchItem& item, FetchLimits& limits, bool always);
  void look_again(FetchItem& item);

  // fetch_waiting.cc
  bool watch_logs(std::span<LogNumber>& logs);

  // fetch_answer.cc
  void answer();
  void answer_error(ErrorCode error);
  void copy_small_slices(std::span<Part> parts);
  [[nodiscard]] const TopicImage* find_again(const Part& part) const;
  void count_metrics(std::span<const Part> parts);
  [[nodiscard]] int32_t tell_session(std::span<const Part> parts);
  std::span<wire::FetchResponse::Topic> group_by_topic(std::span<const Part> parts);
  std::span<wire::FetchResponse::NodeEndpoint> add_leader_hints(std::span<Part> parts);

  Services* services_;
  RequestPtr request_;
  const wire::FetchRequest* asked_;
  std::span<FetchItem> items_;  // what the request names: everything, unless it goes on with a session
  int32_t session_id_ = 0;      // of the session it goes on with; 0: none
  bool begins_session_ = false;

  // The attempt's parts of the answer.
  std::span<Part> parts_;
  size_t part_count_ = 0;

  // Sums over all partitions, each as it was when it was last looked at (FetchTally).
  int64_t found_ = 0;
  int64_t cold_count_ = 0;
  int64_t hopeful_count_ = 0;  // counts only without a session
  int64_t unsure_count_ = 0;
  bool refused_ = false;

  std::span<Watched> watched_;  // while parked without a session: which item reads which log, ordered by log
};

}  // namespace ottla
