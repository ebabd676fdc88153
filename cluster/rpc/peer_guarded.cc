// The links of a secure cluster: who is at the other end of a connection, and errands about certificates.
#include <kj/debug.h>

#include "cluster/rpc/convert.h"
#include "cluster/rpc/peer_links.h"
#include "core/os/posix_clock.h"

namespace ottla {

// Anybody can call this node, so these handshakes get only a part of a turn. The node's own calls always go on.
void PeerLinks::continue_handshake() {
  std::optional<Instant> until;
  for (const auto& [number, connection] : connections_) {
    PeerStream& stream = connection->stream();
    if (connection->is_closed || !stream.wants_handshake()) continue;
    if (!until) until = monotonic_now() + kHandshakesEachTurn;
    if (!connection->has_called() && monotonic_now() >= *until) continue;
    const PeerStream::Handshake outcome = stream.go_on_with_handshake();
    if (outcome == PeerStream::Handshake::failed) turn_away(*connection, stream.trouble());
    if (outcome != PeerStream::Handshake::done) continue;
    const std::string subject = stream.tls()->peer_name();
    connection->pass = guard_->find_member(subject);
    if (connection->pass && strangers_.contains(number)) strangers_.at(number).from.clear();
    if (connection->pass.has_value() || !connection->has_called()) {
      stream.begin_talking();
    } else {
      turn_away(*connection, "its certificate is not that of the node that is wanted: " + subject);
    }
  }
}

void PeerLinks::turn_away(PeerConnection& connection, const std::string& why) {
  if (connection.peer == kNoBroker) return leave(connection, why);
  if (connection.stream().error() == 0) peers_.at(connection.peer).refusal = why;
  ended(connection);
}

std::string PeerLinks::doubt_about(const PeerConnection& connection, const PeerNode& claimed) const {
  if (guard_ == nullptr) return "";
  const std::string node = "node " + std::to_string(claimed.id.value());
  if (!connection.pass)
    return node +
           " was removed from the secure cluster, or never was in it; it needs an invitation and an empty data "
           "directory";
  const bool fits = connection.pass->id == claimed.id && connection.pass->cluster == claimed.cluster;
  return fits ? ""
              : node + " has the certificate of node " + std::to_string(connection.pass->id.value()) + " of cluster " +
                    connection.pass->cluster;
}

void PeerLinks::drop_former_members() {
  for (const auto& [number, connection] : connections_) {
    if (!connection->pass || guard_->find_member(connection->stream().tls()->peer_name())) continue;
    std::erase_if(news_, [peer = connection->peer](const PeerEvent& news) {
      return peer != kNoBroker && news.peer == peer && std::holds_alternative<PeerMessage>(news.what);
    });
    connection->pass.reset();
    ended(*connection);
  }
}

// --- Errands

void PeerLinks::send_certificate_request(const std::string& address, const CertificateRequest& errand, Answered<CertificateResponse> answered) {
  OTTLA_ASSERT(guard_ != nullptr);
  const auto hear = [this, answered](PeerConnection& connection, const CertificateResponse& answer) {
    if (connection.is_closed) return;
    strangers_.at(connection.number()).failed = nullptr;
    ended(connection);
    answered(answer);
  };
  const auto ask = [this, hear, errand](PeerConnection& connection) {
    auto request = connection.door().errandRequest();
    write(errand, request.initErrand());
    connection.add(request.send().then([&connection, hear](auto&& said) { hear(connection, read(said.getAnswer())); },
                                       [this, &connection](kj::Exception&&) { ended(connection); }));
  };
  if (!is_address(address)) return answered(Failure("\"" + address + "\" is no address"));
  visit(
      address, ask, [answered](std::string why) { answered(Failure(std::move(why))); }, kStrangerPatience);
}

kj::Promise<void> PeerLinks::called_for_errand(PeerConnection& connection, ErrandContext context) {
  KJ_REQUIRE(guard_ != nullptr && !connection.is_closed);
  const CertificateRequest errand = read(context.getParams().getErrand());
  auto answer = [context](const CertificateResponse& said) mutable {
    write(said, context.getResults().initAnswer());
    return kj::Promise<void>(kj::READY_NOW);
  };
  if (errand.what != CertificateRequest::What::join) {
    return answer(connection.pass ? guard_->serve(*connection.pass, errand)
                                  : CertificateResponse{.refusal = "only a node of the cluster may ask this"});
  }
  auto broker = guard_->redeem(errand);
  if (!broker.ok()) return answer({.refusal = broker.error()});
  return register_newcomer({.what = ControllerRequest{std::move(*broker)}})
      .then([this, errand, answer](const PeerMessage& said) mutable {
        return answer(guard_->admit(errand, std::get<ControllerResponse>(said.what)));
      });
}

}  // namespace ottla
