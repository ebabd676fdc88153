// Holds the progress that copiers, the clients that fill mirror topics, last reported for each partition. A leader
// keeps the reports in memory only. They make a mirror's lag part of the cluster's own metrics, which remain available
// when the source and the copier are gone.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "core/broker/runtime/broker_state.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"

namespace ottla {

class ReplicaManager;

class MetadataDelta;
class MirrorReports {
 public:
  struct Report {
    Instant received;
    // The source partition's end offset is -1 if it is unknown.
    Offset source_end{-1};
    std::string problem{};
  };

  // Returns the partition's report for the caller to fill in, and creates it if necessary.
  Report& of(const TopicId& topic, PartitionIndex index) { return reports_[{topic, index}]; }
  [[nodiscard]] const Report* find(const TopicId& topic, PartitionIndex index) const;
  // Forgets the topics that were deleted or promoted.
  void changed(const MetadataDelta& delta);

 private:
  void forget(const TopicId& topic);

  std::map<std::pair<TopicId, PartitionIndex>, Report> reports_;
};

void write_mirror_metrics(std::string& text, const BrokerState& broker, const MirrorReports& reports,
                          ReplicaManager& replicas);

}  // namespace ottla
