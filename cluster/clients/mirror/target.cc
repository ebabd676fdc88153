#include "cluster/clients/mirror/target.h"

#include "cluster/clients/admin/access.h"
#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/share_offsets.h"
#include "cluster/clients/admin/topics.h"
#include "cluster/clients/mirror/calls.h"
#include "core/foundation/model/handles/topics.h"
#include "core/foundation/model/settings.h"
#include "core/metadata/mirror_topics.h"
#include "core/protocol/wire/messages/1005_describe_remote_logs.h"
#include "core/protocol/wire/messages/37_create_partitions.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"

namespace ottla::mirror {
namespace {

struct FencedChange {
  std::string topic;
  std::string token;
  std::vector<admin::SettingChange> settings{};
};

// A refusal of the token is no error. The first attempt of this very change may have replaced it.
Future<Done> change_fenced(const Cluster& target, const std::vector<FencedChange>& all) {
  using Request = wire::IncrementalAlterConfigsRequest;
  return for_each_in_turn(in_chunks(all, 500), 1, [target](const std::vector<FencedChange>& changes) {
    const auto build = [changes](Request& request, wire::Arena& arena) {
      constexpr int8_t kTopic = 2;
      const auto resources = arena.array<Request::Resource>(changes.size());
      for (size_t at = 0; at < changes.size(); ++at) {
        const FencedChange& change = changes[at];
        resources[at] = {kTopic, std::string_view(change.topic), admin::configs_of(change.settings, arena),
                         std::string_view(change.token)};
      }
      request.resources = resources;
    };
    const auto read = [](const wire::IncrementalAlterConfigsResponse& response) {
      for (const auto& result : response.responses) {
        if (error_from_wire(result.error_code) != kMirrorRefusal)
          admin::check_topic_code(result.error_code, std::string(result.resource_name.view()), result.error_message);
      }
      return Done();
    };
    return target.admin().send<Request, wire::IncrementalAlterConfigsResponse>({.is_change = true}, build, read);
  });
}

Future<Done> add_partitions(const Cluster& target, const std::string& topic, const std::string& token, int32_t count) {
  using Request = wire::CreatePartitionsRequest;
  return target.admin().send<Request, wire::CreatePartitionsResponse>(
      {.is_change = true},
      [topic, token, count](Request& request, wire::Arena& arena) {
        admin::add_only(request.topics, arena) = {std::string_view(topic), count, wire::null, std::string_view(token)};
        request.timeout_ms = 30'000;
      },
      [topic](const wire::CreatePartitionsResponse& response) {
        const auto& result = admin::only_result(response.results, "topic " + topic);
        const std::string_view why = result.error_message.or_empty().view();
        if (!why.starts_with("Topic already has"))
          admin::check_topic_code(result.error_code, topic, result.error_message);
        return Done();
      });
}

// Returns how many markers it has appended to each topic. A response also proves that the leader knows the new token,
// so no batch of a fenced copier can follow.
std::map<std::string, int64_t> abort_open_transactions(Host& host, const Cluster& target,
                                                       const std::vector<MirrorTopic>& topics) {
  PartitionRequests<Append> appends(host, target);
  std::map<std::string, int64_t> counts;
  const auto abort_at = [&](std::shared_ptr<TopicHandle> topic, int32_t index, Offset end) {
    appends.add({{std::move(topic), index}, end, {}, Offset(-1), Offset(-1), true});
  };
  int64_t left = 0;
  for (const MirrorTopic& topic : topics) {
    const auto handle = std::make_shared<TopicHandle>(TopicHandle{topic.name, topic.token});
    for (int32_t index = 0; index < topic.partition_count; ++index, ++left) abort_at(handle, index, Offset(0));
  }
  while (left > 0) {
    host.run_until([&] { return appends.due(); });
    for (const Append& done : appends.poll()) {
      if (done.error != ErrorCode::none && !done.has_missed())
        throw Error(done.error, "partition " + done.name() + ": " + done.why());
      const bool has_aborted = !done.has_missed() && done.log_end > done.expected_end;
      if (has_aborted) counts[done.topic->name] += done.log_end - done.expected_end;
      if (done.has_missed() || has_aborted) {
        abort_at(done.topic, done.index, done.log_end);
      } else {
        --left;
      }
    }
  }
  return counts;
}

// A producer gives up when a leader refuses it. So this waits until no leader knows the topics as mirrors.
Future<Done> await_release(const Cluster& target, const std::vector<std::string>& names) {
  using Request = wire::MirrorAppendRequest;
  const auto build = [names](Request& request, wire::Arena& arena) {
    const auto topics = arena.array<Request::Topic>(names.size());
    for (size_t at = 0; at < names.size(); ++at) topics[at].name = std::string_view(names[at]);
    request.is_query = true;
    request.topics = topics;
  };
  const auto read = [](const wire::MirrorAppendResponse& response) {
    for (const auto& topic : response.topics) {
      if (!topic.mirror_source.empty())
        throw Error(ErrorCode::request_timed_out, "topic " + std::string(topic.name.view()) + " is still a mirror");
    }
    return Done();
  };
  return target.admin().retry<Done>([=](admin::Admin once) {
    return admin::fetch_metadata(once, names).then([=](const admin::Metadata& metadata) {
      std::set<int32_t> leaders;
      for (const admin::PartitionInfo& partition : metadata.partitions) leaders.insert(partition.leader);
      leaders.erase(-1);
      return for_each_in_turn(std::vector(leaders.begin(), leaders.end()), 32, [=](int32_t leader) {
        return once.send<Request, wire::MirrorAppendResponse>(metadata.route_to(once, leader), build, read);
      });
    });
  });
}

// The controller refuses a local retention above the total one. A topic can still have that, by a default of its cluster.
void limit_local_retention(Settings& settings, const std::string& total_name) {
  const auto local = settings.find("local." + total_name);
  const int64_t total = read_integer(admin::OffsetDetails::find(settings, total_name)).value_or(-1);
  if (local == settings.end() || total < 0) return;
  if (const int64_t own = read_integer(local->second).value_or(-1); own == -1 || own > total) local->second = "-2";
}

}  // namespace

Future<bool> fetch_has_bucket(const Cluster& target) {
  using Request = wire::DescribeRemoteLogsRequest;
  using Response = wire::DescribeRemoteLogsResponse;
  const auto build = [](Request& request, wire::Arena& arena) { request.topics = arena.array<wire::String>(0); };
  return target.admin()
      .send<Request, Response>({}, build, [](const Response& response) { return response.has_bucket; })
      .ignore_error(ErrorCode::unsupported_version);
}

std::string fit_tiering(TopicCatalog& wanted, const TopicCatalog& present, bool has_bucket) {
  const auto is_of_tiering = [](const auto& setting) { return is_tiering_setting(setting.first); };
  std::vector<std::string> untiered;
  for (auto& [name, topic] : wanted.topics) {
    if (!topic.settings.empty() && !(topic.is_tiered() && has_bucket)) {
      if (topic.is_tiered()) untiered.push_back(name);
      std::erase_if(topic.settings, is_of_tiering);
      if (const auto copy = present.topics.find(name); copy != present.topics.end())
        std::ranges::copy_if(copy->second.settings, std::inserter(topic.settings, topic.settings.end()), is_of_tiering);
    }
    limit_local_retention(topic.settings, "retention.ms");
    limit_local_retention(topic.settings, "retention.bytes");
  }
  if (untiered.empty()) return "";
  return "the target has no ottla.remote.url, so its disks must hold all records of these tiered topics: " +
         names_text(untiered);
}

Future<Done> create_mirror_topic(const Cluster& target, const SourceTopic& topic, const MirrorToken& token,
                                 const std::string& bootstrap, int16_t replication_factor) {
  NewTopic created{topic.name, topic.partition_count, replication_factor, topic.settings};
  created.settings[std::string(settings::kMirrorSource.name)] = token.text();
  if (!bootstrap.empty()) created.settings[std::string(settings::kMirrorBootstrapServers.name)] = bootstrap;
  return admin::create_topic(target.admin(), std::move(created), true).discard_value();
}

Future<Done> update_mirror_topic(const Cluster& target, const SourceTopic& present, const SourceTopic& wanted) {
  FencedChange change{present.name, present.mirror_token};
  for (const auto& [name, value] : wanted.settings) {
    if (admin::OffsetDetails::find(present.settings, name) != value) change.settings.emplace_back(name, value);
  }
  for (const auto& [name, value] : present.settings) {
    if (!wanted.settings.contains(name) && !present.inherited_settings.contains(name))
      change.settings.emplace_back(name, std::nullopt);
  }
  Future<Done> changed = change.settings.empty() ? Future<Done>(Done()) : change_fenced(target, {change});
  if (present.partition_count >= wanted.partition_count) return changed;
  return changed.then([target, change, count = wanted.partition_count](Done) {
    return add_partitions(target, change.topic, change.token, count);
  });
}

Future<StoredGroups> store_groups(const Cluster& target, const Groups& groups, const Tokens& tokens) {
  using Group = std::pair<std::string, GroupOffsets>;
  const auto stored = std::make_shared<StoredGroups>();
  const auto store = [target, stored, tokens = std::make_shared<const Tokens>(tokens)](const Group& group) {
    const auto& [name, wanted] = group;
    admin::OffsetDetails details{wanted.metadata};
    for (const auto& [partition, offset] : wanted.offsets) {
      if (tokens->contains(partition.topic)) details.mirror_sources[partition.topic] = tokens->at(partition.topic);
    }
    const auto attempt = [group, details](admin::Admin once) {
      const auto commit = group.second.is_share ? admin::alter_share_offsets : admin::commit_offsets;
      return commit(once, group.first, group.second.offsets, details)
          .then([once, group](Done) {
            const Settings& settings = group.second.settings;
            if (settings.empty()) return Future<Done>(Done());
            return admin::change_settings(once, {"group", group.first}, {settings.begin(), settings.end()})
                .discard_value();
          })
          .recover([](const Error& error) -> Done {
            // The coordinator may not know of a new token yet.
            throw error.code == kMirrorRefusal
                ? Error(ErrorCode::coordinator_not_available, std::string(kFencedCopierMessage))
                : error;
          });
    };
    return target.admin(Duration::from_s(10)).retry<Done>(attempt).recover([stored, name = name](const Error& error) {
      const bool has_members = error.code == ErrorCode::unknown_member_id || error.code == ErrorCode::non_empty_group;
      has_members ? stored->in_use.push_back(name) : void(stored->failed[name] = error.what());
      return Done();
    });
  };
  return for_each_in_turn(std::vector<Group>(groups.begin(), groups.end()), 32, store).then([stored](Done) {
    return std::move(*stored);
  });
}

Future<std::string> store_access_rules(const Cluster& target, const AccessRules& rules) {
  using Users = std::vector<admin::UserInfo>;
  const auto add_acls = [target](const std::vector<StandardAcl>& some) {
    return admin::create_acls(target.admin(), some);
  };
  const auto set_quotas = [target](const admin::QuotaInfo& quotas) {
    return admin::change_quotas(target.admin(), quotas).discard_value();
  };
  return for_each_in_turn(in_chunks(rules.acls, 1000), 1, add_acls)
      .then([quotas = rules.quotas, set_quotas](Done) { return for_each_in_turn(quotas, 32, set_quotas); })
      .then([target, has_users = !rules.users.empty()](Done) {
        return has_users ? admin::fetch_users(target.admin(Duration::from_s(5))).ignore_errors()
                         : Future<Users>(Users());
      })
      .then([users = rules.users](const Users& present) mutable {
        for (const admin::UserInfo& user : present) std::erase(users, user.name);
        std::string list;
        for (const std::string& user : users) list += (list.empty() ? "" : ", ") + user;
        return users.empty() ? "" : "passwords cannot be copied. Create these users with `ottla user add`: " + list;
      });
}

void enter_phase(Host& host, const Cluster& target, std::vector<MirrorTopic>& topics, MirrorToken::Phase phase) {
  std::vector<FencedChange> changes;
  for (MirrorTopic& topic : topics) {
    MirrorToken token = MirrorToken::parse(topic.token).value_or(MirrorToken{topic.token, Timestamp::from_ms(0)});
    if (std::exchange(token.phase, phase) == phase) continue;
    changes.push_back({topic.name, topic.token, {{std::string(settings::kMirrorSource.name), token.text()}}});
    topic.token = token.text();
  }
  host.await(change_fenced(target, changes));
}

std::map<std::string, int64_t> release_topics(Host& host, const Cluster& target,
                                              const std::vector<MirrorTopic>& topics) {
  std::map<std::string, int64_t> aborted = abort_open_transactions(host, target, topics);
  std::vector<FencedChange> changes;
  std::vector<std::string> names;
  for (const MirrorTopic& topic : topics) {
    FencedChange& change = changes.emplace_back(FencedChange{topic.name, topic.token});
    for (const auto& setting : {settings::kMirrorSource, settings::kMirrorBootstrapServers})
      change.settings.emplace_back(setting.name, std::nullopt);
    names.push_back(topic.name);
  }
  host.await(change_fenced(target, changes));
  for (const std::vector<std::string>& some : in_chunks(names, 5000)) host.await(await_release(target, some));
  return aborted;
}

}  // namespace ottla::mirror
