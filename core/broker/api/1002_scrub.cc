// Scrub, version 0: starts to check this broker's replicas against their checksums, and to compare the replicas of the
// partitions that this broker is responsible for (replica_comparisons.h). The response lists the findings for the
// requested topics.
//
// Starting a scrub needs ALTER on the cluster, and querying the findings needs DESCRIBE. Unknown topics are ignored.
#include <algorithm>
#include <utility>
#include <vector>

#include "core/broker/api/handlers.h"
#include "core/broker/api/request_steps.h"
#include "core/broker/health/health_module.h"
#include "core/broker/partitions/partition_module.h"
#include "core/protocol/wire/messages/1002_scrub.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla::api::scrub {
namespace {

using Response = wire::ScrubResponse;

constexpr size_t kListedComparisonsMax = 1000;

// Each step starts the scrub for one topic.
class ScrubSteps {
 public:
  ScrubSteps(Services& services, RequestContextPtr context, const wire::ScrubRequest& request)
      : services_(&services),
        context_(std::move(context)),
        topics_(context_->arena().copy_array(request.topics)),
        is_done_(!request.starts) {
    std::sort(topics_.begin(), topics_.end());
  }

  [[nodiscard]] bool done() const { return is_done_; }

  int64_t step() {
    const TopicImage* next = nullptr;
    const auto take = [&](const TopicImage& topic) {
      if (topic.name != last_topic_) next = &topic;
      return next == nullptr;
    };
    RequestAuthorizer(*services_, *context_)
        .for_each_topic(Permission::on_cluster(AclOperation::alter), take, last_topic_);
    is_done_ = next == nullptr;
    if (is_done_) return 1;
    last_topic_ = next->name;
    if (!is_wanted(next->name)) return 1;
    for (int32_t number = 0; number < std::ssize(next->partitions); ++number) start(*next, PartitionIndex(number));
    return std::ssize(next->partitions);
  }

  void finish(bool) {
    ReplicaManager& replicas = services_->partitions->replicas;
    for (size_t directory = 0; directory < replicas.logs().directories().size(); ++directory) {
      response_.replicas_left += static_cast<int32_t>(replicas.scrubber(directory).requested_count());
      for (const auto& [partition, state, reason] : replicas.repair().reports(directory)) {
        if (is_wanted(std::string_view(partition).substr(0, partition.rfind('-'))))
          add_finding(partition, services_->self, text(state), reason);
      }
    }
    add_comparisons();
    response_.broker_epoch = services_->broker_epoch;
    response_.findings = context_->arena().copy_array(findings_);
    context_->respond(response_);
  }

 private:
  [[nodiscard]] bool is_wanted(std::string_view topic) const {
    return topics_.empty() || std::binary_search(topics_.begin(), topics_.end(), wire::String(topic));
  }

  void start(const TopicImage& topic, PartitionIndex index) {
    response_.comparison_count += services_->health->comparisons.request(topic, index) ? 1 : 0;
    const Log* log = services_->partitions->replicas.logs().find(topic, index);
    if (log == nullptr) return;
    ++response_.replica_count;
    response_.size += log->size();
    services_->partitions->replicas.scrubber(directory_of(log->number())).request(log->partition());
  }

  // Partitions whose replicas differ are listed first, because the length of the list is limited.
  void add_comparisons() {
    ReplicaComparisons& comparisons = services_->health->comparisons;
    comparisons.review_findings();
    response_.comparisons_left = static_cast<int32_t>(comparisons.left_count());
    size_t count = 0;
    for (const bool differs : {true, false}) {
      for (const auto& [key, finding] : comparisons.findings()) {
        if (finding.differs != differs || !is_wanted(finding.partition.topic)) continue;
        ++response_.unequal_count;
        if (++count <= kListedComparisonsMax)
          add_finding(finding.partition.text(), finding.outlier, differs ? "different" : "not compared",
                      finding.reason);
      }
    }
  }

  void add_finding(std::string_view partition, BrokerId node, std::string_view state, std::string_view reason) {
    wire::Arena& arena = context_->arena();
    findings_.push_back({arena.copy(partition), node.value(), state, arena.copy(reason)});
  }

  Services* services_;
  RequestContextPtr context_;
  std::span<wire::String> topics_;
  bool is_done_;
  std::string last_topic_;
  Response response_;
  std::vector<Response::Finding> findings_;
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ScrubRequest& request) {
  if (!RequestAuthorizer(services, *context).cluster(request.starts ? AclOperation::alter : AclOperation::describe))
    return context->respond_with_error<Response>(ErrorCode::cluster_authorization_failed);
  DelayedSteps<ScrubSteps>::run(services, {services, std::move(context), request});
}

}  // namespace ottla::api::scrub
