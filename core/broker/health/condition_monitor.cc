#include "core/broker/health/condition_monitor.h"

#include <algorithm>

#include "core/broker/health/health_module.h"
#include "core/broker/peers/peer_requests.h"
#include "core/foundation/base/ascii.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {
namespace {

constexpr void (*kConditionChecks[])(const HealthModule&, ConditionSet&) = {
#define OTTLA_CONDITION(code, check, severity, scope, problem, remedy) check,
#include "core/foundation/model/conditions.inc"
#undef OTTLA_CONDITION
};

// Fills in the placeholders of a condition's text. A detail may quote a client or a foreign node, so it is truncated,
// and is not itself searched for placeholders.
std::string fill_in(std::string_view text, const std::string& node, const std::string& subject,
                    const std::string& detail) {
  constexpr size_t kDetailSizeMax = 2000;
  std::string filled;
  for (size_t open = text.find('{'); open != text.npos; open = text.find('{')) {
    const std::string_view name = text.substr(open + 1, text.find('}', open) - open - 1);
    filled += text.substr(0, open);
    const std::string& value = name.ends_with("ode") ? node : name.ends_with("ubject") ? subject : detail;
    filled += (name.front() < 'a' ? capitalized(value) : value).substr(0, kDetailSizeMax);
    text.remove_prefix(open + name.size() + 2);
  }
  return filled.append(text);
}

}  // namespace

std::string rough_duration_text(Duration duration) {
  constexpr std::pair<int64_t, const char*> kUnits[] = {
      {86'400'000, "days"}, {3'600'000, "hours"}, {60'000, "minutes"}};
  const int64_t ms = std::abs(duration.ms());
  for (const auto& [size, name] : kUnits) {
    // The largest unit that fits at least twice is used. A small tolerance makes a value just below two hours "2
    // hours".
    if (ms + size / 100 >= 2 * size) return std::to_string((ms + size / 2) / size) + " " + name;
  }
  const int64_t seconds = (ms + 500) / 1000;
  return std::to_string(seconds) + (seconds == 1 ? " second" : " seconds");
}

void ConditionSet::raise(Condition condition, std::string_view subject, std::string_view detail) {
  Raised& raised = raised_[static_cast<size_t>(condition)];
  if (raised.count++ == 0) raised.detail = detail;
  if (!subject.empty() && raised.subjects.size() < ConditionReport::kSubjectsMax) raised.subjects.emplace_back(subject);
}

Duration ConditionSet::observe(Condition symptom, LogNumber log, Offset position) {
  const auto [at, is_new] = symptoms_.try_emplace({symptom, log}, Symptom{position, Duration()});
  Symptom& known = at->second;
  known = {position, is_new || known.position != position ? Duration() : known.duration + since_last_run_};
  return known.duration;
}

ConditionMonitor::ConditionMonitor(const HealthModule& node, PeerRequests& peers) : node_(node) {
  peers.serve<ConditionsRequest>([this, &peers](const Requester& requester, const ConditionsRequest&) {
    peers.respond(requester, ConditionsResponse{reports()});
  });
}

Duration ConditionMonitor::cost() const { return Duration::from_us(std::ssize(node_.replicas.table().all())); }

Duration ConditionMonitor::interval() const { return std::max(Duration::from_s(1), cost() * 200); }

void ConditionMonitor::refresh() {
  const Duration elapsed = checked_at_ == Instant::never() ? interval() : node_.broker.now - checked_at_;
  if (elapsed < cost() * 10) return;
  checked_at_ = node_.broker.now;
  found_.since_last_run_ = std::min(elapsed, interval() * 3);
  found_.raised_ = {};
  for (auto& [key, symptom] : found_.symptoms_) symptom.is_observed = false;
  for (const auto* check = std::begin(kConditionChecks); check != std::end(kConditionChecks); ++check) {
    if (std::find(std::begin(kConditionChecks), check, *check) == check) (*check)(node_, found_);
  }
  std::erase_if(found_.symptoms_, [](const auto& each) { return !each.second.is_observed; });
}

// A condition is logged again whenever the number of things that it affects has doubled.
void ConditionMonitor::tick() {
  if (node_.broker.now < next_log_) return;
  next_log_ = node_.broker.now + interval();
  refresh();
  for (size_t row = 0; row < logged_counts_.size(); ++row) {
    const int64_t count = found_.raised_[row].count;
    int64_t& logged = logged_counts_[row];
    if (count == 0 && logged > 0) node_.broker.sink->info("a condition has ended", {{"code", kConditions[row].code}});
    if (count > 0 && count < 2 * logged) continue;
    logged = count;
    if (count == 0) continue;
    const ConditionReport report = report_of(row);
    const LogLevel level = report.severity == Severity::advice ? LogLevel::info : LogLevel::warn;
    const LogField fields[] = {{"severity", kSeverityNames[static_cast<size_t>(report.severity)]},
                               {"code", report.code},
                               {"remedy", report.remedy}};
    if (node_.broker.sink->is_enabled(level)) node_.broker.sink->write(level, report.problem, fields);
  }
}

ConditionReport ConditionMonitor::report_of(size_t row) const {
  const ConditionInfo& info = kConditions[row];
  const ConditionSet::Raised& raised = found_.raised_[row];
  const std::string node = "node " + std::to_string(node_.broker.self.value());
  const std::string subject = raised.subjects.empty() ? "" : raised.subjects.front();
  ConditionReport report{.code = std::string(info.code),
                         .severity = info.severity,
                         .count = raised.count,
                         .subjects = raised.subjects,
                         .problem = fill_in(info.problem, node, subject, raised.detail),
                         .remedy = fill_in(info.remedy, node, subject, raised.detail)};
  for (size_t at = 1; at < raised.subjects.size(); ++at)
    report.problem += (at == 1 ? " Also affected: " : ", ") + raised.subjects[at];
  if (const int64_t unnamed = raised.count - std::ssize(raised.subjects); unnamed > 0 && raised.subjects.size() > 1)
    report.problem += " and " + std::to_string(unnamed) + " more";
  if (raised.subjects.size() > 1) report.problem += ".";
  return report;
}

std::vector<ConditionReport> ConditionMonitor::reports() {
  refresh();
  std::vector<ConditionReport> all;
  for (size_t row = 0; row < found_.raised_.size(); ++row) {
    if (found_.raised_[row].count > 0) all.push_back(report_of(row));
  }
  return all;
}

}  // namespace ottla
