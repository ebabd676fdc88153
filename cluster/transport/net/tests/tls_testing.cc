#include "cluster/transport/net/tests/tls_testing.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <algorithm>

#include <array>
#include <vector>

#include "cluster/transport/net/certificates.h"
#include "cluster/transport/net/output_queue.h"
#include "cluster/transport/net/socket_calls.h"
#include "core/foundation/base/assert.h"

namespace ottla {
namespace {

uint8_t scripted_byte(size_t position) { return static_cast<uint8_t>(position ^ position >> 8 ^ position >> 16); }

struct ScriptedEnd {
  FileDescriptor socket;
  std::unique_ptr<TlsSession> tls;
  OutputQueue output;
  size_t queued_size = 0;
  size_t read_size = 0;
  bool has_ended = false;

  void queue(size_t size) {
    BytesBuffer bytes;
    for (size_t i = 0; i < size; ++i) bytes.append(scripted_byte(queued_size++));
    output.push({{}, bytes.freeze(), {}});
  }
  void send(size_t size_max) {
    has_ended = has_ended || output.send(*tls, size_max).state == OutputQueue::State::broken;
  }
  TlsSession::Transfer read(size_t size) {
    std::vector<uint8_t> into(size);
    const TlsSession::Transfer got = tls->read(into);
    for (size_t i = 0; i < got.size; ++i) OTTLA_ASSERT(into[i] == scripted_byte(read_size + i), read_size, i);
    read_size += got.size;
    has_ended |= got.outcome == TlsSession::Outcome::ended || got.outcome == TlsSession::Outcome::failed;
    return got;
  }
};

std::array<ScriptedEnd, 2> connect_ends(bool uses_tls_1_3) {
  static const auto server = [] {
    const KeyPair keys = make_key_pair().value();
    const std::string certificate =
        issue_server_certificate(make_ca("ca").value(), keys.public_key, {"localhost"}, 2).value();
    return TlsServer::make({.certificates = certificate, .key = keys.private_key}).value();
  }();
  static const std::array clients = {
      TlsClient::make({.verify_hostname = false, .enable_tls_1_3 = false, .skips_verification = true}).value(),
      TlsClient::make({.verify_hostname = false, .skips_verification = true}).value()};
  int pair[2];
  OTTLA_ASSERT(::socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
  std::array<ScriptedEnd, 2> ends;
  for (size_t i = 0; i < 2; ++i) {
    ends[i].socket = FileDescriptor(pair[i]);
    OTTLA_ASSERT(::fcntl(pair[i], F_SETFL, O_NONBLOCK) == 0);
    os::set_socket_option(pair[i], SOL_SOCKET, SO_SNDBUF, 20'000);
    ends[i].tls = i == 0 ? server->accept(pair[i]) : clients[uses_tls_1_3]->connect(pair[i], "");
  }
  for (int round = 0, done_count = 0; done_count < 2; ++round) {
    OTTLA_ASSERT(round < 10, "the handshake does not end");
    done_count = 0;
    for (ScriptedEnd& end : ends) done_count += end.tls->continue_handshake() == TlsSession::Outcome::done ? 1 : 0;
  }
  return ends;
}

}  // namespace

void run_tls_script(BytesView script) {
  std::array<ScriptedEnd, 2> ends = connect_ends(script.size() % 2 == 0);
  bool is_broken = false;
  for (; script.size() >= 4; script = script.from(4)) {
    ScriptedEnd& end = ends[script[0] & 1];
    const size_t size = 1 + ((size_t{script[2]} << 8 | script[3]) << 1 >> script[1] % 17);
    switch (script[0] >> 1 & 3) {
      case 0: end.queue(size); break;
      case 1: end.send(size); break;
      case 2:
        if (end.read(size).size > 0 && end.tls->is_drained()) OTTLA_ASSERT(end.read(1).size == 0, "it was not drained");
        break;
      default:
        if (script[0] < 0xfe) break;
        is_broken = true;
        (void)os::send_bytes(end.socket.number(), script.data() + 4, std::min(size, script.size() - 4));
    }
  }
  for (size_t moved = 1; moved > 0;) {
    moved = 0;
    for (ScriptedEnd& end : ends) end.send(SIZE_MAX);
    for (ScriptedEnd& end : ends) moved += end.read(200'000).size + (end.output.empty() || is_broken ? 0 : 1);
    OTTLA_ASSERT(is_broken || !(ends[0].has_ended || ends[1].has_ended));
  }
  if (is_broken) return;
  for (size_t i = 0; i < 2; ++i) OTTLA_ASSERT(ends[i].read_size == ends[1 - i].queued_size, i, ends[i].read_size);
}

}  // namespace ottla
