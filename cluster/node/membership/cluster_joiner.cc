#include "cluster/node/membership/cluster_joiner.h"

#include <algorithm>
#include <utility>

#include "cluster/node/membership/cluster_finder.h"

namespace ottla {

ClusterJoiner::ClusterJoiner(Loop& loop, Links& links, Options options)
    : loop_(loop), links_(links), options_(std::move(options)), is_member_(!options_.self.cluster.empty()) {
  for (const std::string& seed : options_.seeds) places_.push_back({.address = seed, .trouble = {}});
  found_.cluster_id = options_.self.cluster;
  found_.id = options_.self.id;
  loop_.join(*this);
}

ClusterJoiner::~ClusterJoiner() {
  loop_.leave(*this);
  *here_ = nullptr;
}

void ClusterJoiner::turn(Instant now) {
  if (now_ == Instant()) {
    waits_until_ = now + kMemberPatience;
    tell_at_ = now + Duration::from_s(1);
  }
  now_ = now;
  ask_at_ = now + kAskEvery;
  if (is_member_ && now >= waits_until_ && twin_until_ == Instant::never()) return conclude();
  for (size_t place = 0; place < places_.size() && !outcome_.has_value(); ++place) ask(place);
  if (now >= tell_at_ && !outcome_.has_value()) tell_trouble();
}

void ClusterJoiner::tell_trouble() {
  tell_at_ = now_ + kTellEvery;
  std::string why;
  for (const Place& place : places_) {
    why += (why.empty() ? "" : "; ") + place.address + ": " + (place.trouble.empty() ? "no answer yet" : place.trouble);
  }
  options_.sink->warn(
      twin_until_ != Instant::never()
          ? "waits a moment, because its node.id is in use"
          : "waits for a node of the cluster that it is to join; is the address right, and does a node run there?",
      {{"why", why}});
}

void ClusterJoiner::ask(size_t place) {
  if (places_[place].is_asked) return;
  places_[place].is_asked = true;
  links_.ask(places_[place].address, [here = here_, place](const Result<NodeDescription, std::string>& answer) {
    if (*here == nullptr) return;
    ClusterJoiner& me = **here;
    me.places_[place].is_asked = false;
    if (me.outcome_.has_value()) return;
    if (answer.ok()) {
      me.hear(me.places_[place], *answer);
      if (!me.outcome_.has_value() && me.found_.id == kNoBroker && !me.found_.cluster_id.empty()) me.enroll(place);
    } else {
      me.places_[place].trouble = answer.error();
      const auto is_lost = [](const Place& one) { return !one.trouble.empty(); };
      const bool is_anyone_left = !std::all_of(me.places_.begin(), me.places_.end(), is_lost);
      if (me.is_member_ && !is_anyone_left && me.twin_until_ == Instant::never()) me.conclude();
    }
  });
}

void ClusterJoiner::hear(Place& place, const NodeDescription& said) {
  const PeerNode& node = said.node;
  const std::string address = place.address;
  if (node.cluster.empty()) {
    place.trouble = "this node belongs to no cluster yet";
    return;
  }
  if (!found_.cluster_id.empty() && node.cluster != found_.cluster_id) {
    return fail("the node at " + address + " belongs to cluster " + node.cluster + ", and the data in " +
                options_.directory + " to cluster " + found_.cluster_id +
                ". One of the two nodes may have lost its disk and founded a new cluster, so find out which has your "
                "records before you remove anything. To join that cluster, use another directory (log.dirs)");
  }
  if (found_.id != kNoBroker && node.id == found_.id) return meet_twin(place, address);
  const auto twin = said.others.find(found_.id);
  if (twin != said.others.end()) return meet_twin(place, twin->second);
  twin_until_ = Instant::never();
  place.trouble.clear();
  found_.cluster_id = node.cluster;
  found_.others[node.id] = address;
  for (const auto& [id, other] : said.others) {
    if (found_.others.contains(id)) continue;
    found_.others.emplace(id, other);
    places_.push_back({.address = other, .trouble = {}});  // it may be the controller
  }
  if (found_.id != kNoBroker) conclude();
}

void ClusterJoiner::meet_twin(Place& place, const std::string& address) {
  const std::string id = std::to_string(found_.id.value());
  place.trouble = "another process is node " + id + ", at " + address;
  if (twin_until_ == Instant::never()) twin_until_ = now_ + kTwinPatience;
  if (now_ < twin_until_) return;
  fail(twin_text(options_.self, address));
}

// One question at a time: the controller may be known by two addresses, and would give two ids.
void ClusterJoiner::enroll(size_t place) {
  if (std::exchange(enrolls_, true)) return;
  places_[place].is_asked = true;
  links_.enroll(places_[place].address, options_.broker,
                [here = here_, place](const Result<ControllerResponse, std::string>& answer) {
                  if (*here == nullptr) return;
                  ClusterJoiner& me = **here;
                  me.enrolls_ = me.places_[place].is_asked = false;
                  if (answer.ok()) {
                    me.enrolled(me.places_[place], *answer);
                  } else {
                    me.places_[place].trouble = answer.error();
                  }
                });
}

void ClusterJoiner::enrolled(Place& place, const ControllerResponse& response) {
  const auto* registered = std::get_if<BrokerRegistered>(&response.what);
  if (registered == nullptr || registered->id == kNoBroker) {
    place.trouble = response.error == ErrorCode::not_controller ? "this node is not the controller" : response.message;
    return;
  }
  found_.id = registered->id;
  conclude();
}

void ClusterJoiner::conclude() {
  if (!outcome_.has_value()) outcome_.emplace(std::move(found_));
}

}  // namespace ottla
