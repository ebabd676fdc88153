// Copies the records of topics from a source to their mirrors, for as long as its owner calls turn().
//
// Each partition has one call in progress, and goes round:
//
//   an append without batches   finds the target's log end, waits until that is committed, and carries the report
//   a read at the target        gets the last batch there, which the source must have too
//   a read at the source        and an append of its batches, again and again
//
// The target's log end is the only cursor that lasts. When an append fails or finds another log end, the partition
// begins again with the first step. So a crash, a lost response and a second copier all come to the same.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "cluster/clients/mirror/cursor.h"
#include "cluster/clients/mirror/target.h"

namespace ottla::mirror {

class Replicator {
 public:
  Replicator(Host& host, const Cluster& source, const Cluster& target, int64_t rate);

  // Begins to copy a topic, or takes its new settings and partitions. With a `problem` it only reports that.
  void add(const SourceTopic& topic, const std::string& token, const std::string& problem = {});
  void remove(const std::string& topic);
  // Takes a token that the owner has set.
  void set_token(const std::string& topic, const std::string& token) { topics_.at(topic)->token = token; }
  [[nodiscard]] Tokens tokens() const;

  // The partitions without a problem of their own report this one; it may be empty.
  void set_common_problem(std::string problem) { common_problem_ = std::move(problem); }
  void turn();
  [[nodiscard]] Instant due() const { return std::min({reads_.due(), tails_.due(), appends_.due()}); }

  // Up to where the target is known to have this partition's records; nothing if that is unknown.
  [[nodiscard]] std::optional<Offset> copied_end(const TopicPartition& partition) const;
  // A checkpoint is the source at a moment. Once there is one, mirrors delete only records that the source had deleted
  // at the last checkpoint that was reached. So what an application has made of them is copied before they go.
  void begin_checkpoint();
  // Returns whether the target has all that the source had after the checkpoint began, but for stalled partitions.
  bool reach_checkpoint();
  // What keeps the mirrors from being promoted; empty if the target has all, no transaction is open, and the source was
  // seen unchanged after `since` and for as long as `quiet`.
  [[nodiscard]] std::string obstacle(Instant since, Duration quiet) const;
  [[nodiscard]] Instant source_changed_at() const { return source_changed_at_; }
  // Why a partition has stopped for good; empty if none has.
  [[nodiscard]] std::string final_problem() const;

  // Passes a warning to the host, unless it has just done so.
  void warn_once(const std::string& text);

 private:
  struct Partition {
    std::optional<SourceCursor> cursor{};  // nothing: the target's end has to be found and checked
    Offset end{0};                         // at the target
    Offset log_start{0};
    Offset source_start{-1};
    Offset source_stable{-1};
    Offset source_end{-1};
    Offset checkpoint_start{0};
    std::optional<Offset> checkpoint_end{};
    // The target's log start may rise up to this offset. It is the start of the last checkpoint that was reached, or
    // the first offset after a gap.
    Offset start_max{0};
    // The completion is kept from the partition's last cursor.
    Completion completion{};
    Instant read_at{};  // when the last read began that the source has answered
    Instant reported_at{};
    std::string problem{};
    bool is_stopped = false;
    // True once the source's log end has been reported to the target.
    bool has_reported_end = false;

    // Whether records below the source's log start are known to have been deleted while the mirror existed.
    [[nodiscard]] bool has_history() const { return end > Offset(0) || source_start == Offset(0); }
  };
  struct Topic : TopicHandle {
    SourceTopic source{};
    std::string problem{};
    std::vector<Partition> partitions{};
  };
  static Topic& topic_of(const PartitionCall& call) { return static_cast<Topic&>(*call.topic); }
  static Partition& partition_of(const PartitionCall& call) { return topic_of(call).partitions[call.index]; }

  void append(const PartitionCall& about, Bytes batches = {}, Instant not_before = Instant());
  void read_source(const PartitionCall& about, bool at_once);
  void start_again(const PartitionCall& about, const std::string& problem);
  void on_appended(const Append& append);
  void on_tail(const Read& read);
  void on_read(const Read& read);
  void set_problem(const PartitionCall& about, const std::string& problem);
  [[nodiscard]] Offset wanted_start(const Partition& partition) const {
    return checkpoint_at_ ? std::min(partition.source_start, partition.start_max) : partition.source_start;
  }
  [[nodiscard]] Instant next_poll() const;

  Host& host_;
  const Timestamp started_at_ = host_.wall();
  BatchReader reads_;
  BatchReader tails_;
  PartitionRequests<Append> appends_;
  std::map<std::string, std::shared_ptr<Topic>> topics_;
  int64_t partition_count_ = 0;
  std::string common_problem_;
  Progress progress_;
  std::optional<Instant> checkpoint_at_;
  Instant shown_at_;
  Instant source_changed_at_ = host_.now();
  std::set<std::string> warned_;
  Instant warned_since_ = host_.now();
};

}  // namespace ottla::mirror
