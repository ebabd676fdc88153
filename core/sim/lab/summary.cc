#include "core/sim/lab/summary.h"

#include <algorithm>
#include <map>
#include <set>

#include "core/sim/lab/stored_log.h"

namespace ottla::sim {

namespace {

// No request takes longer to reach a log, unless its node is paused or slow.
constexpr Duration kInFlightTime = Duration::from_ms(10);

// With acks=0 a record counts as delivered when it is sent.
bool may_still_arrive(LabWorld& world, const LabProducer& producer, const LabProducer::Record& record) {
  if (producer.options().producer.acks != 0) return false;
  if (*record.completed + kInFlightTime > world.now()) return true;
  const PartitionImage* image = world.image()->find_partition(record.partition.topic, record.partition.partition);
  if (image == nullptr || image->leader == kNoBroker) return false;
  const SimMachine& leader = world.machine(image->leader);
  const bool is_late = world.state(image->leader) == LabWorld::NodeState::paused || leader.is_slow();
  return is_late && producer.client().has_unread_bytes(leader);
}

class Summary {
 public:
  explicit Summary(Lab& lab) : lab_(lab) {
    count_sent();
    count_stored();
    count_processed();
  }
  std::vector<Figure> figures() && { return std::move(figures_); }

 private:
  struct Origin {
    const LabProducer* producer;
    size_t index;
    [[nodiscard]] const LabProducer::Record& record() const { return producer->records()[index]; }
  };

  void add(const char* name, size_t count) { figures_.push_back({name, static_cast<double>(count)}); }
  void add(const char* name, Duration time) { figures_.push_back({name, ms_of(time)}); }
  // Null for the output of a worker.
  [[nodiscard]] const Origin* origin(const std::string& value) const {
    const auto found = origins_.find(value);
    return found == origins_.end() ? nullptr : &found->second;
  }

  void count_sent() {
    size_t acknowledged = 0;
    size_t failed = 0;
    size_t requests = 0;
    Duration longest;
    std::map<std::pair<std::string, std::string>, std::set<PartitionIndex>> partitions_of_keys;
    for (const LabProducer& producer : lab_.producers()) {
      acknowledged += producer.acknowledged_count();
      failed += producer.failed_count();
      requests += static_cast<size_t>(producer.request_count());
      for (size_t i = 0; i < producer.records().size(); ++i) {
        origins_.emplace(producer.value(i), Origin{&producer, i});
        const LabProducer::Record& record = producer.records()[i];
        if (!record.completed || record.error != ErrorCode::none) continue;
        longest = std::max(longest, *record.completed - record.sent);
        if (record.key) partitions_of_keys[{record.partition.topic, *record.key}].insert(record.partition.partition);
      }
    }
    add("sent", origins_.size());
    add("acknowledged", acknowledged);
    add("failed", failed);
    add("waiting", origins_.size() - acknowledged - failed);
    add("lost", lab_.table("lost")->size());
    add("requests", requests);
    add("acknowledgement_ms", longest);
    const auto is_split = [](const auto& key) { return key.second.size() > 1; };
    add("split_keys", static_cast<size_t>(std::ranges::count_if(partitions_of_keys, is_split)));
  }

  void count_stored() {
    size_t stored = 0;
    size_t deleted = 0;
    size_t reordered = 0;
    size_t invoices = 0;
    for (const TopicHistory& history : lab_.histories()) {
      const TopicPartition& partition = history.partition();
      std::set<std::string> values;
      std::map<std::string, size_t> latest;  // by the name of the producer
      for (const StoredRecord& record : read_stored_log(lab_.world(), lab_.serving_node(partition), partition)) {
        if (record.kind != StoredRecord::Kind::record) continue;
        ++stored;
        const bool is_first_copy = values.insert(record.value).second;
        if (const Origin* from = origin(record.value)) {
          size_t& index = latest[from->producer->name()];
          if (is_first_copy && from->index < index) ++reordered;
          index = std::max(index, from->index);
        } else if (record.status == StoredRecord::Status::committed) {
          ++invoices;
        }
      }
      deleted += deleted_count(history, values);
    }
    add("stored", stored);
    add("deleted", deleted);
    add("duplicates", lab_.table("duplicates")->size());
    add("reordered", reordered);
    add("invoices", invoices);
  }

  // A record that is missing below the log's last one was removed on purpose, and so was one below the log start.
  size_t deleted_count(const TopicHistory& history, const std::set<std::string>& stored) {
    const TopicPartition& partition = history.partition();
    size_t count = 0;
    size_t missing = 0;
    const Offset start = lab_.world().log_start(lab_.serving_node(partition), partition);
    for (const auto& [offset, value] : history.leader_log().records()) {
      if (value.empty()) continue;
      if (offset < start) {
        ++count;
      } else if (stored.contains(value)) {
        count += std::exchange(missing, 0);
      } else {
        ++missing;
      }
    }
    return count;
  }

  void count_processed() {
    size_t processed = 0;
    size_t out_of_order = 0;
    size_t from_followers = 0;
    size_t idle = 0;
    size_t failed = 0;
    Duration longest;
    for (const auto& member : lab_.members()) {
      if (member->state() == LabMember::State::failed) ++failed;
      if (member->state() == LabMember::State::running && member->consumer()->progress().empty()) ++idle;
      std::map<std::pair<const LabProducer*, std::string>, size_t> latest;
      std::set<std::string> seen;
      for (const LabMember::ProcessedRecord& record : member->processed()) {
        ++processed;
        if (record.is_from_follower) ++from_followers;
        const Origin* from = origin(record.value);
        if (from == nullptr || !seen.insert(record.value).second) continue;
        longest = std::max(longest, record.at - from->record().sent);
        if (!record.key) continue;
        size_t& index = latest[{from->producer, *record.key}];
        if (from->index < index) ++out_of_order;
        index = std::max(index, from->index);
      }
    }
    add("processed", processed);
    add("out_of_order", out_of_order);
    add("from_followers", from_followers);
    add("processing_ms", longest);
    add("idle_consumers", idle);
    add("failed_consumers", failed);
  }

  Lab& lab_;
  std::map<std::string, Origin> origins_;  // by the record's value
  std::vector<Figure> figures_;
};

}  // namespace

bool is_lost(LabWorld& world, const LabProducer& producer, size_t index, const LeaderLog& log) {
  const LabProducer::Record& record = producer.records()[index];
  if (!record.completed || record.error != ErrorCode::none) return false;
  return !log.contains(producer.value(index)) && !may_still_arrive(world, producer, record);
}

std::vector<Figure> summarize(Lab& lab) { return Summary(lab).figures(); }

}  // namespace ottla::sim
