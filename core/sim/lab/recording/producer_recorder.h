// Records one producer: its batches, and the fate of each of its records.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/sim/lab/lab.h"
#include "core/sim/lab/recording/recording.h"

namespace ottla::sim {

class ProducerRecorder {
 public:
  ProducerRecorder(Lab& lab, Recording& recording, const LabProducer& producer)
      : lab_(lab), recording_(recording), producer_(producer), name_(producer.name()) {}

  void sample();
  // A record may turn out to be lost without a turn of its producer.
  void sample_losses();
  void sample_explanation();

 private:
  StateObject& state() { return recording_.state()["producers"][name_]; }
  void sample_new_records();
  void sample_batches();
  void sample_results();
  void sample_leaders();
  [[nodiscard]] const LeaderLog* leader_log(const TopicPartition& partition) const;

  Lab& lab_;
  Recording& recording_;
  const LabProducer& producer_;
  const std::string name_;
  // Records are named by their indexes in LabProducer::records().
  std::vector<RecordNumber> numbers_;
  std::vector<size_t> incomplete_;
  std::map<uint64_t, size_t> batch_counts_;  // The records that each batch had in the last sample, by its number.
  std::vector<size_t> doubted_;              // acknowledged, but neither found in the leader's log nor lost
  std::set<size_t> lost_;
  size_t rechecked_ = 0;  // the last of lost_ that was looked at again
  uint64_t log_revisions_ = 0;
  // The error in the last event that reported a retry.
  ErrorCode last_error_ = ErrorCode::none;
};

}  // namespace ottla::sim
