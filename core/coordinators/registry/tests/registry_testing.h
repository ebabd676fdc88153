// A registry with the toy format, whose log is a list of records.
#pragma once

#include <map>
#include <set>

#include "core/coordinators/registry/registry.h"
#include "core/coordinators/registry/toy_format.h"

namespace ottla::registry {

struct TestPermissions final : Permissions {
  bool allows_all = true;
  bool allows_cluster = false;
  std::set<std::pair<AclOperation, std::string>> allowed;
  mutable int logged_denial_count = 0;

  [[nodiscard]] bool on_topic(AclOperation operation, std::string_view topic, bool is_quiet) const override {
    const bool is_allowed = allows_all || allowed.contains({operation, std::string(topic)});
    logged_denial_count += is_allowed || is_quiet ? 0 : 1;
    return is_allowed;
  }
  [[nodiscard]] bool on_cluster(AclOperation) const override { return allows_all || allows_cluster; }
};

struct TestRegistry {
  using Record = std::pair<std::string, std::optional<std::string>>;

  explicit TestRegistry(MemoryBudget memory = {}) : environment(toy_parser(), memory) {}

  Environment environment;
  Timeline timeline;
  State state{timeline, environment};
  TestPermissions permissions;
  std::vector<Record> log;
  int job_count = 0;

  static Call call(std::string method, std::string target, std::string body = {}) {
    return {{std::move(method), std::move(target), {{"content-type", "application/json"}}, std::move(body)}, "cluster"};
  }

  bool replay(const Record& record) {
    timeline.advance(Offset(static_cast<int64_t>(log.size())));
    log.push_back(record);
    return state.replay(BytesView::of(record.first),
                        record.second ? std::optional(BytesView::of(*record.second)) : std::nullopt);
  }

  HttpResponse finish(Call& unfinished) {
    Call::Step step = unfinished.advance(state, permissions);
    for (int steps = 0; step.work; ++steps, ++job_count) {
      OTTLA_ASSERT(steps < 10);
      environment.cache.add(step.work(nullptr));
      step = unfinished.advance(state, permissions);
    }
    OTTLA_ASSERT(step.records.empty() || unfinished.needs() == Call::Needs::leader);
    for (size_t at = 0; at < step.records.size(); ++at) {
      const auto [key, value] = step.records[at];
      const bool is_known =
          replay({std::string(key.text()), value ? std::optional<std::string>(value->text()) : std::nullopt});
      OTTLA_ASSERT(is_known);
    }
    return step.response;
  }

  HttpResponse send(std::string method, std::string target, std::string body = {}) {
    Call made = call(std::move(method), std::move(target), std::move(body));
    return finish(made);
  }

  // The same after compaction and a restart.
  [[nodiscard]] std::unique_ptr<TestRegistry> restarted(MemoryBudget memory = {}) const {
    std::map<std::string, size_t> last;
    for (size_t at = 0; at < log.size(); ++at) last[log[at].first] = at;
    auto fresh = std::make_unique<TestRegistry>(memory);
    for (size_t at = 0; at < log.size(); ++at) {
      if (last[log[at].first] == at && log[at].second) fresh->replay(log[at]);
    }
    return fresh;
  }
};

}  // namespace ottla::registry
