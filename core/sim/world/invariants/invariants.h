// Checks the records of a world: compares what brokers acknowledged with what clients read. The other checkers report
// their violations here, too.
//
// Every record has a number in its value, and a tombstone in a header. So a record that is read tells which one it is, whether it is whole, and
// where it belongs. What must hold:
//
//   * a consumer gets only records that were written to that partition, with unaltered value, key and timestamp;
//   * a record that was read or acknowledged at an offset stays there: no other record comes to that offset, and the
//     same record comes to no other one;
//   * a record that its producer calls not stored is never read;
//   * the records of each producer are in the order of writing;
//   * a client puts all records with the same key into the same partition of a topic, so they are in that order, too;
//   * in the end every acknowledged record is there, and the offsets have no gap.
//
// A power cut may take unsynced records from `replicated` partitions: the last ones, but none from the middle. It takes
// nothing from `persisted` partitions.
//
// A log starts at most at the offset up to which a client requested a deletion; if it expires, anywhere. Nothing
// below its start is served, and everything above is there. No crash undoes an acknowledged deletion. A compacted
// partition has the newest record of each key, and lacks a record only if there is a newer one of its key. A tombstone
// may be gone, but only together with all older records of its key.
//
// Only the first violation is kept, because later ones may be its consequences.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/client/consumer/fetcher.h"
#include "core/client/producer/producer.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/record/batch_builder.h"
#include "core/sim/world/invariants/exemption.h"

namespace ottla::sim {

using RecordNumber = uint64_t;

class Invariants {
 public:
  explicit Invariants(uint64_t seed) : seed_(seed) {}

  struct TopicPolicy {
    bool persisted = true;
    bool compacted = false;       // all its records have keys
    bool has_tombstones = false;  // some records delete their key, and each key is used only for a while
    bool expires = false;         // retention may delete any number of the first records
    bool transactional = false;   // there are markers between the records
    bool unclean = false;         // an unclean election may take any record, and give its offset to another
  };
  void add_topic(const std::string& topic, const TopicPolicy& policy) { policies_[topic] = policy; }

  [[nodiscard]] static std::string key_of(const TopicPolicy& policy, RecordNumber number);

  // Makes the timestamps of all records older, as those of a backfill are. To be called before the first write.
  void backdate_records(Duration age) { record_age_ = age; }

  using Content = std::map<Offset, RecordNumber>;

  // Fills in the next record of a producer. Its bytes stay valid until the next call.
  RecordNumber write(uint32_t producer, const TopicPartition& partition, RecordToAppend& record);
  // The next overload of write() lets the client choose the partition. It calls choose(key) once.
  using ChoosePartition = std::function<PartitionIndex(std::optional<BytesView> key)>;
  RecordNumber write(uint32_t producer, const std::string& topic, const ChoosePartition& choose, RecordToAppend& record,
                     TopicPartition& chosen);
  void delivered(const Delivery& delivery);
  // Checks what a consumer got, and returns which records that were.
  Content observe(const CompletedFetch& fetched);
  // What happened to a machine concerns the partitions that are on it.
  using PartitionFilter = std::function<bool(const TopicPartition&)>;
  void process_was_killed(const PartitionFilter& affected = all_partitions);
  void power_was_cut(const PartitionFilter& affected = all_partitions);
  void disk_was_full(const PartitionFilter& affected = all_partitions);
  // A client requests the deletion of all records below `end`; the response reports that the log starts at `start`.
  void delete_requested(const TopicPartition& partition, Offset end);
  void log_start_reported(const TopicPartition& partition, Offset start);
  // The new leader was in neither the ISR nor the ELR, so it may have missed a deletion.
  void elected_uncleanly(const TopicPartition& partition);
  // A new leader lacks records below `end` that the bucket has, and restarts its log there.
  void restored_from_bucket(const TopicPartition& partition, Offset end);
  // Whether retention or a deletion explains this log start.
  [[nodiscard]] bool may_start_at(const TopicPartition& partition, Offset start);
  // The end of the last record that is known to be there. A deletion up to here must not be refused.
  [[nodiscard]] Offset observed_end_offset(const TopicPartition& partition) const;
  // How many power cuts may have taken records that were there.
  [[nodiscard]] size_t loss_count(const TopicPartition& partition) const;
  void topic_deleted(const std::string& topic);

  // Checks the whole partition as it is in the end, from `start` to `end`.
  void check_final_state(const TopicPartition& partition, Offset start, Offset end, const Content& content);
  // Checks that no tombstone has deleted the key since this offset, at which a replica has its value.
  void check_not_deleted(const TopicPartition& partition, const std::string& key, Offset offset);
  // Adds the fetched records to `content`, and checks each record by itself.
  void read(const CompletedFetch& fetched, Content& content);

  // Counts a use of the exemption. It returns true, so that it can end a condition.
  bool exempt(Exemption exemption) { return ++exemptions_[exemption] > 0; }
  [[nodiscard]] const ExemptionCounts& exemptions() const { return exemptions_; }
  void report_violation(std::string what);
  [[nodiscard]] const std::string& violation() const { return violation_; }
  [[nodiscard]] uint64_t acknowledged_count() const { return acknowledged_; }
  [[nodiscard]] uint64_t written_count() const { return records_.size(); }
  [[nodiscard]] uint64_t seen_count() const { return seen_; }
  // Returns the partitions of the topics that still exist.
  [[nodiscard]] std::vector<TopicPartition> partitions() const;

 private:
  static bool all_partitions(const TopicPartition&) { return true; }
  // at_risk: acknowledged before a power cut that may have taken it
  enum class Status : uint8_t { in_flight, acknowledged, uncertain, at_risk };
  struct Record {
    const TopicPartition* partition;
    uint32_t producer;
    Status status = Status::in_flight;
    Offset offset{-1};
    bool is_deleted_early = false;  // its acknowledgement named an offset that was deleted by then
    bool was_observed = false;
    bool is_called_not_stored = false;  // by its producer
  };
  struct Partition {
    TopicPartition name;
    TopicPolicy policy;
    bool deleted = false;
    // How often a process with this partition was killed since the topic was created.
    uint64_t kills = 0;
    bool had_power_cut = false;  // there was a power cut since
    bool had_full_disk = false;
    Content observed;  // read or acknowledged
    struct PreCrashRecord {
      RecordNumber number;
      bool acknowledged;  // so it was not sent again: if it is there now, it survived the power cut
    };
    std::vector<std::map<Offset, PreCrashRecord>> at_risk;  // for each power cut, what was observed before it
    Offset fetched_log_start{0};                            // the highest that a fetch has reported
    Offset delete_records_offset{0};                        // the highest offset up to which a deletion was requested
    Offset reported_log_start{0};                           // the highest that a response to a deletion has reported
    // Like reported_log_start, but only for the deletions that were requested after the last unclean election.
    Offset safe_log_start{0};
    bool is_deletion_at_risk = false;  // there was such an election since the last request
    // A leader has had to take the records below this offset from the bucket.
    Offset restored_end{0};
    // The offsets of the transaction markers that have been read so far.
    std::set<Offset> markers;

    [[nodiscard]] bool may_lack_snapshot() const { return had_full_disk && kills > 0; }
  };

  Partition& partition(const TopicPartition& name);
  std::string payload(RecordNumber number) const;
  [[nodiscard]] Timestamp time_of(RecordNumber number) const;
  void record_observed(Partition& state, Offset offset, RecordNumber number, const char* how);
  // Whether a record at this offset may be stored again, because only the bucket has kept it.
  bool is_uploaded_tail(const Partition& state, Offset offset);
  [[nodiscard]] bool producer_state_may_be_lost(const Partition& state, const Record& record) const;
  // Whether a tombstone may have removed the record, and may be gone itself.
  [[nodiscard]] bool may_be_deleted(const Partition& state, Offset offset, RecordNumber number) const;
  void check_log_start(const Partition& state, Offset start);
  void check_observed(const Partition& state, Offset start, Offset end, const Content& content);
  void check_power_cuts(const Partition& state, Offset start, const Content& content);
  void check_order(const Partition& state, Offset start, Offset end, const Content& content);
  std::optional<RecordNumber> identify_record(const Partition& state, const RecordView& record);

  uint64_t seed_;
  Duration record_age_;
  std::map<std::string, TopicPolicy> policies_;
  std::map<TopicPartition, Partition> partitions_;
  std::vector<Record> records_;
  std::map<std::pair<std::string, std::string>, PartitionIndex> chosen_;  // by topic and key
  std::string key_;
  std::string value_;
  HeaderView header_;
  std::string violation_;
  ExemptionCounts exemptions_;
  DecompressionScratch scratch_;
  uint64_t acknowledged_ = 0;
  uint64_t seen_ = 0;
};

}  // namespace ottla::sim
