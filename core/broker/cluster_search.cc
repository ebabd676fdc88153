#include "core/broker/cluster_search.h"

#include <algorithm>
#include <array>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {
namespace {

constexpr Duration kSearchPollInterval = Duration::from_ms(100);
constexpr Duration kSearchLogInterval = Duration::from_s(10);
constexpr Duration kMemberTimeout = Duration::from_s(2);
// How long the search waits while another process has this node's id. That process may be an earlier incarnation of
// this node whose machine has failed, which the cluster has not detected yet.
constexpr Duration kDuplicateIdTimeout = Duration::from_s(10);
// One round of the search queries at most this many contact addresses. Later rounds query the rest, because any of them
// may be the controller.
constexpr size_t kQueriesMax = 16;

}  // namespace

BrokerId described_leader(const Broker& broker) {
  return broker.image() != nullptr && broker.image()->end() > Offset(0) ? broker.quorum().leader : kNoBroker;
}

bool has_metadata_records(Disk& disk) {
  const std::string folder = TopicPartition{std::string(kMetadataTopic), PartitionIndex(0)}.text();
  const auto entries = disk.list(folder);
  return entries.ok() && std::ranges::any_of(*entries, [&](const DirectoryEntry& entry) {
           if (!entry.name.ends_with(".log") && !entry.name.ends_with(".checkpoint")) return false;
           // A metadata file that begins with zeros counts as empty, because a power cut may have left zeros in place
           // of its first batch.
           std::array<uint8_t, 16> head{};
           const auto file = disk.open(folder + "/" + entry.name, Access::read);
           return file.ok() && read_exactly(**file, 0, head).ok() && head != decltype(head){};
         });
}

void FoundCluster::configure(BrokerOptions& broker) const {
  broker.incarnation = self.incarnation;
  broker.joined = joins;
  broker.voters = voters;
  broker.recovery = self.recovery;
  broker.founding = self.founding;
  if (!self.cluster.empty()) broker.cluster_id = self.cluster;
}

ClusterSearch::ClusterSearch(Options options)
    : options_(std::move(options)),
      is_member_(!options_.self.cluster.empty()),
      found_{.self = options_.self, .joins = options_.joins} {
  for (const VoterAddress& contact : options_.contacts) contacts_.push_back({contact});
  if (contacts_.empty() && !options_.joins) contacts_.push_back({{self().id, self().address}});
  const auto has_id = [](const Contact& contact) { return contact.at.id != kNoBroker; };
  if (options_.contacts.empty() || (is_member_ && std::ranges::all_of(contacts_, has_id))) finish();
}

BrokerId ClusterSearch::configured_id(size_t contact) const {
  return contact < options_.contacts.size() ? options_.contacts[contact].id : kNoBroker;
}

void ClusterSearch::cancel() {
  if (!outcome_.has_value()) outcome_.emplace(Failure(StartError{"the node stopped before it found its cluster"}));
}

// --- Time

void ClusterSearch::tick(Instant now) {
  now_ = now;
  if (!began_.has_value()) {
    began_ = now;
    log_at_ = now + Duration::from_s(1);
  }
  conclude();
  if (!outcome_.has_value() && now >= poll_at_) poll();
  if (!outcome_.has_value() && now >= log_at_) log_waiting();
}

Instant ClusterSearch::next_deadline() const {
  return outcome_.has_value() ? Instant::never() : requests_.empty() ? poll_at_ : now_;
}

void ClusterSearch::poll() {
  poll_at_ = now_ + kSearchPollInterval;
  if (contacts_.size() <= kQueriesMax) next_contact_ = 0;
  for (size_t left = std::min(contacts_.size(), kQueriesMax); left > 0; --left) {
    const size_t at = next_contact_++ % contacts_.size();
    Contact& contact = contacts_[at];
    if (configured_id(at) != kNoBroker && configured_id(at) == self().id) continue;
    if (!std::exchange(contact.is_in_flight, true))
      requests_.push_back({Request::Kind::describe, at, contact.at.address});
  }
}

void ClusterSearch::log_waiting() {
  log_at_ = now_ + kSearchLogInterval;
  std::string why = admission_problem_;
  for (const Contact& contact : contacts_) {
    if (contact.problem.empty() && !contact.is_in_flight) continue;
    why += (why.empty() ? "" : "; ") + contact.at.address + ": " +
           (contact.problem.empty() ? "no response yet" : contact.problem);
  }
  if (duplicate_id_deadline_ != Instant::never()) {
    options_.sink->warn("waiting, because this node.id is in use", {{"why", why}});
  } else if (options_.joins) {
    options_.sink->warn("waiting for a node of the cluster to join; is the address right, and is a node running there?",
                        {{"why", why}});
  } else {
    options_.sink->info("waiting for the other nodes, to join their cluster or to bootstrap one", {{"why", why}});
  }
}

// --- Responses

void ClusterSearch::on_description(size_t contact, const Result<NodeDescription, std::string>& response) {
  if (outcome_.has_value()) return;
  contacts_[contact] = {.at = contacts_[contact].at, .problem = response.ok() ? "" : response.error()};
  if (response.ok() && check(contact, *response)) learn(contact, *response);
  if (std::ranges::none_of(contacts_, &Contact::has_duplicate)) duplicate_id_deadline_ = Instant::never();
  conclude();
}

bool ClusterSearch::check(size_t at, const NodeDescription& description) {
  Contact& contact = contacts_[at];
  const PeerNode& node = description.node;
  const bool has_own_id =
      node.id == self().id && node.incarnation != self().incarnation && (node.id != kNoBroker || !options_.joins);
  const auto duplicate = description.others.find(self().id);
  const bool is_foreign = !node.cluster.empty() && !self().cluster.empty() && node.is_of_other_cluster(self());
  if (is_foreign && options_.joins &&
      std::ranges::all_of(options_.known_nodes, [&](BrokerId id) { return id == node.id; })) {
    const std::string own =
        node.cluster == self().cluster ? "another cluster with that id" : "cluster " + self().cluster;
    fail("the node at " + contact.at.address + " belongs to cluster " + node.cluster + ", but the data in " +
         options_.directory + " belongs to " + own +
         ". One of the two nodes may have lost its disk and bootstrapped a new cluster, so find out which has your "
         "records before you remove anything. To join that cluster, use another directory (log.dirs)");
  } else if (is_foreign && is_member_) {
    // A contact that belongs to another cluster is not fatal, because the members of this node's cluster may still be
    // running.
    contact.problem = "belongs to another cluster";
    options_.sink->warn("a contact belongs to a different cluster than this node's data",
                        {{"address", contact.at.address}, {"directory", options_.directory}});
    poll_at_ = std::max(poll_at_, now_ + Duration::from_s(1));
  } else if (has_own_id && options_.joins && !node.cluster.empty()) {
    on_duplicate_id(contact, contact.at.address);
  } else if (has_own_id) {
    contact.problem = "has the same node.id";
  } else if (configured_id(at) != kNoBroker && configured_id(at) != node.id) {
    contact.problem = "has the node.id " + std::to_string(node.id.value()) + ", but the settings expect " +
                      std::to_string(contact.at.id.value());
  } else if (duplicate != description.others.end()) {
    on_duplicate_id(contact, duplicate->second);
  } else {
    return true;
  }
  return false;
}

void ClusterSearch::learn(size_t contact, const NodeDescription& description) {
  const PeerNode& node = description.node;
  const std::string address = contacts_[contact].at.address;
  if (!options_.joins) contacts_[contact].at.id = node.id;
  if (node.cluster.empty()) {
    contacts_[contact].has_no_cluster = true;
    if (node.incarnation != self().incarnation) contacts_[contact].problem = "has no cluster yet";
    return;
  }
  duplicate_id_deadline_ = Instant::never();
  has_seen_cluster_ = true;
  found_.has_existed |= options_.joins || description.leader != kNoBroker;
  // Until a cluster has a quorum leader, losing a single disk can change its cluster id. A node without a node id has
  // to wait for a leader anyway, so it adopts the cluster id only once there is one.
  if (self().cluster.empty() && (self().id != kNoBroker || description.leader != kNoBroker)) {
    found_.self.cluster = node.cluster;
    found_.self.founding = node.founding;
  }
  if (!is_member_ && !node.is_of_other_cluster(self())) found_.self.recovery = std::max(self().recovery, node.recovery);
  found_.addresses[node.id] = address;
  for (const auto& [id, other] : description.others) {
    if (found_.addresses.emplace(id, other).second && options_.joins) contacts_.push_back({{.address = other}});
  }
  if (self().id != kNoBroker) return;
  // Only the controller is asked to admit this node to the cluster. Any other node would refuse, and could keep the
  // request from reaching the controller in every round.
  if (description.leader == node.id) return request_admission(address);
  contacts_[contact].problem = "this node is not the controller";
}

void ClusterSearch::on_duplicate_id(Contact& contact, const std::string& address) {
  const std::string id = std::to_string(self().id.value());
  contact.has_duplicate = true;
  contact.problem = "another process is node " + id + ", at " + address;
  duplicate_id_deadline_ = std::min(duplicate_id_deadline_, now_ + kDuplicateIdTimeout);
  if (now_ < duplicate_id_deadline_) return;
  fail("choose a different node.id: two nodes have the id " + id + ". The one at " + address +
       " is running, so the one at " + self().address +
       " cannot start. A node that joins without a node.id is given a free one");
}

void ClusterSearch::on_secure_member(size_t contact, const std::string& controller, std::string refusal) {
  if (outcome_.has_value()) return;
  contacts_[contact] = {.at = contacts_[contact].at, .problem = std::move(refusal)};
  has_seen_cluster_ = true;
  if (!controller.empty()) request_admission(controller);
}

// Only one admission request is in flight at a time, because the controller may be known by two addresses and would
// admit the node twice.
void ClusterSearch::request_admission(const std::string& address) {
  if (now_ < admission_at_ || std::exchange(is_requesting_admission_, true)) return;
  admission_problem_ = "the controller at " + address;
  requests_.push_back({Request::Kind::admit, 0, address});
}

void ClusterSearch::on_admission(const Result<BrokerId, std::string>& id) {
  if (outcome_.has_value()) return;
  is_requesting_admission_ = false;
  admission_at_ = now_ + kSearchPollInterval;
  if (!id.ok()) return void(admission_problem_ += ": " + id.error());
  found_.self.id = *id;
  finish();
}

void ClusterSearch::on_registration(const Result<ControllerResponse, std::string>& response) {
  if (!response.ok()) return on_admission(Failure(response.error()));
  const auto* registered = std::get_if<BrokerRegistered>(&response->what);
  if (registered != nullptr && registered->id != kNoBroker) return on_admission(registered->id);
  on_admission(Failure(response->message.empty() ? std::string(error_name(response->error)) : response->message));
}

// --- The decision

void ClusterSearch::conclude() {
  if (outcome_.has_value() || duplicate_id_deadline_ != Instant::never()) return;
  const bool has_waited = options_.has_metadata && began_.has_value() && now_ - *began_ >= kMemberTimeout;
  const auto all = [&](const auto& holds) { return std::ranges::all_of(contacts_, holds); };
  if (options_.joins) {
    const bool is_alone = options_.has_metadata && all([](const Contact& contact) { return !contact.problem.empty(); });
    if (has_waited || is_alone || (found_.has_existed && self().id != kNoBroker)) finish();
  } else if (is_founder()) {
    // The new cluster id is not revealed during the search. Other nodes learn it from this node's broker, which has
    // stored it by then.
    if (!options_.is_secure)
      found_.self.cluster =
          options_.new_cluster_id.empty() ? Uuid::random(*options_.entropy).text() : options_.new_cluster_id;
    finish();
  } else if (!self().cluster.empty()) {
    if (has_waited || found_.has_existed || all([](const Contact& contact) { return contact.at.id != kNoBroker; }))
      finish();
  }
}

// All initial voters must report that they have no cluster. A majority is not enough, because two of three voters that
// have lost their disks would found a second cluster.
bool ClusterSearch::is_founder() const {
  const auto is_self = [&](const Contact& contact) {
    return contact.at.id == self().id && (contact.at.id != kNoBroker || contact.has_no_cluster);
  };
  const auto gives_way = [&](const Contact& contact) { return contact.has_no_cluster && contact.at.id > self().id; };
  return !is_member_ && !has_seen_cluster_ && std::ranges::any_of(contacts_, is_self) &&
         std::ranges::all_of(contacts_, [&](const Contact& each) { return is_self(each) || gives_way(each); });
}

// If the node does not know the ids of all initial voters, it leaves itself out of the list, so that it cannot
// bootstrap a quorum with only some of them.
void ClusterSearch::finish() {
  if (!is_member_ && !has_seen_cluster_) found_.self.founding = self().incarnation;
  const bool knows_all = std::ranges::none_of(contacts_, [](const Contact& each) { return each.at.id == kNoBroker; });
  for (const Contact& contact : contacts_) {
    if (contact.at.id == kNoBroker || (!knows_all && contact.at.id == self().id)) continue;
    found_.voters.push_back(contact.at.id);
    found_.addresses[contact.at.id] = contact.at.address;
  }
  found_.addresses.erase(self().id);
  for (const auto& [id, address] : found_.addresses) {
    if (options_.joins) found_.voters.push_back(id);
  }
  // The voters are sorted and deduplicated because nodes compare their lists. A node's settings may name the voters in
  // another order, or one voter by two addresses.
  std::ranges::sort(found_.voters);
  found_.voters.erase(std::unique(found_.voters.begin(), found_.voters.end()), found_.voters.end());
  outcome_.emplace(found_);
}

}  // namespace ottla
