// The target assignment of a consumer group.
#include <algorithm>

#include "core/coordinators/group/consumer/consumer_groups.h"
#include "core/protocol/assignor/assignor.h"

namespace ottla {
namespace {

// The input of an assignor, together with the arrays that it points into.
class AssignorInput {
 public:
  AssignorInput(const MetadataImage& image, const std::set<std::string_view>& topics) {
    for (const std::string_view name : topics) {
      if (const TopicImage* topic = image.find_topic(name)) images_.push_back(topic);
    }
    std::sort(images_.begin(), images_.end(),
              [](const TopicImage* a, const TopicImage* b) { return assignor::topic_id_less(a->id, b->id); });
    for (const TopicImage* topic : images_) {
      topics_.push_back({.partition_count = static_cast<int32_t>(topic->partitions.size()), .racks = {}});
      index_by_id_[topic->id] = static_cast<uint32_t>(topics_.size() - 1);
      by_name_[topic->name] = static_cast<uint32_t>(topics_.size() - 1);
    }
  }

  // `matched`: the topics that the member's expression matches, if it has one.
  void add(const std::string& id, const ConsumerMember& member, const std::vector<std::string>* matched,
           const Partitions& owned) {
    MemberSpec& spec = specs_.emplace_back();
    spec.id = id;
    spec.instance = member.instance;
    for (const std::vector<std::string>* names : {&member.topics, matched}) {
      if (names == nullptr) continue;
      for (const std::string& name : *names) {
        const auto found = by_name_.find(name);
        if (found != by_name_.end()) spec.topics.emplace_back(found->second);
      }
    }
    spec.topics = as_set(std::move(spec.topics));
    for (const AssignedPartition& partition : owned) {
      const auto index = index_by_id_.find(partition.topic);
      if (index != index_by_id_.end()) spec.owned.push_back({assignor::TopicIndex(index->second), partition.partition});
    }
  }

  // One list for each member, in the order of add().
  std::vector<Partitions> assign(std::string_view by) const {
    std::vector<assignor::Member> members;
    for (const MemberSpec& spec : specs_) {
      assignor::Member& member = members.emplace_back();
      member.id = spec.id;
      if (spec.instance) member.instance_id = *spec.instance;
      member.topics = spec.topics;
      member.owned = spec.owned;
    }
    const assignor::Group group{.topics = topics_, .members = members};
    const assignor::Assignment given =
        by == "range" ? assignor::coordinator_range(group) : assignor::coordinator_uniform(group);
    std::vector<Partitions> assignments;
    for (const auto& partitions : given) {
      Partitions& mine = assignments.emplace_back();
      for (const assignor::Partition& partition : partitions)
        mine.push_back({images_[partition.topic.value()]->id, partition.partition});
      std::sort(mine.begin(), mine.end());
    }
    return assignments;
  }

 private:
  struct MemberSpec {
    std::string id;
    std::optional<std::string> instance;
    std::vector<assignor::TopicIndex> topics;
    std::vector<assignor::Partition> owned;
  };
  std::vector<const TopicImage*> images_;
  std::vector<assignor::Topic> topics_;
  std::map<TopicId, uint32_t> index_by_id_;
  std::map<std::string_view, uint32_t> by_name_;
  std::vector<MemberSpec> specs_;
};

// The assignor that most members prefer. Without votes, and in a tie, it is the node's first.
std::string preferred_assignor(const std::map<std::string, size_t>& votes, const std::string& first) {
  std::string wanted = first;
  size_t most = 0;
  for (const auto& [name, count] : votes) {
    if (count < most || (count == most && name != first)) continue;
    wanted = name;
    most = count;
  }
  return wanted;
}

}  // namespace

std::vector<Partitions> ConsumerGroups::assign(const Update& update) const {
  AssignorInput input(*context_.image, subscribed(update));
  std::map<std::string, size_t> votes;
  for (const auto& [id, member, target] : assignees(update)) {
    const auto matched = member.pattern ? update.patterns.find(*member.pattern) : update.patterns.end();
    input.add(id, member, matched == update.patterns.end() ? nullptr : &matched->second, target);
    if (member.assignor) ++votes[*member.assignor];
  }
  return input.assign(preferred_assignor(votes, context_.settings.consumer_assignors.front()));
}

}  // namespace ottla
