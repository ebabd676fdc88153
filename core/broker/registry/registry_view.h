// This node's view of the schema registry: a state that replays the committed records of __schemas, which it fetches
// from the leader. It fetches only on demand, so a node whose registry is unused has no state.
//
// A state belongs to one leader epoch, because an unclean election may have lost some of its records. Under a new
// leader the view loads a new state, and serves the old one until the new one is complete.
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

  // Returns the state, which may lack recent changes and is empty until the view has caught up once. The reference is
  // valid until the next turn(). The caller must not change the state.
  registry::State& state();
  // Returns null until the view has completed its first load.
  [[nodiscard]] const registry::State* loaded_state() const;
  // The generation rises whenever the state changes or is replaced.
  [[nodiscard]] uint64_t generation() const { return generation_; }

  // Catches up with the leader, and calls back once from turn(). The callback gets true if the state has every write
  // that was acknowledged before this call. It gets false if there was no leader for a second, the wait timed out, or
  // the broker is stopping. The caller must limit how many of its calls are waiting.
  void catch_up(std::function<void(bool)> callback);
  // Charges a callback's work to the turn budget. Once the budget is used up, further callbacks wait for the next turn.
  void spend(int64_t cost) { budget_.spend(cost); }
  // Catches up in the background if the view has not tried to for a second. Callers that never wait for catch_up() need
  // this, or they would never learn of a deletion.
  void refresh_if_old();
  // Records that a client of this node has deleted something. is_outdated() is then true until the view has caught up.
  void mark_outdated() { outdated_until_ = attempt_count_ + 1; }
  [[nodiscard]] bool is_outdated() const { return completed_attempt_ < outdated_until_; }

  void on_leader_changed();
  void tick() { budget_.renew(); }
  [[nodiscard]] Instant next_deadline() const;
  // Advances the view, and returns true if anything happened. While the broker is not ready, this only ends waits that
  // have timed out.
  bool turn(bool is_ready);
  [[nodiscard]] int64_t turn_work() const { return budget_.spent(); }
  void stop() { is_stopped_ = true; }

  [[nodiscard]] size_t memory_size() const;
  [[nodiscard]] Offset position() const;
  [[nodiscard]] uint64_t load_count() const { return load_count_; }

 private:
  struct Contents;
  struct Waiter {
    // The number of the first attempt that begins after the waiter was added.
    uint64_t attempt = 0;
    Instant since;
    std::function<void(bool)> callback;
  };
  // An attempt to catch up is one request to the leader, or to the controller while the topic does not exist.
  struct Attempt {
    Instant deadline;
    uint64_t request_id = 0;
    // The part of the response that has not been replayed yet.
    std::optional<RegistryRecords> records{};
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
  // The state that is being loaded replaces contents_ when it is complete.
  std::unique_ptr<Contents> loading_;
  uint64_t generation_ = 0;
  uint64_t load_count_ = 0;

  // The waiters are in arrival order.
  std::list<Waiter> waiters_;
  std::optional<Attempt> attempt_;
  uint64_t attempt_count_ = 0;
  // The number of the last attempt that reached the leader's high watermark.
  uint64_t completed_attempt_ = 0;
  uint64_t outdated_until_ = 0;
  // If this flag is set, another attempt follows even if there are no waiters.
  bool continues_ = false;
  Instant next_attempt_;
  Instant next_refresh_;
  std::optional<Instant> failing_since_;
  bool is_ready_ = false;
  bool is_stopped_ = false;
};

}  // namespace ottla
