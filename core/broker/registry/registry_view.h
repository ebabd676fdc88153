// This node's view of the schema registry: a state that replays the committed records of __schemas, which it fetches
// from the leader. It fetches only on demand, so a node whose registry is unused has no state.
//
// A state belongs to one leadership, because an unclean election may have lost some of its records. Under a new leader
// the view loads another state, and serves the old one until the new one is complete.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>

#include "core/broker/registry/registry_router.h"
#include "core/broker/runtime/broker_state.h"
#include "core/coordinators/registry/state.h"

namespace ottla {

class RegistryView {
 public:
  // All references outlive the view.
  RegistryView(const BrokerState& broker, registry::Environment& environment, RegistryRouter& router,
               int64_t turn_work_max);
  ~RegistryView();

  // The state may lack recent changes, and is empty until the view has caught up once. Valid until the next turn().
  // The caller must not change it.
  registry::State& state();
  // Null until the view has had all records once.
  [[nodiscard]] const registry::State* loaded_state() const;
  // The generation rises whenever the state changes or is replaced.
  [[nodiscard]] uint64_t generation() const { return generation_; }

  // Calls back once, in turn(). True: the state has everything that was acknowledged before this call. False: there was
  // no leader for a second, or the wait took too long, or the broker stops. The caller bounds the number of its calls.
  void catch_up(std::function<void(bool)> callback);
  // For the work of a callback. When the budget of the turn is used up, further callbacks wait for the next one.
  void spend(int64_t cost) { budget_.spend(cost); }
  // Catches up in the background if the view has not tried for a second. It is for users that do not wait, and would
  // otherwise never learn of a deletion.
  void refresh_if_old();
  // A client of this node has deleted something. is_outdated() is true until the view has caught up.
  void mark_outdated() { outdated_until_ = attempt_count_ + 1; }
  [[nodiscard]] bool is_outdated() const { return completed_attempt_ < outdated_until_; }

  void on_leader_changed();
  void tick() { budget_.renew(); }
  [[nodiscard]] Instant next_deadline() const;
  // True if anything happened. While the broker is not ready, it only ends waits that take too long.
  bool turn(bool is_ready);
  [[nodiscard]] int64_t turn_work() const { return budget_.spent(); }
  void stop() { is_stopped_ = true; }

  [[nodiscard]] size_t memory_size() const;
  [[nodiscard]] Offset position() const;
  [[nodiscard]] uint64_t load_count() const { return load_count_; }

 private:
  struct Contents;
  struct Waiter {
    uint64_t attempt = 0;  // the first attempt that begins after this wait
    Instant since;
    std::function<void(bool)> callback;
  };
  // A request to the leader, or to the controller while there is no topic.
  struct Attempt {
    Instant deadline;
    uint64_t request_id = 0;
    std::optional<RegistryRecords> records{};  // the rest of the response, which has yet to be replayed
  };

  [[nodiscard]] bool is_wanted() const;
  [[nodiscard]] Instant deadline_of(const Waiter& waiter) const;
  Contents& fetching() { return loading_ != nullptr ? *loading_ : *contents_; }
  void begin_attempt();
  void begin_load(LeaderEpoch epoch);
  void on_response(RegistryResponse response);
  void replay_records();
  void end_attempt();
  void complete_attempt();
  void fail_attempt();

  const BrokerState& broker_;
  registry::Environment& environment_;
  RegistryRouter& router_;
  TurnBudget budget_;
  std::unique_ptr<Contents> contents_;
  std::unique_ptr<Contents> loading_;  // replaces contents_ when it is complete
  uint64_t generation_ = 0;
  uint64_t load_count_ = 0;

  std::list<Waiter> waiters_;  // in the order of arrival
  std::optional<Attempt> attempt_;
  uint64_t attempt_count_ = 0;
  uint64_t completed_attempt_ = 0;  // the last one that reached the leader's committed end
  uint64_t outdated_until_ = 0;
  bool continues_ = false;  // another attempt follows even if nobody waits
  Instant next_attempt_;
  Instant next_refresh_;
  std::optional<Instant> failing_since_;
  bool is_ready_ = false;
  bool is_stopped_ = false;
};

}  // namespace ottla
