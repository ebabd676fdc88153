// The floor: the least work that a broker can do. It receives batches, checks their checksums, appends them to a file,
// forwards them to its followers, acknowledges them, and serves fetches with sendfile. It has no metadata, indexes,
// validation of records, limits or recovery. It speaks just enough of Kafka's protocol for load.cc.
//
//   bench_floor REPLICAS replicated|persisted one-leader|all-lead
//
// It has a process for each replica. With one leader, each process keeps all partitions in one file, so one write and
// one sync serve all that has arrived. If all lead, each also follows the others and has a file for each partition, as
// the nodes of a cluster do.
//
// It prints a line with the leaders' ports, and one with the ids of its processes. Their files lie in the current
// directory and have no names. The other processes end when the first one does.
#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <deque>
#include <map>

#include "cluster/bench/io.h"
#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/endian.h"
#include "core/protocol/record/batch_patch.h"
#include "core/protocol/record/batch_view.h"
#include "core/protocol/wire/messages/00_produce.h"
#include "core/protocol/wire/messages/01_fetch.h"

namespace ottla::bench {
namespace {

int open_log(int64_t reserved_size = int64_t{1} << 30) {
  const int file = check(open(".", O_TMPFILE | O_RDWR, 0600), "open");
  check(fallocate(file, FALLOC_FL_KEEP_SIZE, 0, reserved_size), "fallocate");  // makes appends cheaper
  return file;
}

// Bytes that one system call writes.
struct Parts {
  std::vector<iovec> parts;
  size_t size = 0;

  void add(BytesView bytes) {
    parts.push_back({const_cast<uint8_t*>(bytes.data()), bytes.size()});
    size += bytes.size();
  }
  void write_to(int descriptor) const {
    if (static_cast<size_t>(check(writev(descriptor, parts.data(), static_cast<int>(parts.size())), "writev")) != size)
      fail("writev wrote only a part");
  }
  void clear() {
    parts.clear();
    size = 0;
  }
};

// Whether these bytes begin a request that load.cc does not send. The client of a server that had our port earlier may
// still be trying to reach it.
bool is_foreign(BytesView bytes) {
  if (bytes.size() < wire::kFramePrefixSize + 4) return false;
  const auto key = load_be<int16_t>(bytes.data() + wire::kFramePrefixSize);
  const auto version = load_be<int16_t>(bytes.data() + wire::kFramePrefixSize + 2);
  return !(key == wire::ProduceRequest::kApi.key && version == kProduceVersion) &&
         !(key == wire::FetchRequest::kApi.key && version == kFetchVersion);
}

[[noreturn]] void follow(int leader, bool persisted) {
  const int file = open_log();
  std::vector<uint8_t> buffer(1 << 20);
  [[maybe_unused]] volatile uint32_t checksum = 0;
  for (int64_t end = 0;;) {
    const ssize_t size = recv(leader, buffer.data(), buffer.size(), 0);
    if (size <= 0) std::_Exit(0);
    checksum = crc32c({buffer.data(), static_cast<size_t>(size)});
    end += check(write(file, buffer.data(), size), "write");
    if (persisted) check(fdatasync(file), "fdatasync");
    send(leader, &end, sizeof end, 0);
  }
}

class Leader {
 public:
  // `leaders` are the sockets on which this process follows others.
  Leader(int listener, const std::vector<int>& followers, const std::vector<int>& leaders, bool persisted)
      : listener_(listener), persisted_(persisted) {
    watch(listener);
    for (const int follower : followers) watch(follower), followers_[follower] = {};
    for (const int leader : leaders) watch(leader), leaders_[leader] = {};
  }

  void turn() {
    epoll_event events[16];
    const int count = epoll_wait(poll_, events, std::size(events), -1);
    if (count < 0 && errno == EINTR) return;  // the process was stopped and continued
    for (const epoll_event& event : std::span(events, check(count, "epoll_wait"))) receive(event.data.fd);
    store();
    commit();
    for (auto& [socket, client] : clients_) {
      if (!client.out.empty()) send(socket, client.out.data(), client.out.size(), 0);
      client.out.clear();
      if (client.fetch) serve_fetch(socket, client);
    }
  }

 private:
  struct Fetch {
    int32_t partition;
    int64_t offset;
    int64_t size_max;
    bool waits;
  };
  struct Client {
    FrameReader reader;
    BytesBuffer out;
    std::optional<Fetch> fetch;
  };
  struct Batch {
    int socket;
    int32_t partition;
    int64_t offset;
    int64_t position;
    int64_t size;
    int64_t forwarded_end;
  };
  struct Follower {
    // The position up to which the follower has stored the forwarded bytes.
    int64_t end = 0;
    std::string unsent;
  };
  struct Followed {
    FrameReader reader;
    int64_t end = 0;
    bool is_due = false;  // an acknowledgement
  };
  struct Log {
    int file = -1;
    int64_t end = 0;
    Parts unwritten;
  };
  struct Partition {
    int64_t offset_end = 0;
    std::vector<Batch> committed;
  };

  void watch(int socket) const {
    epoll_event event{.events = EPOLLIN, .data = {.fd = socket}};
    check(epoll_ctl(poll_, EPOLL_CTL_ADD, socket, &event), "epoll_ctl");
  }

  void receive(int socket) {
    if (socket == listener_) return watch(without_delay(check(accept(listener_, nullptr, nullptr), "accept")));
    if (const auto follower = followers_.find(socket); follower != followers_.end()) {
      int64_t ends[512];
      const ssize_t size = recv(socket, ends, sizeof ends, 0);
      if (size <= 0 || size % sizeof(int64_t) != 0) fail("a follower has failed");
      follower->second.end = ends[size / sizeof(int64_t) - 1];
      return;
    }
    if (const auto found = leaders_.find(socket); found != leaders_.end()) {
      Followed& leader = found->second;
      if (!leader.reader.receive(socket)) std::_Exit(0);
      while (const std::optional<BytesView> frame = leader.reader.next()) {
        wire::RequestHeader header;
        append(wire::decode_request_header(*frame, header).value());
        leader.end += static_cast<int64_t>(wire::kFramePrefixSize + frame->size());
      }
      leader.is_due = true;
      return;
    }
    Client& client = clients_[socket];
    if (!client.reader.receive(socket) || is_foreign(client.reader.rest())) {
      std::erase_if(uncommitted_, [&](const Batch& batch) { return batch.socket == socket; });
      clients_.erase(socket);
      close(socket);
      return;
    }
    while (const std::optional<BytesView> frame = client.reader.next()) {
      wire::RequestHeader header;
      const BytesView body = wire::decode_request_header(*frame, header).value();
      if (header.api_key == wire::ProduceRequest::kApi.key) {
        auto [batch, bytes] = append(body);
        // A follower with a file for each partition has to know the partition, so it gets the whole request.
        const BytesView request(frame->data() - wire::kFramePrefixSize, wire::kFramePrefixSize + frame->size());
        unforwarded_.add(leaders_.empty() ? bytes : request);
        batch.socket = socket;
        batch.forwarded_end = forwarded_end_ + static_cast<int64_t>(unforwarded_.size);
        uncommitted_.push_back(batch);
      } else {
        arena_.reset();
        wire::FetchRequest request;
        wire::decode(body, kFetchVersion, arena_, request).value();
        const auto& wanted = request.topics[0].partitions[0];
        client.fetch = {wanted.partition, wanted.fetch_offset, wanted.partition_max_bytes, request.max_wait_ms > 0};
      }
    }
  }

  Log& log_of(int32_t partition) {
    Log& log = logs_[leaders_.empty() ? 0 : partition];
    if (log.file < 0) log.file = leaders_.empty() ? open_log() : open_log(64 << 20);
    return log;
  }

  std::pair<Batch, BytesView> append(BytesView body) {
    arena_.reset();
    wire::ProduceRequest request;
    wire::decode(body, kProduceVersion, arena_, request).value();
    const auto& data = request.topic_data[0].partition_data[0];
    const BatchView batch = BatchView::only(data.records->view()).value();
    if (!batch.crc_matches()) fail("a batch has a wrong checksum");
    const std::span bytes(const_cast<uint8_t*>(batch.bytes().data()), batch.size());  // they are the reader's
    const int64_t offset = partitions_[data.index].offset_end;
    partitions_[data.index].offset_end += batch.record_count();
    set_base_offset(bytes, Offset(offset));
    Log& log = log_of(data.index);
    log.unwritten.add(batch.bytes());
    const auto size = static_cast<int64_t>(bytes.size());
    return {{-1, data.index, offset, std::exchange(log.end, log.end + size), size, 0}, batch.bytes()};
  }

  // Two leaders must not wait for each other. A follower acknowledges each read, so the rest gets another turn.
  void forward_without_waiting(int socket, std::string& unsent) {
    const auto sent_size = [](ssize_t size) -> size_t { return size < 0 && errno == EAGAIN ? 0 : check(size, "send"); };
    if (!unsent.empty()) unsent.erase(0, sent_size(send(socket, unsent.data(), unsent.size(), MSG_DONTWAIT)));
    msghdr message{};
    message.msg_iov = unforwarded_.parts.data();
    message.msg_iovlen = unforwarded_.parts.size();
    size_t sent = unsent.empty() && unforwarded_.size > 0 ? sent_size(sendmsg(socket, &message, MSG_DONTWAIT)) : 0;
    for (const iovec& part : unforwarded_.parts) {
      const size_t skipped = std::min(sent, part.iov_len);
      unsent.append(static_cast<const char*>(part.iov_base) + skipped, part.iov_len - skipped);
      sent -= skipped;
    }
  }

  void store() {
    for (auto& [socket, follower] : followers_) {
      if (!leaders_.empty()) {
        forward_without_waiting(socket, follower.unsent);
      } else if (unforwarded_.size > 0) {
        unforwarded_.write_to(socket);
      }
    }
    forwarded_end_ += static_cast<int64_t>(unforwarded_.size);
    unforwarded_.clear();
    for (auto& [partition, log] : logs_) {
      if (log.unwritten.size == 0) continue;
      log.unwritten.write_to(log.file);
      if (persisted_) check(fdatasync(log.file), "fdatasync");
      log.unwritten.clear();
    }
    for (auto& [socket, leader] : leaders_) {
      if (std::exchange(leader.is_due, false)) send(socket, &leader.end, sizeof leader.end, 0);
    }
  }

  void commit() {
    int64_t committed_end = forwarded_end_;
    for (const auto& [socket, follower] : followers_) committed_end = std::min(committed_end, follower.end);
    for (; !uncommitted_.empty(); uncommitted_.pop_front()) {
      const Batch& batch = uncommitted_.front();
      if (batch.forwarded_end > committed_end) break;
      partitions_[batch.partition].committed.push_back(batch);
      wire::ProduceResponse::Partition partition[1];
      partition[0].base_offset = batch.offset;
      wire::ProduceResponse::Topic topic[1];
      topic[0].partition_responses = partition;
      wire::ProduceResponse response;
      response.responses = topic;
      wire::encode_response(response, kProduceVersion, 0, clients_[batch.socket].out).value();
    }
  }

  // Responds with batches that are neighbours in the file.
  void serve_fetch(int socket, Client& client) {
    const std::vector<Batch>& batches = partitions_[client.fetch->partition].committed;
    auto batch = std::ranges::lower_bound(batches, client.fetch->offset, {}, &Batch::offset);
    if (batch == batches.end() && client.fetch->waits) return;
    off_t position = batch == batches.end() ? 0 : batch->position;
    int64_t size = 0;
    for (; batch != batches.end() && batch->position == position + size; ++batch) {
      if (size > 0 && size + batch->size > client.fetch->size_max) break;
      size += batch->size;
    }
    const int file = log_of(client.fetch->partition).file;
    client.fetch.reset();

    uint8_t copy[4096];  // for a few records, one read and one send cost less than sendfile between two sends
    const bool is_copied = size <= static_cast<int64_t>(sizeof copy);
    if (is_copied) check(pread(file, copy, size, position), "pread");
    wire::FetchResponse::Partition partition[1];
    partition[0].records = is_copied ? wire::Records(BytesView(copy, size)) : wire::Records::external(size);
    wire::FetchResponse::Topic topic[1];
    topic[0].partitions = partition;
    wire::FetchResponse response;
    response.responses = topic;
    gaps_.clear();
    wire::encode_response(response, kFetchVersion, 0, client.out, is_copied ? nullptr : &gaps_).value();
    const size_t head_size = is_copied ? 0 : gaps_[0].position;
    if (!is_copied) {
      send(socket, client.out.data(), head_size, MSG_MORE);
      sendfile(socket, file, &position, size);
    }
    send(socket, client.out.data() + head_size, client.out.size() - head_size, 0);
    client.out.clear();
  }

  const int listener_;
  const bool persisted_;
  const int poll_ = check(epoll_create1(0), "epoll_create1");
  std::map<int, Client> clients_;  // these three by socket
  std::map<int, Follower> followers_;
  std::map<int, Followed> leaders_;
  std::map<int32_t, Partition> partitions_;
  std::map<int32_t, Log> logs_;
  std::deque<Batch> uncommitted_;
  Parts unforwarded_;
  int64_t forwarded_end_ = 0;
  wire::Arena arena_;
  std::vector<wire::Gap> gaps_;
};

struct Replica {
  int listener = -1;  // if it leads
  std::vector<int> followers;
  std::vector<int> leaders;

  [[noreturn]] void run(bool persisted) const {
    if (listener < 0) follow(leaders[0], persisted);
    Leader leader(listener, followers, leaders, persisted);
    while (true) leader.turn();
  }
};

[[noreturn]] void serve(size_t replica_count, bool persisted, bool all_lead) {
  std::signal(SIGPIPE, SIG_IGN);  // a client may leave at any time; the next read notices it
  std::vector<Replica> replicas(replica_count);
  std::string ports;
  for (Replica& leader : std::span(replicas).first(all_lead ? replica_count : 1)) {
    const int listener = leader.listener = check(socket(AF_INET, SOCK_STREAM, 0), "socket");
    sockaddr_in address = loopback(0);
    socklen_t size = sizeof address;
    check(bind(listener, reinterpret_cast<sockaddr*>(&address), size), "bind");
    check(listen(listener, 64), "listen");
    check(getsockname(listener, reinterpret_cast<sockaddr*>(&address), &size), "getsockname");
    ports += " " + std::to_string(ntohs(address.sin_port));
    for (Replica& follower : replicas) {
      if (&follower == &leader) continue;
      follower.leaders.push_back(connect_to(ntohs(address.sin_port)));
      leader.followers.push_back(without_delay(check(accept(listener, nullptr, nullptr), "accept")));
    }
  }
  const pid_t first = getpid();
  std::string pids = std::to_string(first);
  for (const Replica& replica : std::span(replicas).subspan(1)) {
    const pid_t child = check(fork(), "fork");
    if (child == 0) {
      check(prctl(PR_SET_PDEATHSIG, SIGKILL), "prctl");
      if (getppid() != first) std::_Exit(0);
      replica.run(persisted);
    }
    pids += " " + std::to_string(child);
  }
  std::printf("%s\n%s\n", ports.c_str(), pids.c_str());
  std::fflush(stdout);
  replicas[0].run(persisted);
}

}  // namespace
}  // namespace ottla::bench

int main(int count, char** words) {
  if (count != 4) ottla::bench::fail("usage: bench_floor REPLICAS replicated|persisted one-leader|all-lead");
  using Word = std::string_view;
  ottla::bench::serve(std::stoul(words[1]), Word(words[2]) == "persisted", Word(words[3]) == "all-lead");
}
