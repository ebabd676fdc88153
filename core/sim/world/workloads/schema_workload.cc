// A workload in which clients register, read and delete schemas through any node, while __schemas is compacted.
//
// A writer's subjects lie in contexts of its own. Each context counts its own ids, so that the highest id of one may
// stay deleted while the others make the log grow. All writers also compete for the versions of a shared subject.
#include <algorithm>
#include <deque>

#include "core/foundation/model/limits/registry.h"
#include "core/foundation/model/topic_name.h"
#include "core/sim/world/invariants/schema_invariants.h"
#include "core/sim/world/workloads/simulation_run.h"

namespace ottla::sim {
namespace {

class SchemaWorkload final : public SimulationRun {
 public:
  SchemaWorkload(uint64_t seed, const RunOptions& options)
      : SimulationRun(seed, options, draw_settings), checker_(invariants_) {}

 private:
  using Subject = SchemaInvariants::Subject;
  using Deletion = SchemaInvariants::Deletion;
  using Response = std::optional<HttpResponse>;
  static constexpr size_t kWriterCount = 3;
  static constexpr size_t kContextsPerWriter = 12;
  static constexpr size_t kSharedVersionsMax = 8;

  struct Writer {
    Subject* subject = nullptr;
    bool is_busy = false;
  };

  static NodeSettings draw_settings(const FaultPlan&, Prng& prng) {
    NodeSettings settings{{"offsets.topic.num.partitions", "1"}, {"transaction.state.log.num.partitions", "1"}};
    enable_frequent_compaction(settings, prng);
    return settings;
  }

  void begin() override {
    create_coordinator_topics();
    partitions_.push_back({std::string(kSchemasTopic), PartitionIndex(0)});
    // This node learns late that the topic exists.
    const size_t late = prng_.below(world_.broker_count());
    for (size_t other = 0; other < world_.machine_count(); ++other) {
      if (other != late)
        world_.links().delay(world_.id_of(other), world_.id_of(late), Duration::from_ms(prng_.between(100, 400)));
    }
    const auto repeat = [this](int64_t shortest_ms, int64_t longest_ms, std::function<void()> act) {
      tasks_.emplace_back(world_, prng_.fork(), Duration::from_ms(shortest_ms), Duration::from_ms(longest_ms),
                          std::move(act));
    };
    for (size_t writer = 0; writer < kWriterCount; ++writer) repeat(1, 150, [this, writer] { write(writer); });
    repeat(1, 100, [this] {
      const size_t node = random_node();
      if (!subjects_.empty()) read(subjects_[prng_.below(subjects_.size())], node);
    });
    repeat(2'000, 10'000, [this] { unused_node_ = prng_.below(world_.broker_count() + 1); });
  }

  [[nodiscard]] uint64_t operations() const override { return acknowledged_count_; }

  void quiesce() override {
    tasks_.clear();
    wait([&] { return in_flight_count_ == 0; }, "a request to the schema registry gets no response");
  }

  // Every node has to answer for every subject.
  void check() override {
    unused_node_ = world_.broker_count();
    for (size_t node = 0; node < world_.broker_count(); ++node) {
      for (Subject& subject : subjects_) list_until_answered(subject, node);
      if (!wait([&] { return in_flight_count_ == 0; }, "the schema registry does not answer in the end")) return;
    }
    counts_["partitions of schemas compacted"] = compacted_count(kSchemasTopic);
  }

  void add_counts(RunOutcome& outcome) const override {
    for (const auto& [what, count] : counts_) outcome.done[what] = count;
  }

  [[nodiscard]] Duration cluster_fault_interval_max() const override { return Duration::from_s(4); }

  // --- Requests

  size_t random_node() {
    const size_t node = prng_.below(world_.broker_count());
    return node == unused_node_ ? (node + 1) % world_.broker_count() : node;
  }

  void send(size_t node, HttpRequest request, std::function<void(const Response&)> done) {
    ++in_flight_count_;
    world_.machine(node).registry_request(std::move(request), [this, done = std::move(done)](const Response& response) {
      --in_flight_count_;
      if (!response.has_value() || response->status >= 500) invariants_.exempt(Exemption::registry_unavailable);
      if (response.has_value() && SchemaInvariants::is_stale(*response)) ++counts_["stale registry responses"];
      done(response);
    });
  }

  // --- Writes

  Subject& add_subject(std::string context) {
    return subjects_.emplace_back(Subject{std::move(context), "s" + std::to_string(subjects_.size()) + "-value"});
  }

  void write(size_t number) {
    Writer& writer = writers_[number];
    const size_t node = random_node();
    if (writer.is_busy || !world_.machine(node).running()) return;
    writer.is_busy = true;
    if (prng_.chance(1, 4)) {
      if (shared_ == nullptr || shared_->ids.size() >= kSharedVersionsMax) shared_ = &add_subject("shared");
      return register_schema(writer, *shared_, node);
    }
    // Most subjects are deleted in the end, some of them much later.
    if (writer.subject != nullptr && prng_.chance(1, 5)) {
      set_aside_.push_back(std::exchange(writer.subject, nullptr));
      if (prng_.chance(2, 3)) {
        std::swap(set_aside_[prng_.below(set_aside_.size())], set_aside_.back());
        writer.subject = set_aside_.back();
        set_aside_.pop_back();
      }
    }
    if (writer.subject == nullptr)
      writer.subject =
          &add_subject("c" + std::to_string(number * kContextsPerWriter + prng_.below(kContextsPerWriter)));
    Subject& subject = *writer.subject;
    if (subject.deletion == Deletion::none && (subject.ids.empty() || prng_.chance(1, 3)))
      return register_schema(writer, subject, node);
    delete_subject(writer, subject, node);
  }

  void register_schema(Writer& writer, Subject& subject, size_t node) {
    std::string text = "f" + std::to_string(++schema_count_) + "?";
    for (const char* field : {",a", ",b"}) {
      if (prng_.chance(3, 4)) text += std::string(field) + (prng_.chance(1, 3) ? "" : "?");
    }
    // A job parses a long text, and the subject may change meanwhile.
    const std::string padding(prng_.chance(1, 4) ? limits::kRegistryInlineWorkSizeMax : 0, ' ');
    send(node,
         {"POST", "/subjects/" + subject.qualified() + "/versions", {}, R"({"schema":")" + text + padding + "\"}"},
         [this, &writer, &subject, text](const Response& response) {
           writer.is_busy = false;
           if (response.has_value() && response->status == 409) ++counts_["incompatible schemas"];
           if (!checker_.registered(subject, text, response)) return;
           ++acknowledged_count_;
           read(subject, random_node());
         });
  }

  // A deletion that fails is not tried again, so that every 404 is wrong.
  void delete_subject(Writer& writer, Subject& subject, size_t node) {
    const bool is_hard = subject.deletion == Deletion::soft;
    subject.deletion = is_hard ? Deletion::hard_begun : Deletion::soft_begun;
    send(node, {"DELETE", "/subjects/" + subject.qualified() + (is_hard ? "?permanent=true" : "")},
         [this, &writer, &subject, node, is_hard](const Response& response) {
           writer.is_busy = false;
           const bool is_acknowledged = checker_.deleted(subject, node, response);
           if (!is_acknowledged || is_hard) writer.subject = nullptr;
           if (!is_acknowledged) return;
           ++acknowledged_count_;
           ++counts_[is_hard ? "hard deletions of schemas" : "soft deletions of schemas"];
           read(subject, prng_.chance(1, 2) ? node : random_node());
         });
  }

  // --- Reads

  void read(Subject& subject, size_t node) {
    if (!world_.machine(node).running()) return;
    if (subject.ids.empty() || prng_.chance(1, 2)) return list(subject, node, [](bool) {});
    const int32_t id = prng_.chance(1, 2) ? subject.ids.back() : subject.ids[prng_.below(subject.ids.size())];
    send(node, {"GET", "/contexts/." + subject.context + "/schemas/ids/" + std::to_string(id)},
         [this, &subject, before = subject, id, node](const Response& response) {
           if (response.has_value()) checker_.read_by_id(before, subject, id, node, *response);
         });
  }

  void list(Subject& subject, size_t node, std::function<void(bool is_current)> done) {
    send(node, {"GET", "/schemas?subjectPrefix=" + subject.qualified()},
         [this, &subject, before = subject, done = std::move(done)](const Response& response) {
           if (response.has_value()) checker_.listed(before, subject, *response);
           done(response.has_value() && response->status == 200 && !SchemaInvariants::is_stale(*response));
         });
  }

  void list_until_answered(Subject& subject, size_t node) {
    const auto again = [this, &subject, node] {
      ++in_flight_count_;
      world_.clock().after(Duration::from_ms(100), [this, &subject, node] {
        --in_flight_count_;
        list_until_answered(subject, node);
      });
    };
    if (!world_.machine(node).running()) return again();
    list(subject, node, [again](bool is_current) {
      if (!is_current) again();
    });
  }

  SchemaInvariants checker_;
  std::deque<Subject> subjects_;
  std::vector<Subject*> set_aside_;  // no writer has them at the moment
  Subject* shared_ = nullptr;
  Writer writers_[kWriterCount];
  size_t unused_node_ = SIZE_MAX;  // no client asks it for a while, so its view falls behind
  uint64_t schema_count_ = 0;
  uint64_t acknowledged_count_ = 0;
  uint64_t in_flight_count_ = 0;
  std::map<std::string, uint64_t> counts_;
  std::deque<PeriodicTask> tasks_;
};

}  // namespace

RunOutcome run_schema_workload(uint64_t seed, const RunOptions& options) { return SchemaWorkload(seed, options).run(); }

}  // namespace ottla::sim
