#include "core/broker/control/quorum_requests.h"

#include <algorithm>
#include <utility>

#include "core/foundation/base/ascii.h"
#include "core/foundation/model/limits/quorum.h"
#include "core/foundation/model/topic_name.h"
#include "core/metadata/features.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/messages/64_unregister_broker.h"
#include "core/protocol/wire/messages/94_unregister_controller.h"

namespace ottla {
namespace {

// The ids of quorum requests start here, so that they cannot collide with those that the controller assigns from 1 on.
constexpr uint64_t kFirstRequest = uint64_t{1} << 63;
constexpr Duration kRetryMax = Duration::from_s(5);

ControllerResponse encoded(const auto& message, wire::Version version) {
  BytesBuffer out;
  const auto written = wire::encode(message, version, out);
  if (!written.ok()) return error_response(ErrorCode::invalid_request, written.error().text());
  ControllerResponse response;
  response.body = out.freeze();
  return response;
}

template <class Response>
ControllerResponse voter_response(ErrorCode error, std::string_view why, wire::Version version) {
  Response response;
  response.error_code = static_cast<int16_t>(error);
  response.error_message = wire::null;
  if (!why.empty()) response.error_message = why;
  return encoded(response, version);
}

std::string name_of(const Voter& voter) {
  return "node " + std::to_string(voter.id.value()) + " with the directory " + voter.directory.text();
}

ErrorCode code_of(VoterChange change) {
  switch (change) {
    case VoterChange::written: return ErrorCode::none;
    case VoterChange::other_directory: return ErrorCode::duplicate_voter;
    case VoterChange::not_eligible:
    case VoterChange::last_voter: return ErrorCode::invalid_request;
    case VoterChange::too_many: return ErrorCode::policy_violation;
    case VoterChange::not_leader: return ErrorCode::not_controller;
    // The error code for no_change depends on whether the request adds or removes a voter.
    case VoterChange::no_change: break;
    case VoterChange::awaits_third_voter:
    case VoterChange::retry_later:
    case VoterChange::unreachable: return ErrorCode::request_timed_out;
  }
  return ErrorCode::none;
}

// A secure cluster accepts no links from an unregistered node. Unregistering a voter could therefore lose the quorum
// for good.
bool locks_out_voter(const ForwardedRequest& request, const MetadataImage& image, const Quorum& quorum) {
  const auto names_voter = [&]<class Request>(int32_t Request::* node) {
    Request body;
    wire::Arena arena;
    return request.api_key == body.kApi.key && request.api_version == 0 &&
           wire::decode(request.body, request.api_version, arena, body).ok() &&
           std::ranges::any_of(quorum.voters(), [&](const Voter& voter) { return voter.id.value() == body.*node; });
  };
  return image.feature(kSecure) != 0 && (names_voter(&wire::UnregisterBrokerRequest::broker_id) ||
                                         names_voter(&wire::UnregisterControllerRequest::controller_id));
}

}  // namespace

Instant QuorumRequestHandler::next_deadline() const {
  Instant next = Instant::never();
  for (const Change& change : changes_) {
    next = std::min(next, change.epoch.has_value() ? change.deadline : change.retry_until);
  }
  return next;
}

ControllerRequestId QuorumRequestHandler::send(ControllerRequest request) {
  if (auto* broker = std::get_if<RegisterBroker>(&request.what); broker != nullptr && broker->id == kNoBroker) {
    broker->id = free_id(broker->incarnation);
  }
  const auto* forwarded = std::get_if<ForwardedRequest>(&request.what);
  if (forwarded != nullptr && locks_out_voter(*forwarded, *options_.controller->image(), *options_.quorum)) {
    replies_.push_back({ControllerRequestId(kFirstRequest + last_request_++),
                        error_response(ErrorCode::invalid_request,
                                       "This node is a voter, and a secure cluster would no longer accept its "
                                       "connections. Remove the voter first: ottla quorum remove.")});
    return replies_.back().id;
  }
  const auto is_quorum_api = [](int16_t key) { return key == 55 || key == 80 || key == 81; };
  if (forwarded == nullptr || !is_quorum_api(forwarded->api_key)) return options_.controller->send(std::move(request));
  const ControllerRequestId id(kFirstRequest + last_request_++);
  if (auto response = handle(id, *forwarded)) replies_.push_back({id, std::move(*response)});
  return id;
}

// Returns the lowest node id that no broker, quorum node or initial voter has, and for which no removed broker has left
// settings behind. Uncommitted registrations count too, because two new nodes may register at the same moment. A node
// that retries its registration gets the same id again.
BrokerId QuorumRequestHandler::free_id(const Incarnation& incarnation) const {
  std::vector<BrokerId> taken;
  for (const QuorumNode& node : options_.quorum->nodes()) taken.push_back(node.node.id);
  for (const Voter& awaited : options_.quorum->awaited_voters()) taken.push_back(awaited.id);
  for (const auto& [id, broker] : options_.controller->latest()->brokers()) {
    if (broker->incarnation == incarnation) return id;
    taken.push_back(id);
  }
  for (const RegisterBroker* queued : options_.controller->queued_registrations()) {
    if (queued->incarnation == incarnation) return queued->id;
    taken.push_back(queued->id);
  }
  const auto has_settings = [&](int32_t id) {
    return options_.controller->latest()->configs(ConfigResource::Type::broker, std::to_string(id)) != nullptr;
  };
  int32_t id = 1;
  while (std::find(taken.begin(), taken.end(), BrokerId(id)) != taken.end() || has_settings(id)) ++id;
  return BrokerId(id);
}

std::span<const ControllerReply> QuorumRequestHandler::take_responses() {
  const std::span<const ControllerReply> decided = options_.controller->take_responses();
  if (replies_.empty()) return decided;
  returned_.assign(decided.begin(), decided.end());
  std::move(replies_.begin(), replies_.end(), std::back_inserter(returned_));
  replies_.clear();
  return returned_;
}

std::optional<ControllerResponse> QuorumRequestHandler::handle(ControllerRequestId id,
                                                               const ForwardedRequest& request) {
  if (!options_.quorum->leading().has_value()) {
    return error_response(ErrorCode::not_controller, "This node does not lead the metadata quorum.");
  }
  wire::Arena arena;
  const auto read = [&]<class Request>(Request& into) -> std::optional<ControllerResponse> {
    if (!wire::message_of<Request>().versions.contains(request.api_version)) {
      return error_response(ErrorCode::unsupported_version, "The leader of the quorum does not know this version.");
    }
    const auto decoded = wire::decode(request.body, request.api_version, arena, into);
    return decoded.ok() ? std::nullopt
                        : std::optional(error_response(ErrorCode::invalid_request, decoded.error().text()));
  };
  Change change;
  change.id = id;
  change.version = request.api_version;
  if (request.api_key == wire::DescribeQuorumRequest::kApi.key) {
    wire::DescribeQuorumRequest body;
    const auto flaw = read(body);
    return flaw ? flaw : encoded(describe(body, arena), request.api_version);
  }
  if (request.api_key == wire::AddRaftVoterRequest::kApi.key) {
    wire::AddRaftVoterRequest body;
    if (auto flaw = read(body)) return flaw;
    change.adds = true;
    change.voter = {.id = BrokerId(body.voter_id), .directory = body.voter_directory_id};
    change.until_committed = body.ack_when_committed;
    return begin(std::move(change), body.cluster_id, request.timeout_ms);
  }
  wire::RemoveRaftVoterRequest body;
  if (auto flaw = read(body)) return flaw;
  change.voter = {.id = BrokerId(body.voter_id), .directory = body.voter_directory_id};
  return begin(std::move(change), body.cluster_id, request.timeout_ms);
}

// --- Changes of voters

std::optional<ControllerResponse> QuorumRequestHandler::begin(Change change,
                                                              const wire::Nullable<wire::String>& cluster_id,
                                                              int64_t timeout_ms) {
  const auto refuse = [&](ErrorCode error, std::string_view why) {
    return change.adds ? voter_response<wire::AddRaftVoterResponse>(error, why, change.version)
                       : voter_response<wire::RemoveRaftVoterResponse>(error, why, change.version);
  };
  if (cluster_id && cluster_id->view() != *options_.cluster_id) {
    return refuse(ErrorCode::inconsistent_cluster_id, "The request is for cluster " + std::string(cluster_id->view()) +
                                                          ", but this is " + *options_.cluster_id + ".");
  }
  if (change.voter.id.value() < 0 || change.voter.directory.is_zero()) {
    return refuse(ErrorCode::invalid_request,
                  "A voter is identified by its node id and the id of its data directory, which is in the directory's "
                  "meta.properties.");
  }
  if (changes_.size() >= limits::kControllerRequestsMax) {
    return refuse(ErrorCode::request_timed_out, "Too many voter changes are waiting.");
  }
  // The response has to arrive before the node that forwarded the request gives up.
  const Duration wait = Duration::from_ms(timeout_ms) * 3 / 4;
  change.retry_until = now_ + std::min(wait, kRetryMax);
  change.deadline = now_ + wait;
  changes_.push_back(std::move(change));
  return std::nullopt;
}

bool QuorumRequestHandler::turn() {
  if (changes_.empty()) return false;
  bool wrote = false;
  std::erase_if(changes_, [&](Change& change) {
    const bool was_written = change.epoch.has_value();
    auto response = advance(change);
    wrote |= !was_written && change.epoch.has_value();
    if (response.has_value()) replies_.push_back({change.id, std::move(*response)});
    return response.has_value();
  });
  return wrote;
}

std::optional<ControllerResponse> QuorumRequestHandler::advance(Change& change) {
  Quorum& quorum = *options_.quorum;
  if (!change.epoch.has_value()) {
    const VoterChange done = change.adds ? quorum.add_voter(change.voter) : quorum.remove_voter(change.voter);
    if (done == VoterChange::not_leader) {
      return error_response(ErrorCode::not_controller, "This node no longer leads the metadata quorum.");
    }
    const bool may_succeed = done == VoterChange::retry_later || done == VoterChange::unreachable;
    if (may_succeed && now_ < change.retry_until) return std::nullopt;
    ErrorCode error = code_of(done);
    if (done == VoterChange::no_change) error = change.adds ? ErrorCode::duplicate_voter : ErrorCode::voter_not_found;
    const std::string why = reason(change, done);
    change.response = change.adds ? voter_response<wire::AddRaftVoterResponse>(error, why, change.version)
                                  : voter_response<wire::RemoveRaftVoterResponse>(error, why, change.version);
    const bool is_written = done == VoterChange::written || done == VoterChange::awaits_third_voter;
    if (!is_written || !change.until_committed) return std::move(change.response);
    change.epoch = quorum.leading();
  }
  if (quorum.leading() != change.epoch) {
    return error_response(ErrorCode::request_timed_out,
                          "The quorum's leader has changed. The voters may have changed too.");
  }
  if (quorum.voters_committed()) return std::move(change.response);
  if (now_ < change.deadline) return std::nullopt;
  return error_response(ErrorCode::request_timed_out,
                        "The change was written. It takes effect once a majority of the voters has it.");
}

std::string QuorumRequestHandler::voters() const {
  std::string all;
  for (const Voter& voter : options_.quorum->voters()) all += (all.empty() ? "" : ", ") + name_of(voter);
  return all;
}

std::string QuorumRequestHandler::reason(const Change& change, VoterChange why) const {
  const std::string name = name_of(change.voter);
  const std::string id = "Node " + std::to_string(change.voter.id.value());
  switch (why) {
    case VoterChange::written:
    case VoterChange::not_leader: return {};
    case VoterChange::no_change:
      return change.adds ? capitalized(name) + " is already a voter."
                         : capitalized(name) + " is not a voter. The voters are " + voters() + ".";
    case VoterChange::awaits_third_voter:
      if (const VoterSet others = options_.quorum->awaited_voters().without(change.voter.id); !others.empty()) {
        std::string ids;
        for (const Voter& other : others) ids += (ids.empty() ? "" : " or ") + std::to_string(other.id.value());
        return id + " is registered as a future voter, and becomes one as soon as node " + ids +
               " can, too. `ottla quorum add` can register further nodes.";
      }
      if (const BrokerImage* node = options_.controller->image()->find_broker(change.voter.id);
          node != nullptr && !node->machine.empty()) {
        return id +
               " is registered as a future voter. One node per machine becomes a voter as soon as the cluster has "
               "three machines.";
      }
      return id +
             " is registered as a future voter, and becomes one as soon as a third node can. A cluster with two voters "
             "would stop when either of them does.";
    case VoterChange::retry_later:
      return "Another voter change is in progress, or most of the new voters lack the end of the log. Try again.";
    case VoterChange::unreachable:
      for (const QuorumNode& node : options_.quorum->nodes()) {
        if (node.node.id == change.voter.id) {
          return id + " has a different directory: " + node.node.directory.text() + ".";
        }
      }
      return id + " is not following the quorum's leader. It must be running and have joined the cluster.";
    case VoterChange::other_directory:
      return id + " is a voter with a different directory. Remove that voter first: " +
             name_of(*options_.quorum->voters().find(change.voter.id)) + ".";
    case VoterChange::not_eligible: return id + " cannot be a voter, because of its process.roles.";
    case VoterChange::too_many:
      return "There are already " + std::to_string(limits::kQuorumVotersMax) + " voters, which is the maximum.";
    case VoterChange::last_voter: return id + " is the only voter. Add others before you remove it.";
  }
  return {};
}

// --- DescribeQuorum: the voters and observers, their log end offsets and their listeners

// Returns the node's controller listeners, or all its listeners if it has no controller listener.
std::span<const wire::DescribeQuorumResponse::Listener> QuorumRequestHandler::listeners_of(const BrokerImage& broker,
                                                                                           wire::Arena& arena) const {
  const auto is_controller_listener = [&](const ListenerImage& listener) {
    return std::any_of(options_.listeners->begin(), options_.listeners->end(), [&](const BrokerListener& own) {
      return own.is_controller_listener && own.name == listener.name;
    });
  };
  const bool has_any = std::any_of(broker.listeners.begin(), broker.listeners.end(), is_controller_listener);
  const auto result = arena.array<wire::DescribeQuorumResponse::Listener>(broker.listeners.size());
  size_t count = 0;
  for (const ListenerImage& listener : broker.listeners) {
    if (has_any && !is_controller_listener(listener)) continue;
    result[count++] = {std::string_view(listener.name), std::string_view(listener.host), listener.port};
  }
  return result.first(count);
}

void QuorumRequestHandler::describe_quorum(wire::Arena& arena, wire::DescribeQuorumResponse::Partition& result) const {
  using State = wire::DescribeQuorumResponse::ReplicaState;
  const Quorum& quorum = *options_.quorum;
  result.leader_id = options_.self.value();
  result.leader_epoch = quorum.epoch().value();
  result.high_watermark = quorum.committed_end().value();
  const std::vector<QuorumNode> nodes = quorum.nodes();
  const auto list = [&](bool votes) {
    const auto states = arena.array<State>(nodes.size());
    size_t count = 0;
    for (const QuorumNode& node : nodes) {
      if (node.is_voter != votes) continue;
      states[count++] = {.replica_id = node.node.id.value(),
                         .replica_directory_id = node.node.directory,
                         .log_end_offset = node.log_end.value(),
                         .last_fetch_timestamp = node.last_contact.ms(),
                         .last_caught_up_timestamp = node.last_caught_up.ms()};
    }
    return states.first(count);
  };
  result.current_voters = list(true);
  result.observers = list(false);
}

wire::DescribeQuorumResponse QuorumRequestHandler::describe(const wire::DescribeQuorumRequest& body,
                                                            wire::Arena& arena) const {
  using Response = wire::DescribeQuorumResponse;
  const auto topics = arena.array<Response::Topic>(body.topics.size());
  bool is_described = false;
  for (size_t i = 0; i < topics.size(); ++i) {
    const auto& indexes = body.topics[i].partitions;
    const auto partitions = arena.array<Response::Partition>(indexes.size());
    for (size_t p = 0; p < partitions.size(); ++p) {
      partitions[p].partition_index = indexes[p].partition_index;
      if (!is_described && body.topics[i].topic_name == wire::String(kMetadataTopic) &&
          indexes[p].partition_index == 0) {
        describe_quorum(arena, partitions[p]);
        is_described = true;
      } else {
        partitions[p].error_code = static_cast<int16_t>(ErrorCode::unknown_topic_or_partition);
        partitions[p].error_message = "Only __cluster_metadata-0 has a quorum, and it may be named only once.";
      }
    }
    topics[i].topic_name = body.topics[i].topic_name;
    topics[i].partitions = partitions;
  }
  Response response;
  response.topics = topics;
  const std::vector<QuorumNode> known = is_described ? options_.quorum->nodes() : std::vector<QuorumNode>();
  const auto nodes = arena.array<Response::Node>(known.size());
  for (size_t i = 0; i < nodes.size(); ++i) {
    nodes[i].node_id = known[i].node.id.value();
    const BrokerImage* broker = options_.controller->image()->find_broker(known[i].node.id);
    if (broker == nullptr) continue;
    nodes[i].listeners = listeners_of(*broker, arena);
  }
  response.nodes = nodes;
  if (const AutoBalancer* balancer = options_.controller->balancer())
    response.ottla_balancer_status = arena.copy(balancer->status());
  return response;
}

}  // namespace ottla
