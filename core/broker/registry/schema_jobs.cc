#include "core/broker/registry/schema_jobs.h"

#include <utility>

#include "core/model/limits.h"

namespace ottla {
namespace {

class SchemaWork final : public Job {
 public:
  explicit SchemaWork(std::function<void()> work) : work_(std::move(work)) {}
  Step step() override {
    std::exchange(work_, nullptr)();
    return Step::done;
  }
  [[nodiscard]] std::string_view name() const override { return "schema work"; }

 private:
  std::function<void()> work_;
};

}  // namespace

void SchemaJobs::add(std::weak_ptr<const void> owner, std::function<void()> work, std::function<void()> done) {
  waiting_.remove_if([](const Task& task) { return task.owner.expired(); });
  waiting_.push_back({std::move(owner), std::move(work), std::move(done)});
  begin_next();
}

void SchemaJobs::begin_next() {
  for (; !waiting_.empty() && running_.size() < limits::kSchemaJobsMax; waiting_.pop_front()) {
    Task& task = waiting_.front();
    if (task.owner.expired()) continue;
    const JobId id = jobs_.start(std::make_unique<SchemaWork>(std::exchange(task.work, nullptr)));
    running_.emplace(id, std::move(task));
  }
}

bool SchemaJobs::completed(JobId id) {
  const auto ended = running_.extract(id);
  if (ended.empty()) return false;
  if (const auto owner = ended.mapped().owner.lock()) ended.mapped().done();
  begin_next();
  return true;
}

}  // namespace ottla
