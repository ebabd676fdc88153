#include "core/broker/groups/group_coordinators.h"

#include "core/foundation/model/handles/groups.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {

GroupCoordinators::GroupCoordinators(const Options& options, Instant now, Timestamp wall)
    : options_(options),
      context_({.settings = GroupSettings(*options.node),
                .node = options.node,
                .image = MetadataImage::empty(),
                .topics_changed = Offset(0),
                .entropy = options.entropy,
                .sink = options.sink,
                .request_budget = options.request_budget}),
      shards_({.self = options.self,
               .topic = kOffsetsTopic,
               .factory = this,
               .replicas = options.replicas,
               .purgatory = options.purgatory,
               .sink = options.sink,
               .compression = static_cast<CompressionType>(options.node->get(settings::kOffsetsTopicCompressionCodec)),
               .commit_timeout = Duration::from_ms(options.node->get(settings::kOffsetsCommitTimeoutMs)),
               .turn_work_max = options.turn_work_max,
               .memory = &memory_},
              now, wall) {
  memory_.size_max = options.memory_size_max;
}

std::unique_ptr<CoordinatorShard> GroupCoordinators::make(Timeline& timeline, CoordinatorWriter& writer) {
  return std::make_unique<GroupCoordinator>(context_, timeline, writer);
}

void GroupCoordinators::reconfigure() { context_.settings = GroupSettings(*options_.node); }

void GroupCoordinators::apply(const ImagePtr& image, const MetadataDelta& delta) {
  context_.apply(delta);
  std::set<std::string, std::less<>> gone;
  for (const TopicChange& change : delta.topics()) {
    if (change.after == nullptr) gone.insert(change.before->name);
  }
  if (!gone.empty()) {
    for (CoordinatorShard* coordinator : shards_.serving())
      static_cast<GroupCoordinator*>(coordinator)->on_topics_deleted(gone);
  }
  shards_.apply(image, delta);
}

}  // namespace ottla
