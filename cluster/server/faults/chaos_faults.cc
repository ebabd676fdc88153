// Chaos: a lasting fault whose thread carries out a schedule (chaos_schedule.h) through the other operations.
#include <algorithm>
#include <array>
#include <bit>
#include <mutex>
#include <system_error>
#include <vector>

#include "cluster/clients/admin/groups.h"
#include "cluster/server/faults/chaos_schedule.h"
#include "cluster/server/faults/context.h"
#include "cluster/server/node/local/under_replicated.h"
#include "cluster/transport/net/thread.h"
#include "core/foundation/model/topic_name.h"
#include "core/foundation/os/posix_entropy.h"

namespace ottla::faults {
namespace {

constexpr Duration kChaosStepTimeout = Duration::from_s(5);
constexpr uint32_t kRandomSeedEnd = 1'000'000;  // short enough to type

// These two complete the arguments of a step. False: the cluster has nothing to choose from.
bool choose_partition(const Context& context, ChaosStep& step) {
  const ImagePtr image = context.on_loop([](const LocalNodes& nodes) { return newest_image(nodes); });
  std::vector<const TopicImage*> topics;
  image->for_each_topic([&](const TopicImage& topic) {
    const bool fits = is_internal_topic(topic.name) == (step.needs == ChaosStep::Needs::coordinator);
    if (fits && !topic.partitions.empty() && topic.partitions[0].replicas().size() > 1) topics.push_back(&topic);
    return true;
  });
  if (topics.empty()) return false;
  const TopicImage& topic = *topics[step.choice % topics.size()];
  const uint64_t partition = step.choice / topics.size() % topic.partitions.size();
  step.arguments.add("topic", JsonValue::of_string(topic.name));
  step.arguments.add("partition", JsonValue::of_integer(static_cast<int64_t>(partition)));
  return true;
}

bool choose_group(const Context& context, ChaosStep& step) {
  auto groups = context.admin([](admin::Admin client) { return admin::fetch_groups(client); }).groups;
  std::erase_if(groups,
                [](const admin::GroupListing& group) { return group.state != "stable" || group.type == "share"; });
  if (groups.empty()) return false;
  step.arguments.add("group", JsonValue::of_string(groups[step.choice % groups.size()].name));
  return true;
}

class ChaosRun : public std::enable_shared_from_this<ChaosRun> {
 public:
  ChaosRun(const Context& context, int64_t seed)
      : control_(context.control()),
        registry_(context.registry()),
        seed_(seed),
        schedule_(static_cast<uint64_t>(seed), context.node_count()) {}

  Fault start() {
    const std::lock_guard lock(mutex_);
    Fault fault = registry_.add({.description = "chaos with seed " + std::to_string(seed_),
                                 .undo = [self = shared_from_this()](Context& healing) { self->end(healing); },
                                 .hits = hits_,
                                 .key = "chaos"});
    id_ = fault.id;
    try {
      thread_ = Thread([this] { run_rounds(); });
    } catch (const std::system_error& error) {
      (void)registry_.take(id_);
      throw Error(ErrorCode::invalid_state, std::string("cannot start a thread for chaos: ") + error.what());
    }
    return fault;
  }

  // Whether the first faults on requests were set.
  [[nodiscard]] bool has_begun() const { return has_begun_ || is_stopped_; }

  void stop() {
    is_stopped_ = true;
    const std::lock_guard lock(mutex_);
    thread_.join();
  }

 private:
  void end(Context& healing) {
    stop();
    heal_round(healing);
  }

  void run_rounds() {
    while (!is_stopped_) {
      ChaosRound round = schedule_.next();
      for (ChaosStep& step : round.steps) {
        attempt(step.operation, [&](Context& context) { take_step(context, step); });
        if (step.pause > Duration()) rest(step.pause);
      }
      attempt("heal", [&](Context& context) { heal_round(context); });
      rest(round.rest);
    }
  }

  // The application changes the cluster, too: it may have deleted the topic. So an error only goes to the history.
  void attempt(std::string_view what, const std::function<void(Context&)>& action) {
    try {
      Context context(control_, kChaosStepTimeout, is_stopped_);
      if (!is_stopped_) action(context);
    } catch (const std::exception& error) {
      if (!is_stopped_) registry_.note("chaos skipped " + std::string(what) + ": " + error.what());
    }
  }

  void rest(Duration duration) {
    has_begun_ = true;
    attempt("a pause", [&](const Context& context) { context.sleep(duration); });
  }

  void take_step(const Context& context, ChaosStep& step) {
    if (!prepare(context, step)) return;
    // stop() does not cancel this call. Otherwise a leader could move after chaos has ended.
    const JsonValue result = parse_json(control_.run(step.operation, step.arguments, kChaosStepTimeout)).value();
    const JsonValue* active = result.find("active");
    if (active != nullptr && active->is_true()) {
      lasting_.push_back(*result.find("id")->integer());
    } else {
      ++*hits_;
    }
  }

  bool prepare(const Context& context, ChaosStep& step) {
    using Needs = ChaosStep::Needs;
    if (step.needs == Needs::nothing) return true;
    if (step.needs == Needs::group) return choose_group(context, step);
    if (step.needs != Needs::health) return choose_partition(context, step);
    if (has_foreign_fault()) throw Error(ErrorCode::invalid_state, "a node has another fault");
    context.wait(find_under_replicated_partition);
    must_recover_ = true;
    return true;
  }

  [[nodiscard]] bool has_foreign_fault() const {
    return std::ranges::any_of(registry_.active(), [&](const Fault& fault) {
      return fault.id != id_ && !fault.affects_only_clients && std::ranges::count(lasting_, fault.id) == 0;
    });
  }

  // After an error, the next call continues.
  void heal_round(Context& context) {
    while (!lasting_.empty()) {
      if (registry_.find(lasting_.front())) {
        const JsonValue ended = context.call("remove", "{\"id\": " + std::to_string(lasting_.front()) + "}");
        *hits_ += ended.find("hits")->unsigned_integer().value_or(1);
      }
      lasting_.erase(lasting_.begin());
    }
    if (!must_recover_) return;
    context.wait([&](const LocalNodes& nodes) -> std::string {
      if (has_foreign_fault()) return "";
      return nodes.ready() ? find_under_replicated_partition(nodes) : "not all nodes are serving clients";
    });
    must_recover_ = false;
  }

  Control& control_;
  Registry& registry_;
  const int64_t seed_;
  const Hits hits_ = std::make_shared<std::atomic<uint64_t>>(0);
  FaultId id_ = 0;
  std::atomic<bool> has_begun_ = false;
  std::atomic<bool> is_stopped_ = false;
  std::mutex mutex_;  // guards thread_
  Thread thread_;
  // These belong to the thread, and to end() after it.
  ChaosSchedule schedule_;
  std::vector<FaultId> lasting_;
  bool must_recover_ = false;  // a node was slow or down
};

struct ChaosState final : State {
  void close() override {
    if (latest != nullptr) latest->stop();
  }
  std::shared_ptr<ChaosRun> latest;  // an earlier one is stopped by the operation that removes it
};

int64_t random_chaos_seed() {
  std::array<uint8_t, sizeof(uint32_t)> bytes{};
  PosixEntropy().fill(bytes);
  return std::bit_cast<uint32_t>(bytes) % kRandomSeedEnd;
}

std::string run_chaos(Context& context, const Arguments& given) {
  const int64_t seed = given.number<int64_t>("seed").value_or(random_chaos_seed());
  const auto run = std::make_shared<ChaosRun>(context, seed);
  const Fault fault = context.on_loop([&](LocalNodes&) {
    if (context.registry().find_key("chaos") != 0)
      throw Error(ErrorCode::invalid_state, "chaos is already running on this cluster. End it first");
    Fault started = run->start();
    context.state<ChaosState>().latest = run;
    return started;
  });
  context.wait([&](const LocalNodes&) { return run->has_begun() ? "" : "the first faults are not set"; });
  return to_json(fault.fields() + Fields{{"seed", seed}});
}

}  // namespace

Subject chaos_faults() {
  const Parameter seed{"seed", Parameter::number,
                       "Reproduces the faults, but not the clients' timing. Random by default."};
  return {{{"chaos", "Injects random faults that a correct client must survive.", run_chaos, {seed}}},
          make_state<ChaosState>};
}

}  // namespace ottla::faults
