// The end of a life of records: reads everything, and compares it with what was promised.
#include <algorithm>

#include "core/sim/world/workloads/record_workload.h"
#include "core/sim/world/invariants/stored_replica.h"

namespace ottla::sim {

void RecordWorkload::check() {
  SimClient& client = world_.add_client("examiner");
  check_answers();
  check_topics(client);
  if (reassigner_.has_value()) check_reassignments();
  for (const TopicPartition& partition : invariants_.partitions()) {
    const bool standing = std::find(partitions_.begin(), partitions_.end(), partition) != partitions_.end();
    if (standing || topic_clients_.front().there().contains(partition.topic)) check_partition(client, partition);
    if (violation()) return;
  }
}

void RecordWorkload::check_partition(SimClient& client, const TopicPartition& partition) {
  WholePartition whole;
  // Retention may delete the first records of an expiring log while they are read.
  for (int attempt = 0; attempt < 20; ++attempt) {
    whole = read_all(world_, client, invariants_, partition, kPatience);
    if (whole.trouble != error_name(ErrorCode::offset_out_of_range)) break;
  }
  check_answers();
  if (!whole.trouble.empty()) return invariants_.report_violation(partition.text() + " cannot be read: " + whole.trouble);
  invariants_.check_at_the_end(partition, whole.start, whole.end, whole.content);
  check_replicas(partition, whole.start, whole.end);
  for (const VerifiableConsumer& reader : readers_) {
    if (!reader.reads(partition)) continue;
    const std::string what = "a reader does not get the last records of " + partition.text() + ", up to " +
                             std::to_string(whole.end.value());
    wait([&] { return reader.has_read(partition, whole.end); }, what.c_str());
  }
}

// All copies are in sync, so each has everything below the high watermark. Compaction and retention work on each by
// itself.
void RecordWorkload::check_replicas(const TopicPartition& partition, Offset start, Offset end) {
  if (!is_cluster() || partition.topic == kCompacted || partition.topic == kExpiring) return;
  std::vector<StoredReplica> replicas;
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    if (monitor_.is_on(node, partition)) replicas.push_back(read_stored_replica(world_.machine(node), partition));
  }
  const Offset different = first_difference(replicas, start, end);
  if (different >= Offset(0)) {
    invariants_.report_violation(partition.text() + " at " + std::to_string(different.value()) +
                    ": its copies have different batches");
  }
}

void RecordWorkload::check_reassignments() {
  for (const auto& [partition, replicas] : reassigner_->wanted()) {
    const PartitionImage* now = monitor_.find(partition);
    if (now != nullptr && std::ranges::equal(now->replicas(), replicas)) continue;
    return invariants_.report_violation(partition.text() + " is not on the brokers that it was moved to");
  }
}

// Checks that created topics exist, and deleted ones do not.
void RecordWorkload::check_topics(SimClient& client) {
  ClientMetadata& metadata = client.client().metadata();
  const auto& there = topic_clients_.front().there();
  const auto& gone = topic_clients_.front().gone();
  for (const std::string& topic : there) metadata.want(topic);
  for (const std::string& topic : gone) metadata.want(topic);
  client.changed();
  const auto known = [&](const std::string& topic) { return metadata.find(topic) != nullptr; };
  if (!wait(
          [&] {
            return std::all_of(there.begin(), there.end(), known) && std::all_of(gone.begin(), gone.end(), known);
          },
          "the metadata of some topics does not come"))
    return;
  for (const std::string& topic : there) {
    if (metadata.find(topic)->error != ErrorCode::none) invariants_.report_violation("topic " + topic + " was created and is lost");
  }
  for (const std::string& topic : gone) {
    if (metadata.find(topic)->error != ErrorCode::unknown_topic_or_partition)
      invariants_.report_violation("topic " + topic + " was deleted and still exists");
  }
}

}  // namespace ottla::sim
