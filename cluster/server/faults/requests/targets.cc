#include "cluster/server/faults/requests/targets.h"

#include <set>
#include <tuple>
#include <utility>

#include "cluster/server/faults/requests/messages.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/api/services.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/shares/share_module.h"
#include "core/protocol/wire/messages/00_produce.h"
#include "core/protocol/wire/messages/01_fetch.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/78_share_fetch.h"

namespace ottla::intercept {
namespace {

class TargetFinder {
 public:
  TargetFinder(const Request& request, const Services& services)
      : request_(request),
        services_(services),
        schema_(*request.context->api().request().schema),
        version_(request.context->version()) {
    // The keys of FindCoordinator may be transactional ids.
    const wire::Field* key_type = schema_.find("keyType");
    names_groups_ = key_type == nullptr || wire::value_at<int8_t>(key_type->in(request.message)) == 0;
    const wire::Field* group = find_field(schema_, version_, {"groupId", "key"});
    if (group != nullptr && names_groups_) root_.group = text_at(group->in(request.message));
  }

  std::vector<Target> find() && {
    for (const Layout& layout : layouts_of(request_.context->api())) {
      root_.layout = &layout;
      add_listed(root_, schema_, request_.message);
    }
    if (request_.api_key() == kFetch) add_implied(*static_cast<const wire::FetchRequest*>(request_.message));
    if (request_.api_key() == kShareFetch) add_implied(*static_cast<const wire::ShareFetchRequest*>(request_.message));
    if (request_.api_key() == kMetadata) add_implied(*static_cast<const wire::MetadataRequest*>(request_.message));
    if (targets_.empty()) targets_.push_back(root_);
    return std::move(targets_);
  }

 private:
  using Partitions = std::set<std::tuple<std::string_view, Uuid, int64_t>>;

  [[nodiscard]] Target child_of(Target target, const Key& key, const void* element = nullptr) const {
    const Entity entity = target.layout->levels[target.depth].entity;
    const auto is_resource = [&](ConfigResource::Type type) {
      return entity == Entity::resource && key.number == static_cast<int64_t>(type);
    };
    if ((entity == Entity::group && names_groups_) || is_resource(ConfigResource::Type::group)) target.group = key.name;
    if (entity == Entity::topic || is_resource(ConfigResource::Type::topic)) target.topic = key.name;
    if (entity == Entity::partition) target.partition = static_cast<int32_t>(key.number);
    target.keys[target.depth] = key;
    target.elements[target.depth++] = element;
    return target;
  }

  void add_listed(const Target& parent, const wire::Schema& schema, void* structure) {
    const wire::Field* array = find_field(schema, version_, {parent.layout->levels[parent.depth].request});
    if (array == nullptr) return;
    for (void* element : elements_of(*array, structure)) {
      const Target target = child_of(parent, read_key(*array, element, version_, *request_.image), element);
      const size_t count = targets_.size();
      if (target.depth < kLevelsMax && array->nested != nullptr) add_listed(target, *array->nested, element);
      if (targets_.size() == count) targets_.push_back(target);
    }
  }

  // Returns the partitions that a fetch lists or forgets, and marks the targets for which it does both.
  template <class Fetch>
  Partitions mentioned_partitions(const Fetch& fetch) {
    Partitions mentioned;
    for (const auto& topic : fetch.forgotten_topics_data) {
      const Key key = read_key(*schema_.find("forgottenTopicsData"), &topic, version_, *request_.image);
      for (const int32_t index : topic.partitions) mentioned.emplace(key.name, key.topic_id, index);
    }
    for (Target& target : targets_)
      target.is_forgotten = !mentioned.emplace(target.topic, target.keys[0].topic_id, target.keys[1].number).second;
    return mentioned;
  }

  void add_partition(std::string_view name, const Uuid& id, int32_t index, const Partitions& mentioned) {
    const TopicImage* topic = request_.image->find_topic(id);
    name = topic != nullptr ? std::string_view(topic->name) : request_.context->arena().copy(name).view();
    if (mentioned.contains({name, id, index})) return;
    targets_.push_back(child_of(child_of(root_, {.name = name, .topic_id = id}), {.number = index}));
  }

  void add_implied(const wire::FetchRequest& fetch) {
    const FetchSession* session = services_.partitions->fetch_sessions.find(fetch.session_id);
    if (session == nullptr || fetch.session_epoch <= 0) return;
    const Partitions mentioned = mentioned_partitions(fetch);
    for (const FetchPartition& item : session->items) {
      if (item.used) add_partition(item.name, item.topic_id, item.index, mentioned);
    }
  }

  void add_implied(const wire::ShareFetchRequest& fetch) {
    const ShareSessionPtr session = services_.shares->sessions().find(root_.group, fetch.member_id.or_empty());
    if (session == nullptr || fetch.share_session_epoch <= 0) return;
    const Partitions mentioned = mentioned_partitions(fetch);
    for (const auto& entry : session->fetched)
      add_partition({}, entry.first.first, entry.first.second.value(), mentioned);
  }

  void add_implied(const wire::MetadataRequest& metadata) {
    if (version_ == 0 ? !targets_.empty() : !metadata.topics.is_null()) return;
    RequestAuthorizer(services_, *request_.context)
        .for_each_topic(AclOperation::describe, [&](const TopicImage& topic) {
          targets_.push_back(child_of(root_, {.name = topic.name, .topic_id = topic.id}));
          return true;
        });
  }

  const Request& request_;
  const Services& services_;
  const wire::Schema& schema_;
  const wire::Version version_;
  bool names_groups_;
  Target root_;
  std::vector<Target> targets_;
};

}  // namespace

bool Request::expects_response() const {
  return api_key() != kProduce || static_cast<const wire::ProduceRequest*>(message)->acks != 0;
}

std::vector<Target> find_targets(const Request& request, const Services& services) {
  return TargetFinder(request, services).find();
}

}  // namespace ottla::intercept
