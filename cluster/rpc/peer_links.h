// The links, as links.h promises and peer.capnp describes them. peer_links.cc has one node's part in opening and ending
// them, peer_messages.cc what goes over them, and peer_strangers.cc what nodes say to each other without a link.
// peer_guarded.cc has what a secure cluster adds.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/rpc/links.h"
#include "cluster/rpc/peer_connection.h"
#include "core/base/prng.h"

namespace ottla {

class PeerLinks final : public Links, private LoopMember, private PeerConnection::Owner {
 public:
  PeerLinks(Loop& loop, JobThreads& threads, LogSink& sink, Duration patience);
  ~PeerLinks() override;

  // --- Links
  void add(BrokerId node, std::string address) override;
  void set_self(PeerNode self) override { self_ = std::move(self); }
  void start(PeerNode self, PeerListener& listener) override;
  void ask(const std::string& address, Answered<NodeDescription> answered) override;
  void enroll(const std::string& address, RegisterBroker broker, Answered<ControllerResponse> answered) override;

  [[nodiscard]] LinkCounts counts() const override;
  void set_authenticator(PeerAuthenticator& guard) override { guard_ = &guard; }
  void drop_former_members() override;
  void send_certificate_request(const std::string& address, const CertificateRequest& errand, Answered<CertificateResponse> answered) override;

  // --- PeerTransport
  void take(AcceptedSocket connection) override;
  [[nodiscard]] bool authenticates_peers() const override { return guard_ != nullptr; }
  [[nodiscard]] bool has_events() const override { return !news_.empty(); }
  void deliver_events() override;
  void send(std::vector<PeerEnvelope>& messages) override;

 private:
  static constexpr Duration kOwnCallMax = Duration::from_ms(200);     // how long this node's call keeps out the other's
  static constexpr Duration kStrangerPatience = Duration::from_s(5);  // until a caller has said who it is
  static constexpr Duration kSilenceMax = Duration::from_s(3);        // of a machine, before its connections break
  static constexpr Duration kHandshakesEachTurn = Duration::from_ms(2);  // of strangers
  static constexpr Duration kLatenessMax = Duration::from_ms(200);
  static constexpr Duration kPauseMin = Duration::from_ms(10);  // before a node is called again
  static constexpr Duration kPauseMax = Duration::from_ms(500);
  static constexpr size_t kNeighboursMax = 100;  // in an introduction

  struct Early {
    PeerMessage message;
    size_t size;
  };
  struct Link {
    uint64_t number = 0;  // by which the callee knows it
    bool called_here = false;
    Instant began;  // when this node called, and where; unset if the other one called
    SocketAddress address;
    Incarnation incarnation;
    PeerConnection* control = nullptr;
    PeerConnection* data = nullptr;
    Instant opens_until = Instant::never();
    uint64_t said = 0;                // the number of the last message
    uint64_t heard = 0;               // and of the last one that was taken up
    std::map<uint64_t, Early> early;  // those that have overtaken others, by number
    size_t early_size = 0;            // of them all

    [[nodiscard]] bool has(const PeerConnection& one) const { return &one == control || &one == data; }
  };
  struct Peer {
    BrokerId id = kNoBroker;
    std::string address;
    std::string said_address;          // which the node gave when it called; others may be unable to look it up
    bool is_elsewhere = false;         // it is called at that one next
    std::unique_ptr<Link> link;        // open
    std::unique_ptr<Link> next;        // being opened, by either node
    std::vector<PeerMessage> waiting;  // until a link is open
    bool wants_link = false;           // it is called, or will be at `call_at`
    Instant gives_up;                  // if no link is open by then
    Instant call_at;
    bool tried_both = false;     // addresses, since a link was wanted
    bool is_refused = false;     // by the machine at one of them
    Duration pause = kPauseMin;  // before it is called again
    std::string refusal;         // why the node refused the last call, if it did
    std::string complaint;       // the last that was logged

    [[nodiscard]] const std::string& called_at() const { return is_elsewhere ? said_address : address; }
  };
  // A connection without a link.
  struct Stranger {
    Instant deadline;
    std::function<void(std::string)> failed;  // if this node asks something there, and has no answer yet
    std::string from{};                       // the address of one that has called and has proved nothing yet
  };
  using GoOn = std::function<void(const Result<SocketAddress, NetError>&)>;
  struct Lookup {
    std::string address;
    std::deque<GoOn> waiting;
  };

  // Whether a node can be called at what it gave as its address.
  static bool is_address(std::string_view text);
  static bool is_over(Instant& deadline, Instant now);

  // --- LoopMember
  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override;
  [[nodiscard]] Instant next_deadline() const override;

  // --- Calling
  void with_address(const std::string& text, GoOn go_on);
  void begin_lookup();
  void want_link(Peer& peer, Instant now);
  void call(Peer& peer, Instant now);
  void connect(Peer& peer, const SocketAddress& address);
  void answered(PeerConnection& control, peer::Answer::Reader answer);
  void call_failed(Peer& peer, bool is_refused, bool may_succeed);
  void give_up(Peer& peer, PeerLoss loss);
  void complain(Peer& peer, std::string_view what, std::string_view why);

  // --- Strangers (peer_strangers.cc)
  void visit(const std::string& address, std::function<void(PeerConnection&)> ask,
             std::function<void(std::string)> failed, Duration patience);
  void leave(PeerConnection& connection, const std::string& why);
  void introduce(PeerConnection& connection, peer::Door::IntroduceResults::Builder self) override;
  kj::Promise<void> called_for_id(PeerConnection& connection, EnrollContext context) override;
  kj::Promise<PeerMessage> register_newcomer(PeerMessage question);
  void answer_newcomer(PeerMessage answer);

  // --- In a secure cluster (peer_guarded.cc)
  void continue_handshake();
  void turn_away(PeerConnection& connection, const std::string& why);
  // Why the other end cannot be this node; empty if it is, or if the cluster is not secure.
  [[nodiscard]] std::string doubt_about(const PeerConnection& connection, const PeerNode& claimed) const;
  kj::Promise<void> called_for_errand(PeerConnection& connection, ErrandContext context) override;

  // --- Being called
  void drop_a_stranger();
  void called(PeerConnection& control, OpenContext context) override;
  void called_for_data(PeerConnection& data, OpenDataContext context) override;
  [[nodiscard]] std::string refusal_of(const PeerNode& other, BrokerId wanted) const;

  // --- Connections
  PeerConnection& open_connection(FileDescriptor socket, PeerStream::Side side);
  void close(PeerConnection* connection);
  void close(std::unique_ptr<Link> link);
  void ended(PeerConnection& connection) override;
  void next_failed(Peer& peer, bool is_refused, bool may_succeed);
  void link_opened(Peer& peer);
  void link_ended(Peer& peer);
  void drop_older(Peer& peer);

  // --- Messages (peer_messages.cc)
  [[nodiscard]] bool has_untold_loss(BrokerId peer) const;
  void say(Peer& peer, const PeerMessage& message);
  void heard(PeerConnection& connection, uint64_t number, peer::Message::Reader said) override;
  void arrived(Duration took) override;
  void take_up(Peer& peer);

  Loop& loop_;
  const Duration patience_;
  LogSink& sink_;
  JobThreads::Submitter submitter_;  // looks up names
  JobThreads::Submitter::Finished finished_;
  // The first one runs. The others wait, because the disks need the same threads, and each lookup may take seconds.
  std::deque<Lookup> lookups_;
  PeerNode self_;
  PeerListener* listener_ = nullptr;
  PeerAuthenticator* guard_ = nullptr;  // null: the cluster is not secure
  Prng prng_;                   // for pauses
  std::map<BrokerId, Peer> peers_;
  std::map<uint64_t, std::unique_ptr<PeerConnection>> connections_;
  std::vector<uint64_t> closed_;            // to be destroyed in the next turn, when no call of theirs runs
  std::map<uint64_t, Stranger> strangers_;  // by the number of the connection
  std::map<uint64_t, kj::Own<kj::PromiseFulfiller<PeerMessage>>> newcomers_;  // wait for an id, by question
  uint64_t last_number_ = 0;
  std::deque<PeerEvent> news_;
  LinkCounts counts_;
};

}  // namespace ottla
