#include "cluster/node/membership/cluster_joiner.h"

#include <algorithm>
#include <utility>

#include "cluster/node/membership/cluster_discovery.h"

namespace ottla {
namespace {

constexpr const char* kNotController = "this node is not the controller";

}  // namespace

ClusterJoiner::ClusterJoiner(Loop& loop, Links& links, Options options)
    : loop_(loop), links_(links), options_(std::move(options)), is_member_(!options_.self.cluster.empty()) {
  for (const std::string& seed : options_.seeds) contacts_.push_back({.address = seed, .error = {}});
  found_.cluster_id = options_.self.cluster;
  found_.id = options_.self.id;
  loop_.add_handler(*this);
}

ClusterJoiner::~ClusterJoiner() {
  loop_.remove_handler(*this);
  *self_ = nullptr;
}

void ClusterJoiner::turn(Instant now) {
  if (now_ == Instant()) {
    member_deadline_ = now + kMemberTimeout;
    log_at_ = now + Duration::from_s(1);
  }
  now_ = now;
  poll_at_ = now + kPollInterval;
  if (is_member_ && now >= member_deadline_ && duplicate_id_deadline_ == Instant::never()) return finish_discovery();
  // Only so many requests can be in flight, and the controller may be any contact of a large cluster.
  constexpr size_t kQueriesMax = 16;
  const size_t count = contacts_.size();
  if (count <= kQueriesMax) next_contact_ = 0;
  for (size_t left = std::min(count, kQueriesMax); left > 0 && !outcome_.has_value(); --left)
    query(next_contact_++ % count);
  if (now >= log_at_ && !outcome_.has_value()) log_waiting();
}

void ClusterJoiner::log_waiting() {
  log_at_ = now_ + kLogInterval;
  std::string why;
  for (const Contact& contact : contacts_) {
    why += (why.empty() ? "" : "; ") + contact.address + ": " +
           (contact.error.empty() ? "no response yet" : contact.error);
  }
  options_.sink->warn(
      duplicate_id_deadline_ != Instant::never()
          ? "waits a moment, because its node.id is in use"
          : "waits for a node of the cluster that it is to join; is the address right, and does a node run there?",
      {{"why", why}});
}

void ClusterJoiner::query(size_t contact) {
  if (contacts_[contact].is_in_flight) return;
  contacts_[contact].is_in_flight = true;
  links_.describe_node(
      contacts_[contact].address, [self = self_, contact](const Result<NodeDescription, std::string>& response) {
        if (*self == nullptr) return;
        ClusterJoiner& me = **self;
        me.contacts_[contact].is_in_flight = false;
        if (me.outcome_.has_value()) return;
        if (response.ok()) {
          me.on_description(me.contacts_[contact], *response);
          if (me.outcome_.has_value() || me.found_.id != kNoBroker || response->node.cluster.empty()) return;
          // Any other node would refuse, and could keep the controller from being asked, round after round.
          if (response->leader == response->node.id) return me.allocate_id(contact);
          me.contacts_[contact].error = kNotController;
        } else {
          me.contacts_[contact].error = response.error();
          const auto is_lost = [](const Contact& candidate) { return !candidate.error.empty(); };
          const bool has_reachable_contact = !std::all_of(me.contacts_.begin(), me.contacts_.end(), is_lost);
          if (me.is_member_ && !has_reachable_contact && me.duplicate_id_deadline_ == Instant::never())
            me.finish_discovery();
        }
      });
}

void ClusterJoiner::on_description(Contact& contact, const NodeDescription& description) {
  const PeerNode& node = description.node;
  const std::string address = contact.address;
  if (node.cluster.empty()) {
    contact.error = "this node belongs to no cluster yet";
    return;
  }
  if (!found_.cluster_id.empty() && node.cluster != found_.cluster_id) {
    return fail(
        "the node at " + address + " belongs to cluster " + node.cluster + ", and the data in " + options_.directory +
        " to cluster " + found_.cluster_id +
        ". One of the two nodes may have lost its disk and bootstrapped a new cluster, so find out which has your "
        "records before you remove anything. To join that cluster, use another directory (log.dirs)");
  }
  if (found_.id != kNoBroker && node.id == found_.id) return on_duplicate_id(contact, address);
  const auto duplicate = description.others.find(found_.id);
  if (duplicate != description.others.end()) return on_duplicate_id(contact, duplicate->second);
  duplicate_id_deadline_ = Instant::never();
  contact.error.clear();
  found_.recovery = std::max(found_.recovery, node.recovery);
  found_.cluster_id = node.cluster;
  found_.others[node.id] = address;
  for (const auto& [id, other] : description.others) {
    if (found_.others.contains(id)) continue;
    found_.others.emplace(id, other);
    contacts_.push_back({.address = other, .error = {}});  // it may be the controller
  }
  if (found_.id != kNoBroker) finish_discovery();
}

void ClusterJoiner::on_duplicate_id(Contact& contact, const std::string& address) {
  const std::string id = std::to_string(found_.id.value());
  contact.error = "another process is node " + id + ", at " + address;
  if (duplicate_id_deadline_ == Instant::never()) duplicate_id_deadline_ = now_ + kDuplicateIdTimeout;
  if (now_ < duplicate_id_deadline_) return;
  fail(duplicate_id_text(options_.self, address));
}

// One request at a time: the controller may be known by two addresses, and would give two ids.
void ClusterJoiner::allocate_id(size_t contact) {
  if (std::exchange(is_requesting_id_, true)) return;
  contacts_[contact].is_in_flight = true;
  links_.allocate_id(contacts_[contact].address, options_.broker,
                     [self = self_, contact](const Result<ControllerResponse, std::string>& response) {
                       if (*self == nullptr) return;
                       ClusterJoiner& me = **self;
                       me.is_requesting_id_ = me.contacts_[contact].is_in_flight = false;
                       if (response.ok()) {
                         me.on_registered(me.contacts_[contact], *response);
                       } else {
                         me.contacts_[contact].error = response.error();
                       }
                     });
}

void ClusterJoiner::on_registered(Contact& contact, const ControllerResponse& response) {
  const auto* registered = std::get_if<BrokerRegistered>(&response.what);
  if (registered == nullptr || registered->id == kNoBroker) {
    contact.error = response.error == ErrorCode::not_controller ? kNotController : response.message;
    return;
  }
  found_.id = registered->id;
  finish_discovery();
}

void ClusterJoiner::finish_discovery() {
  if (!outcome_.has_value()) outcome_.emplace(std::move(found_));
}

}  // namespace ottla
