#include "core/broker/registry/schema_jobs.h"

#include <utility>

#include "core/foundation/model/limits/units.h"

namespace ottla {
namespace {

struct SchemaWork final : Job {
  static constexpr std::string_view kName = "schema work";

  SchemaWork(registry::Work first, std::function<void()> then) : work(std::move(first)), done(std::move(then)) {}
  Step step() override {
    parsed = std::exchange(work, nullptr)(&is_cancelled());
    return Step::done;
  }
  [[nodiscard]] std::string_view name() const override { return kName; }

  registry::Work work;
  std::function<void()> done;
  registry::ParsedList parsed;
};

}  // namespace

JobQueue::Handle SchemaJobs::start(std::string user, registry::Work work, std::function<void()> done) {
  return jobs_.start_for(std::move(user), std::make_unique<SchemaWork>(std::move(work), std::move(done)));
}

bool SchemaJobs::completed(Job& job) {
  if (job.name() != SchemaWork::kName) return false;
  auto& ended = finished<SchemaWork>(job);
  std::vector<registry::ParsedPtr> dropped = cache_.add(std::exchange(ended.parsed, {}));
  size_t dropped_size = 0;
  for (const registry::ParsedPtr& parsed : dropped) dropped_size += parsed->size;
  // Large evicted schemas are freed in a job, because freeing them would hold up the event loop.
  if (dropped_size > limits::kMiB) {
    jobs_.start(std::make_unique<SchemaWork>(
        [freed = std::move(dropped)](const std::atomic<bool>*) { return registry::ParsedList(); }, [] {}));
  }
  ended.done();
  return true;
}

}  // namespace ottla
