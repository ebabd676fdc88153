#include "capi/src/simulation_view.h"

#include <algorithm>
#include <cmath>

#include "cluster/clients/admin/fields.h"
#include "core/foundation/http/message.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::capi {
namespace {

using admin::Fields;
using admin::JsonArray;
using sim::Lab;

constexpr Duration kReplayTimeMax = Duration::from_s(10);
constexpr Duration kReplaySlice = Duration::from_ms(1);  // of simulated time, between two looks at the clock
constexpr size_t kShownPartitionsMax = 50;

template <class T>
T lab_value(sim::LabResult<T> result) {
  if (!result.ok()) throw admin::Error(result.error().code, result.error().text);
  return std::move(result).value();
}

// In ms, with all digits of the ns.
std::string exact_ms(Duration time) {
  std::string text =
      std::to_string(time.ns() / 1'000'000) + "." + std::to_string(1'000'000 + time.ns() % 1'000'000).substr(1);
  text.erase(text.find_last_not_of('0') + 1);
  return text.ends_with('.') ? text.substr(0, text.size() - 1) : text;
}

Duration read_ms(const char* name, std::string_view text) {
  constexpr double kMsMax = 1e9;
  const double ms = parse_double(text).value_or(-1);
  if (!(ms >= 0 && ms <= kMsMax))
    admin::Arguments::refuse(name, "a non-negative number of milliseconds, not " + std::string(text));
  return Duration::from_ns(std::llround(ms * 1e6));
}

// "60@kill 1", or without a time for a step that comes before the start.
Lab::RecordedStep read_step(const std::string& text) {
  const size_t at = text.find('@');
  const bool has_time = at != text.npos && text.find(' ') > at;
  Lab::RecordedStep step{has_time ? read_ms("steps", text.substr(0, at)) : Duration(), !has_time,
                         has_time ? text.substr(at + 1) : text};
  const std::string command = sim::Step(step.line).command();
  if (command == "run" || command == "workload")
    admin::Arguments::refuse("steps", "steps with their times, and no " + command);
  return step;
}

const sim::Table::Column& column_of(const sim::Table& table, std::string_view name) {
  return *std::ranges::find_if(table.columns(), [&](const auto& column) { return column.name == name; });
}

std::string text_at(const sim::Table::Column& column, size_t row) {
  return column.text.substr(column.bounds[row], column.bounds[row + 1] - column.bounds[row]);
}

admin::Json cell_at(const sim::Table::Column& column, size_t row) {
  if (column.is_set[row] == 0) return {};
  switch (column.kind) {
    case sim::Table::Kind::integer: return column.integers[row];
    case sim::Table::Kind::decimal: return column.decimals[row];
    case sim::Table::Kind::boolean: return column.booleans[row] != 0;
    case sim::Table::Kind::text: break;
  }
  return text_at(column, row);
}

// A history ends with the present state of each thing, in ascending order. `key_of(row)` names the thing.
template <class Key>
JsonArray present_rows(const sim::Table& history, Key key_of) {
  std::map<decltype(key_of(size_t{0})), size_t> last;
  for (size_t row = 0; row < history.size(); ++row) last[key_of(row)] = row;
  JsonArray rows;
  for (const auto& [key, row] : last) {
    Fields cells;
    for (const sim::Table::Column& column : history.columns()) cells.add(column.name, cell_at(column, row));
    rows.add(cells);
  }
  return rows;
}

class Replay {
 public:
  Replay(const admin::Arguments& given, const std::function<bool()>& must_stop) : must_stop_(must_stop) {
    const auto seed = JsonValue::of_digits(given.text("seed", "1")).unsigned_integer();
    if (!seed) admin::Arguments::refuse("seed", "a non-negative number, as a string of digits");
    sim::LabOptions options{.seed = *seed, .node_count = given.count("nodes", 3, 1, limits::kProcessNodesMax)};
    for (const auto& [name, value] : given.settings("settings")) options.settings[name] = value.value_or("");
    for (const std::string& text : given.texts("steps")) steps_.push_back(read_step(text));
    if (steps_.size() > limits::kConsoleSimulationStepsMax)
      admin::Arguments::refuse("steps", "at most " + std::to_string(limits::kConsoleSimulationStepsMax));
    lab_ = lab_value(Lab::open(options));
  }

  // Takes the steps up to this time, those at this time included.
  void go_to(Duration time) {
    for (; next_ < steps_.size() && steps_[next_].at <= time; ++next_) {
      const Lab::RecordedStep& step = steps_[next_];
      check_time();
      if (!step.before_start) run_to(step.at);
      // A step that had an effect before it failed is part of the history, as it was when it was first taken.
      const size_t recorded_count = lab_->recorded_steps().size();
      const auto done = lab_->execute(step.line);
      if (!done.ok() && lab_->recorded_steps().size() == recorded_count)
        throw admin::Error(ErrorCode::invalid_argument, step.line + ": " + done.error().text);
      if (!done.ok()) refused_.push_back(step.line + ": " + done.error().text);
      note_names(step.line);
    }
    run_to(time);
  }

  Fields state() {
    JsonArray nodes;
    for (size_t id = 1; id <= lab_->options().node_count; ++id)
      nodes.add(Fields{{"id", id}, {"state", lab_value(lab_->execute("state " + std::to_string(id)))}});

    JsonArray partitions;
    for_each_partition(
        [&](const std::string& topic, int32_t index, const std::string& words, const sim::Table& history) {
          const auto node_of = [&](size_t row) { return column_of(history, "node").integers[row]; };
          partitions.add(Fields{{"topic", topic},
                                {"partition", index},
                                {"explanation", lab_value(lab_->execute("explain " + words))},
                                {"replicas", present_rows(history, node_of)}});
        });

    JsonArray groups;
    for (const std::string& group : groups_) {
      const sim::Table history = lab_value(lab_->table("history group=" + group));
      const auto key_of = [&](size_t row) {
        return std::pair(text_at(column_of(history, "topic"), row), column_of(history, "partition").integers[row]);
      };
      groups.add(Fields{{"group", group}, {"positions", present_rows(history, key_of)}});
    }

    JsonArray clients;
    const sim::Table table = lab_value(lab_->table("clients"));
    for (size_t row = 0; row < table.size(); ++row) {
      const std::string name = text_at(column_of(table, "name"), row);
      clients.add(Fields{{"name", name}, {"explanation", lab_value(lab_->execute("explain " + name))}});
    }
    return {{"nodes", nodes},
            {"partitions", partitions},
            {"groups", groups},
            {"clients", clients},
            {"lost", lab_value(lab_->table("lost")).size()},
            {"refused", refused_}};
  }

  JsonArray elections() {
    JsonArray all;
    for_each_partition([&](const std::string& topic, int32_t index, const std::string&, const sim::Table& history) {
      int64_t epoch = -1;
      for (size_t row = 0; row < history.size(); ++row) {
        if (text_at(column_of(history, "role"), row) != "leader" || column_of(history, "epoch").integers[row] <= epoch)
          continue;
        if (std::exchange(epoch, column_of(history, "epoch").integers[row]) < 0) continue;
        all.add(Fields{{"ms", column_of(history, "ms").decimals[row]},
                       {"topic", topic},
                       {"partition", index},
                       {"node", column_of(history, "node").integers[row]}});
      }
    });
    return all;
  }

 private:
  void check_time() const {
    if (monotonic_now() < deadline_ && !must_stop_()) return;
    throw admin::Error(ErrorCode::invalid_state, "this simulation takes too long to replay; the console stopped at " +
                                                     exact_ms(lab_->now()) + " ms");
  }
  void run_to(Duration time) {
    do {
      check_time();
      lab_->run_to(std::clamp(time, lab_->now(), lab_->now() + kReplaySlice));
    } while (lab_->now() < time);
  }
  void note_names(const std::string& line) {
    sim::Step step(line);
    if (step.command() == "topic") topics_.insert(step.word("a name"));
    if (step.command() == "consumer" || step.command() == "worker")
      groups_.insert(step.text("group.id", step.command() + "s"));
  }
  template <class Visit>
  void for_each_partition(Visit visit) {
    size_t count = 0;
    for (const std::string& topic : topics_) {
      for (int32_t index = 0; count < kShownPartitionsMax; ++index, ++count) {
        const std::string words = topic + " partition=" + std::to_string(index);
        const auto history = lab_->table("history " + words);
        if (!history.ok()) break;
        visit(topic, index, words, *history);
      }
    }
  }

  const std::function<bool()>& must_stop_;
  const Instant deadline_ = monotonic_now() + kReplayTimeMax;
  std::vector<Lab::RecordedStep> steps_;
  size_t next_ = 0;
  std::unique_ptr<Lab> lab_;
  std::set<std::string> topics_;
  std::set<std::string> groups_;
  std::vector<std::string> refused_;
};

}  // namespace

std::string simulate(const JsonValue& arguments, const std::function<bool()>& must_stop) {
  const admin::Arguments given(arguments, {"seed", "nodes", "settings", "steps", "at", "end"});
  const Duration at = read_ms("at", given.text("at"));
  Replay replay(given, must_stop);
  replay.go_to(at);
  Fields result = replay.state();
  if (given.find("end") != nullptr) {
    replay.go_to(read_ms("end", given.text("end")));
    result.add("elections", replay.elections());
  }
  return to_json(result);
}

std::string simulation_page(const Lab& lab) {
  std::string page =
      "/simulation?seed=" + std::to_string(lab.options().seed) + "&nodes=" + std::to_string(lab.options().node_count);
  for (const auto& [name, value] : lab.options().settings) page += "&set=" + percent_encode(name + "=" + value);
  for (const Lab::RecordedStep& step : lab.recorded_steps())
    page += "&step=" + percent_encode(step.before_start ? step.line : exact_ms(step.at) + "@" + step.line);
  return page + "&end=" + exact_ms(lab.now());
}

}  // namespace ottla::capi
