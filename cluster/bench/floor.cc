// The floor: the least work that a broker can do. It receives batches, checks their checksums, appends them to a file,
// forwards them to its followers, acknowledges them, and serves fetches with sendfile. It has no metadata, indexes,
// validation of records, limits or recovery. It speaks just enough of Kafka's protocol for load.cc.
//
//   bench_floor REPLICAS replicated|persisted
//
// It prints its port and the ids of its processes, one for each replica. Their files lie in the current directory and
// have no names. The followers end when the leader does.
#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/sendfile.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <deque>
#include <map>

#include "cluster/bench/io.h"
#include "core/foundation/base/crc32c.h"
#include "core/protocol/record/batch_patch.h"
#include "core/protocol/record/batch_view.h"
#include "core/protocol/wire/messages/00_produce.h"
#include "core/protocol/wire/messages/01_fetch.h"

namespace ottla::bench {
namespace {

// All partitions share one file, so one write and one sync serve all that has arrived.
int open_log() {
  const int file = check(open(".", O_TMPFILE | O_RDWR, 0600), "open");
  check(fallocate(file, FALLOC_FL_KEEP_SIZE, 0, int64_t{1} << 30), "fallocate");  // makes appends cheaper
  return file;
}

void write_all(int descriptor, const std::vector<iovec>& parts, size_t size) {
  if (static_cast<size_t>(check(writev(descriptor, parts.data(), static_cast<int>(parts.size())), "writev")) != size) {
    fail("writev wrote only a part");
  }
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
  Leader(int listener, const std::vector<int>& followers, bool persisted) : listener_(listener), persisted_(persisted) {
    watch(listener);
    for (const int follower : followers) {
      watch(follower);
      follower_ends_[follower] = 0;
    }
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
    if (const auto follower = follower_ends_.find(socket); follower != follower_ends_.end()) {
      int64_t ends[512];
      const ssize_t size = recv(socket, ends, sizeof ends, 0);
      if (size <= 0 || size % sizeof(int64_t) != 0) fail("a follower has failed");
      follower->second = ends[size / sizeof(int64_t) - 1];
      return;
    }
    Client& client = clients_[socket];
    if (!client.reader.receive(socket)) {
      std::erase_if(uncommitted_, [&](const Batch& batch) { return batch.socket == socket; });
      clients_.erase(socket);
      close(socket);
      return;
    }
    while (const std::optional<BytesView> frame = client.reader.next()) {
      wire::RequestHeader header;
      const BytesView body = wire::decode_request_header(*frame, header).value();
      arena_.reset();
      if (header.api_key == wire::ProduceRequest::kApi.key) {
        append(socket, body);
      } else {
        wire::FetchRequest request;
        wire::decode(body, kFetchVersion, arena_, request).value();
        const auto& wanted = request.topics[0].partitions[0];
        client.fetch = {wanted.partition, wanted.fetch_offset, wanted.partition_max_bytes, request.max_wait_ms > 0};
      }
    }
  }

  void append(int socket, BytesView body) {
    wire::ProduceRequest request;
    wire::decode(body, kProduceVersion, arena_, request).value();
    const auto& data = request.topic_data[0].partition_data[0];
    const BatchView batch = BatchView::only(data.records->view()).value();
    if (!batch.crc_matches()) fail("a batch has a wrong checksum");
    const std::span bytes(const_cast<uint8_t*>(batch.bytes().data()), batch.size());  // they are the reader's
    const int64_t offset = partitions_[data.index].offset_end;
    partitions_[data.index].offset_end += batch.record_count();
    set_base_offset(bytes, Offset(offset));
    uncommitted_.push_back({socket, data.index, offset, received_end_, static_cast<int64_t>(bytes.size())});
    unwritten_.push_back({bytes.data(), bytes.size()});
    received_end_ += static_cast<int64_t>(bytes.size());
  }

  void store() {
    if (unwritten_.empty()) return;
    for (const auto& [follower, end] : follower_ends_) write_all(follower, unwritten_, received_end_ - stored_end_);
    write_all(file_, unwritten_, received_end_ - stored_end_);
    if (persisted_) check(fdatasync(file_), "fdatasync");
    unwritten_.clear();
    stored_end_ = received_end_;
  }

  void commit() {
    int64_t committed_end = stored_end_;
    for (const auto& [follower, end] : follower_ends_) committed_end = std::min(committed_end, end);
    for (; !uncommitted_.empty(); uncommitted_.pop_front()) {
      const Batch& batch = uncommitted_.front();
      if (batch.position + batch.size > committed_end) break;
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
    client.fetch.reset();

    uint8_t copy[4096];  // for a few records, one read and one send cost less than sendfile between two sends
    const bool is_copied = size <= static_cast<int64_t>(sizeof copy);
    if (is_copied) check(pread(file_, copy, size, position), "pread");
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
      sendfile(socket, file_, &position, size);
    }
    send(socket, client.out.data() + head_size, client.out.size() - head_size, 0);
    client.out.clear();
  }

  const int listener_;
  const bool persisted_;
  const int poll_ = check(epoll_create1(0), "epoll_create1");
  const int file_ = open_log();
  std::map<int, Client> clients_;         // by socket
  std::map<int, int64_t> follower_ends_;  // by socket
  std::map<int32_t, Partition> partitions_;
  std::deque<Batch> uncommitted_;
  std::vector<iovec> unwritten_;
  int64_t received_end_ = 0;
  int64_t stored_end_ = 0;
  wire::Arena arena_;
  std::vector<wire::Gap> gaps_;
};

[[noreturn]] void serve(int replica_count, bool persisted) {
  std::signal(SIGPIPE, SIG_IGN);  // a client may leave at any time; the next read notices it
  const int listener = check(socket(AF_INET, SOCK_STREAM, 0), "socket");
  sockaddr_in address = loopback(0);
  socklen_t size = sizeof address;
  check(bind(listener, reinterpret_cast<sockaddr*>(&address), size), "bind");
  check(listen(listener, 64), "listen");
  check(getsockname(listener, reinterpret_cast<sockaddr*>(&address), &size), "getsockname");

  std::string line = std::to_string(ntohs(address.sin_port)) + " " + std::to_string(getpid());
  std::vector<int> followers;
  for (int i = 1; i < replica_count; ++i) {
    const pid_t child = check(fork(), "fork");
    if (child == 0) {
      for (const int other : followers) close(other);
      follow(connect_to(ntohs(address.sin_port)), persisted);
    }
    followers.push_back(without_delay(check(accept(listener, nullptr, nullptr), "accept")));
    line += " " + std::to_string(child);
  }
  Leader leader(listener, followers, persisted);
  std::puts(line.c_str());
  std::fflush(stdout);
  while (true) leader.turn();
}

}  // namespace
}  // namespace ottla::bench

int main(int count, char** words) {
  if (count != 3) ottla::bench::fail("usage: bench_floor REPLICAS replicated|persisted");
  ottla::bench::serve(std::stoi(words[1]), std::string_view(words[2]) == "persisted");
}
