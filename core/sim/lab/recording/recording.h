// A recording while it is being made: the state with its changes, the records, and the sentences. The recorders of this
// folder write into it. docs/internals/playground.md specifies the result.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <ranges>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/sim/lab/lab_world.h"
#include "core/sim/lab/recording/state_object.h"

namespace ottla::sim {

enum class Layer : uint8_t {
  steps,
  metadata,
  batches,
  produce,
  replication,
  quorum,
  disk,
  fetch,
  groups,
  transactions
};
const char* name_of(Layer layer);

enum class Tone : uint8_t { neutral, good, bad };

// The cases in which a recording says that Kafka behaves differently.
enum class KafkaDifference : uint8_t {
  pushed_records,
  pushed_metadata,
  refused_port,
  broker_session,
  replica_lag,
  election_timeout,
  preferred_leader,
  quick_rebalance,
};

using RecordNumber = int64_t;  // from 1 on

inline auto all_nodes(const LabWorld& world) {
  return std::views::iota(1, static_cast<int32_t>(world.node_count()) + 1) |
         std::views::transform([](int32_t number) { return BrokerId(number); });
}

// "node 3", and "Node 3" for the beginning of a sentence.
std::string node_text(BrokerId node);
std::string capitalized(std::string text);

class Recording {
 public:
  // Sets the time of everything that follows. It never goes back.
  void advance_to(Duration now);
  [[nodiscard]] Duration now() const { return now_; }
  StateObject& state() { return state_; }

  // A record is known by its value, without the padding. It gets its number when it is first seen.
  RecordNumber record_number(std::string_view value);
  StateObject& record(RecordNumber number) { return state_["records"][number]; }
  [[nodiscard]] const std::string& value_of(RecordNumber number) const { return *values_[index_of(number)]; }
  [[nodiscard]] size_t record_count() const { return values_.size(); }
  // "record 4", "records 4 to 7" or "records 2, 5 and 8". There is at least one.
  [[nodiscard]] std::string records_text(const std::vector<RecordNumber>& numbers) const;

  // The text is a sentence without its full stop.
  void add_event(const char* kind, Layer layer, Tone tone, const std::string& text);
  // The first state is no change, so what its sample has said is no event.
  void forget_events() { events_.clear(); }
  [[nodiscard]] size_t event_count() const { return events_.size(); }
  void add_note(KafkaDifference difference);

  // Counts work that grows with the size of the simulation, in units of about a microsecond.
  void add_work(size_t units) { work_ += static_cast<int64_t>(units); }
  [[nodiscard]] int64_t work() const { return work_; }
  // Counts the bytes of the result.
  void add_size(size_t size) { size_ += size; }
  [[nodiscard]] size_t size() const { return size_; }

  // Adds the changes, the events and the notes to the result. Nothing may follow.
  void finish(JsonFields& result);

 private:
  static size_t index_of(RecordNumber number) { return static_cast<size_t>(number - 1); }
  void add(std::vector<JsonText>& list, JsonText item);
  void write_changes();

  Duration now_;
  StateObject state_;
  std::map<std::string, RecordNumber, std::less<>> numbers_;
  std::vector<const std::string*> values_;  // the keys of numbers_, in the order of their numbers
  std::vector<JsonText> changes_;
  std::vector<JsonText> events_;
  std::vector<JsonText> notes_;
  std::set<KafkaDifference> noted_;
  int64_t work_ = 0;
  size_t size_ = 0;
};

}  // namespace ottla::sim
