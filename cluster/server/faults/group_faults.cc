// What coordinators do to their clients: rebalances, evictions, and the fencing of producers.
#include <algorithm>

#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/transactions.h"
#include "cluster/server/faults/context.h"

namespace ottla::faults {
namespace {

Error no_members(const std::string& group) {
  return {ErrorCode::invalid_state, "group " + group + " has no members. A consumer joins when it polls"};
}

admin::GroupDescription fetch_active_group(const Context& context, const Arguments& given) {
  admin::GroupDescription group = context.admin(
      [name = given.text("group")](admin::Admin client) { return admin::fetch_existing_members(client, name); });
  if (group.members.empty()) throw no_members(group.name);
  return group;
}

std::string run_rebalance(Context& context, const Arguments& given) {
  const admin::GroupDescription group = fetch_active_group(context, given);
  if (group.is_share()) {
    throw Error(ErrorCode::invalid_state,
                group.name + " is a share group, whose members have no partitions to revoke. Evict a member instead");
  }
  // All nodes are asked, because one that is cut off may take itself for the coordinator, too.
  context.wait([&](LocalNodes& nodes) {
    std::set<ErrorCode> outcomes;
    for (Node* node : nodes.nodes()) {
      if (node->paused() || !node->ready()) continue;
      node->change([&](Broker& broker) { outcomes.insert(broker.force_rebalance(group.name)); });
    }
    if (outcomes.contains(ErrorCode::none)) return "";
    if (outcomes.contains(ErrorCode::group_id_not_found)) throw no_members(group.name);
    return "the group has no coordinator";
  });
  return to_json(context.registry().note("group " + group.name + " has begun a rebalance"));
}

// A member id counts before an instance id, and that before a client id.
const admin::MemberDescription& find_named_member(const admin::GroupDescription& group, const std::string& name) {
  using Member = admin::MemberDescription;
  for (const auto field : {&Member::id, &Member::instance, &Member::client}) {
    if (!name.empty() && std::ranges::count(group.members, name, field) == 1)
      return *std::ranges::find(group.members, name, field);
  }
  constexpr size_t kListedMax = 10;
  std::string listed;
  for (size_t at = 0; at < std::min(group.members.size(), kListedMax); ++at)
    listed += (at == 0 ? "" : ", ") + group.members[at].id + " (client " + group.members[at].client + ")";
  Arguments::refuse("member", "the member id, instance id or client id of exactly one member, not \"" + name +
                                  "\". The group has " + admin::count_text(group.members.size(), "member") + ": " +
                                  listed);
}

std::string run_evict(Context& context, const Arguments& given) {
  const admin::GroupDescription group = fetch_active_group(context, given);
  const auto load = [](const admin::MemberDescription& member) { return member.partitions.size(); };
  const admin::MemberDescription member = given.find("member") == nullptr
                                              ? *std::ranges::max_element(group.members, {}, load)
                                              : find_named_member(group, given.text("member"));
  context.admin([group, id = member.id](admin::Admin client) { return admin::remove_member(client, group, id); });
  context.registry().note("group " + group.name + " has evicted " + member.id + " (client " + member.client + ")");
  return to_json(Fields{{"member", member.id}});
}

std::string run_fence_producer(Context& context, const Arguments& given) {
  const std::string id = given.text("transactionalId");
  context.admin([id](admin::Admin client) { return admin::fence_producer(client, id); });
  return to_json(context.registry().note("the producer with the transactional id " + id + " was fenced"));
}

}  // namespace

Subject group_faults() {
  const Parameter group{"group", Parameter::text, "The group.", Parameter::required};
  return {{
      {"rebalance", "Starts a rebalance of a group.", run_rebalance, {group}},
      {"evict",
       "Removes a member from its group, as if its session had timed out.",
       run_evict,
       {group,
        {"member", Parameter::text,
         "Its member id, instance id or client id. Defaults to the member with the most partitions.",
         Parameter::positional}}},
      {"fence_producer",
       "Fences a transactional producer, and aborts its open transaction.",
       run_fence_producer,
       {{"transactionalId", Parameter::text, "Its transactional id.", Parameter::required}}},
  }};
}

}  // namespace ottla::faults
