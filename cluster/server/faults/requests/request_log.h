// What clients have sent to the nodes of a cluster, and what they were answered. It belongs to the nodes' loop.
//
// The log keeps no keys or values of records, no fields of bytes, and no values of settings that may be secret.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/server/faults/requests/rules.h"

namespace ottla::intercept {

enum class Outcome : uint8_t {
  pending,
  answered,
  unacknowledged,  // Produce with acks=0
  request_lost,    // the connection closed, and no handler got the request
  response_lost,   // the connection closed, and a handler got it
};

struct LoggedRequest {
  struct Target {
    std::string group;
    std::string topic;
    std::optional<int32_t> partition;
  };

  Timestamp time;
  BrokerId node = kNoBroker;
  std::string client_id;
  int16_t api_key = 0;
  int16_t version = 0;
  std::vector<Target> targets;
  std::vector<std::string> faults;
  std::string request;  // JSON; empty if it is larger than limits::kLoggedMessageSizeMax

  Outcome outcome = Outcome::pending;
  Duration duration;
  std::vector<ErrorCode> errors;
  std::string response;  // as `request`; also empty if there is none

  [[nodiscard]] bool has_failed() const { return !errors.empty() || outcome >= Outcome::request_lost; }
};

class RequestLog {
 public:
  using Number = uint64_t;

  [[nodiscard]] bool is_enabled() const { return is_enabled_; }
  void set_enabled(bool is_enabled) { is_enabled_ = is_enabled; }
  void clear();

  Number add(const Request& request, BrokerId node, Timestamp time, const std::vector<RulePtr>& faults);
  // Does nothing if the entry is gone. The response may be null.
  void complete(Number number, const Request& request, void* response, Outcome outcome, Duration duration);

  // In the order of arrival.
  [[nodiscard]] const std::deque<LoggedRequest>& entries() const { return entries_; }
  // Entries that were evicted since the last clear().
  [[nodiscard]] uint64_t dropped_count() const { return dropped_count_; }

 private:
  void trim();

  bool is_enabled_ = false;
  std::deque<LoggedRequest> entries_;
  Number first_ = 0;
  size_t size_ = 0;
  uint64_t dropped_count_ = 0;
};

// The last distinct errors that clients were given. They are kept also while the log is off.
class ClientErrors {
 public:
  struct Entry {
    // The time of the last response with this error.
    Timestamp time;
    BrokerId node;
    std::string client_id;
    int16_t api_key;
    ErrorCode error;
    // The number of responses with this error.
    uint64_t count = 1;
  };

  // Some responses must be decoded to find their errors, so nothing is kept before the first call of this.
  void restart() {
    is_enabled_ = true;
    entries_.clear();
  }
  [[nodiscard]] bool is_enabled() const { return is_enabled_; }
  void add(Entry entry);
  [[nodiscard]] const std::deque<Entry>& entries() const { return entries_; }  // the newest is last

 private:
  bool is_enabled_ = false;
  std::deque<Entry> entries_;
};

}  // namespace ottla::intercept
