// What nodes say to each other without a link: who they are, and which id a new one gets.
#include <kj/debug.h>

#include <cstring>

#include "cluster/rpc/convert.h"
#include "cluster/rpc/peer_links.h"
#include "core/model/limits.h"
#include "core/os/posix_clock.h"

namespace ottla {

// --- Asking

// Connects to a node of which only the address is known. `ask` leaves the connection when it has its answer. If it gets
// none, `failed` hears why.
void PeerLinks::visit(const std::string& address, std::function<void(PeerConnection&)> ask,
                      std::function<void(std::string)> failed, Duration patience) {
  with_address(address, [this, patience, ask = std::move(ask), failed = std::move(failed)](const auto& found) {
    if (!found.ok()) return failed(found.error().text);
    // The rest is for those who call this node.
    const auto asked =
        std::ranges::count_if(strangers_, [](const auto& each) { return each.second.failed != nullptr; });
    if (static_cast<size_t>(asked) >= limits::kUnauthenticatedPeersMax / 2) return failed("too many others are asked");
    auto socket = connect_to(*found, kSilenceMax);
    if (!socket.ok()) return failed(std::strerror(socket.error()));
    PeerConnection& connection = open_connection(std::move(*socket), PeerStream::Side::caller);
    strangers_.emplace(connection.number(), Stranger{.deadline = monotonic_now() + patience, .failed = failed});
    ask(connection);
  });
}

void PeerLinks::leave(PeerConnection& connection, const std::string& why) {
  const auto at = strangers_.find(connection.number());
  const auto failed = at == strangers_.end() ? nullptr : std::move(at->second.failed);
  strangers_.erase(connection.number());
  close(&connection);
  if (failed != nullptr) failed(why);
}

void PeerLinks::ask(const std::string& address, Answered<NodeDescription> answered) {
  const auto hear = [this, answered](PeerConnection& connection, peer::Door::IntroduceResults::Reader said) {
    if (connection.is_closed) return;
    const auto node = read(said.getNode());
    const auto others = said.getOthers();
    if (!node.has_value() || others.size() > kNeighboursMax) return leave(connection, "gives a malformed answer");
    NodeDescription introduction{.node = *node, .others = {}, .leader = BrokerId(said.getLeader())};
    for (const auto other : others) {
      std::string at = other.getAddress().cStr();
      if (is_address(at)) introduction.others.emplace(BrokerId(other.getId()), std::move(at));
    }
    strangers_.at(connection.number()).failed = nullptr;
    ended(connection);
    answered(std::move(introduction));
  };
  visit(
      address,
      [this, hear](PeerConnection& connection) {
        connection.add(connection.door().introduceRequest().send().then(
            [&connection, hear](auto&& said) { hear(connection, said); },
            [this, &connection](kj::Exception&&) { ended(connection); }));
      },
      [answered](std::string why) { answered(Failure(std::move(why))); }, patience_);
}

void PeerLinks::enroll(const std::string& address, RegisterBroker broker, Answered<ControllerResponse> answered) {
  const auto hear = [this, answered](PeerConnection& connection, peer::Door::EnrollResults::Reader said) {
    if (connection.is_closed) return;
    const auto answer = read(said.getAnswer());
    const auto* response = answer.has_value() ? std::get_if<ControllerResponse>(&answer->what) : nullptr;
    if (response == nullptr) return leave(connection, "gives a malformed answer");
    strangers_.at(connection.number()).failed = nullptr;
    ended(connection);
    answered(*response);
  };
  const PeerMessage question{.timeout = patience_, .what = ControllerRequest{std::move(broker)}};
  visit(
      address,
      [this, hear, question](PeerConnection& connection) {
        auto request = connection.door().enrollRequest();
        write(question, request.initQuestion());
        connection.add(request.send().then([&connection, hear](auto&& said) { hear(connection, said); },
                                           [this, &connection](kj::Exception&&) { ended(connection); }));
      },
      [answered](std::string why) { answered(Failure(std::move(why))); }, patience_);
}

// --- Answering

void PeerLinks::introduce(PeerConnection& connection, peer::Door::IntroduceResults::Builder self) {
  KJ_REQUIRE(guard_ == nullptr || connection.pass.has_value(), "only for nodes of this cluster");
  write(self_, self.initNode());
  std::vector<const Peer*> linked;
  for (const auto& [id, peer] : peers_) {
    const bool is_told = peer.link != nullptr && !peer.called_at().empty() && linked.size() < kNeighboursMax;
    if (is_told) linked.push_back(&peer);
  }
  self.setLeader((listener_ == nullptr ? kNoBroker : listener_->quorum_leader()).value());
  auto others = self.initOthers(static_cast<unsigned>(linked.size()));
  for (unsigned i = 0; i < others.size(); ++i) {
    others[i].setId(linked[i]->id.value());
    others[i].setAddress(linked[i]->called_at());
  }
}

kj::Promise<void> PeerLinks::called_for_id(PeerConnection& connection, EnrollContext context) {
  KJ_REQUIRE(guard_ == nullptr, "a secure cluster takes nodes by invitation");
  auto question = read(context.getParams().getQuestion());
  const auto* request = question.has_value() ? std::get_if<ControllerRequest>(&question->what) : nullptr;
  const auto* broker = request == nullptr ? nullptr : std::get_if<RegisterBroker>(&request->what);
  KJ_REQUIRE(broker != nullptr && broker->id == kNoBroker && connection.peer == kNoBroker);
  return register_newcomer(std::move(*question)).then([context](const PeerMessage& said) mutable {
    write(said, context.getResults().initAnswer());
  });
}

// The broker hears the question as one of node -1, and its answer goes to that node.
kj::Promise<PeerMessage> PeerLinks::register_newcomer(PeerMessage question) {
  KJ_REQUIRE(listener_ != nullptr && newcomers_.size() < limits::kUnauthenticatedPeersMax, "ask again");
  auto answer = kj::newPromiseAndFulfiller<PeerMessage>();
  question.question = ++last_number_;
  newcomers_.emplace(last_number_, kj::mv(answer.fulfiller));
  news_.push_back({kNoBroker, std::move(question)});
  return kj::mv(answer.promise);
}

void PeerLinks::answer_newcomer(PeerMessage answer) {
  const auto at = newcomers_.find(answer.question);
  if (at == newcomers_.end()) return;
  answer.question = 0;
  at->second->fulfill(std::move(answer));
  newcomers_.erase(at);
}

}  // namespace ottla
