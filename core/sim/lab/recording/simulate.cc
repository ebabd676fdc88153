#include "core/sim/lab/recording/simulate.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "core/foundation/base/endian.h"
#include "core/foundation/base/hex.h"
#include "core/foundation/model/limits/units.h"
#include "core/sim/lab/recording/recorder.h"
#include "core/sim/lab/recording/recording_limits.h"
#include "core/sim/lab/recording/script.h"
#include "core/sim/lab/summary.h"

namespace ottla::sim {

namespace {

// One run of a script.
class ScriptRun {
 public:
  ScriptRun(Script script, const std::function<bool()>& must_stop)
      : script_(std::move(script)), must_stop_(must_stop) {}

  LabResult<std::string> run() {
    auto opened = Lab::open(script_.options, [this](Lab& lab) {
      watched_ = &lab;
      lab.world().world().may_continue = [this] { return may_continue(); };
    });
    if (!opened.ok()) return Failure(has_ended() ? early_end() : opened.error());
    const std::unique_ptr<Lab> lab = std::move(opened).value();
    Recorder recorder(*lab);
    recorder_ = &recorder;
    OTTLA_TRY_DONE(take_steps(*lab));
    if (is_stopped_ || !lab->world().has_begun()) return Failure(early_end());
    return result(*lab);
  }

 private:
  LabResult<> take_steps(Lab& lab) {
    const Duration end = std::min(script_.end, kRecordedTimeMax);
    for (const Script::TimedStep& step : script_.steps) {
      if (step.at > end) break;
      if (step.at) {
        lab.run_to(std::max(*step.at, lab.now()));
        lab.world().stop_at(end);
      }
      if (!has_ended() && steps_.size() == kRecordedStepsMax) cut(kRecordedStepsMax, "steps");
      if (has_ended()) return {};
      OTTLA_TRY_DONE(take_step(lab, step));
    }
    if (!has_ended()) lab.run_to(std::max(end, lab.now()));
    if (!has_ended() && end < script_.end) cut(kRecordedTimeMax.s() / 60, "minutes");
    return {};
  }

  // A step that had an effect before it failed is part of the history, as it was when a person first took it.
  LabResult<> take_step(Lab& lab, const Script::TimedStep& step) {
    JsonFields json;
    const Duration at = lab.now();
    json.add("step", step.text()).add("at", step.at ? JsonText(at) : JsonText());
    const size_t count = lab.recorded_steps().size();
    const auto done = lab.execute(step.line);
    const bool is_taken = lab.recorded_steps().size() > count;
    const std::string error = !done.ok() ? done.error().text : is_taken ? "" : "this is a query, and not a step";
    if (!error.empty() && !first_error_)
      first_error_ = LabError{done.ok() ? ErrorCode::invalid_argument : done.error().code, step.line + ": " + error};
    if (!is_taken && !step.at) return Failure(*first_error_);
    if (lab.now() > at) json.add("until", lab.now());
    const std::string& text = is_taken ? lab.recorded_steps().back().resolved : step.line;
    steps_.push_back(json.add("text", text).add("error", has_ended() ? "" : error));
    recorder_->recording().add_size(json.size());
    if (is_taken && done.ok() && !has_ended()) recorder_->on_step(text);
    (void)may_continue();
    return {};
  }

  bool may_continue() {
    if (has_ended()) return false;
    if (recorder_ != nullptr) recorder_->sample();
    is_stopped_ = must_stop_ && must_stop_();
    check_limits();
    return !has_ended();
  }

  void check_limits() {
    LabWorld& world = watched_->world();
    size_t replica_count = 0;
    uint64_t writes_size = 0;
    for (const BrokerId node : all_nodes(world)) writes_size += world.machine(node).disk().counters().bytes_written;
    size_t values_size = 0;
    for (const LabProducer& producer : watched_->producers())
      values_size += producer.records().size() * producer.options().value_size;
    if (world.image() != nullptr) replica_count = world.image()->partition_count() * world.node_count();
    // An event takes longer in a larger cluster.
    event_work_ +=
        static_cast<int64_t>(3 + world.node_count() / 4 + replica_count / 16 + world.world().clients().size() / 4);
    const Recording* recording = recorder_ == nullptr ? nullptr : &recorder_->recording();
    if (replica_count > kRecordedReplicasMax) {
      cut(kRecordedReplicasMax / world.node_count(), "partitions for this number of nodes");
    } else if (world.world().clients().size() > kRecordedClientsMax) {
      cut(kRecordedClientsMax, "clients");
    } else if (values_size > kRecordedValuesSizeMax) {
      cut(kRecordedValuesSizeMax / limits::kMiB, "MiB of values");
    } else if (writes_size > kRecordedWritesSizeMax) {
      cut(kRecordedWritesSizeMax / limits::kMiB, "MiB of writes to the disks");
    } else if (event_work_ + (recording == nullptr ? 0 : recording->work()) > kRecordingWorkMax) {
      limit_ = "the work that one run may take";
    } else if (recording != nullptr && recording->record_count() > kRecordedRecordsMax) {
      cut(kRecordedRecordsMax, "records");
    } else if (recording != nullptr && recording->size() > kRecordingSizeMax) {
      cut(kRecordingSizeMax / limits::kMiB, "MiB for a recording");
    }
  }

  void cut(auto count, const char* what) { limit_ = std::to_string(count) + " " + what; }
  [[nodiscard]] bool has_ended() const { return is_stopped_ || !limit_.empty(); }

  [[nodiscard]] LabError early_end() const {
    if (is_stopped_) return {ErrorCode::invalid_state, "the simulation was stopped"};
    return {ErrorCode::invalid_argument, "the script reaches the limit of " + limit_ + " before time begins"};
  }

  std::string result(Lab& lab) {
    uint8_t hash[sizeof(uint64_t)];
    store_be(hash, lab.world().world().trace_hash());
    JsonFields json;
    json.add("version", OTTLA_VERSION).add("trace_hash", hex_encode(BytesView(hash, sizeof hash)));
    json.add("end", lab.now());
    if (!limit_.empty()) {
      json.add("cut", "The recording ends at " + JsonText(lab.now()).text() + " ms, where it reaches the limit of " +
                          limit_ + ".");
    }
    json.add_list("steps", steps_);
    recorder_->finish(json);
    JsonFields summary;
    // A figure is a count or a time, so it has at most three decimal places, like a time.
    for (const Figure& figure : summarize(lab))
      summary.add(figure.name, Duration::from_us(static_cast<int64_t>(figure.value * 10000 + 5) / 10));
    return JsonText(json.add("summary", summary)).text();
  }

  const Script script_;
  const std::function<bool()>& must_stop_;
  Lab* watched_ = nullptr;
  Recorder* recorder_ = nullptr;  // null while the nodes start
  std::vector<JsonText> steps_;
  std::optional<LabError> first_error_;  // later ones may only follow from it
  int64_t event_work_ = 0;
  std::string limit_;  // the one that the run has reached
  bool is_stopped_ = false;
};

}  // namespace

LabResult<std::string> simulate(std::string_view script, const std::function<bool()>& must_stop) {
  OTTLA_TRY(Script parsed, Script::parse(script));
  return ScriptRun(std::move(parsed), must_stop).run();
}

}  // namespace ottla::sim
