#include "cluster/transport/net/network_threads.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <array>
#include <list>
#include <numeric>
#include <optional>

#include "cluster/transport/net/tests/tls_client_testing.h"
#include "core/foundation/base/prng.h"
#include "core/foundation/model/handles/replicas.h"
#include "core/foundation/os/posix_clock.h"
#include "core/foundation/os/posix_disk.h"
#include "core/foundation/os/system.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// It has none of the echo handler's commands.
std::string random_text(Prng& prng, size_t size) {
  std::string text(size, '\0');
  for (char& each : text) each = static_cast<char>('a' + prng.below(26));
  return text;
}

bool echoes(TlsTestClient& client, const std::string& text) {
  return client.try_send(text) && client.receive(text.size()) == text;
}

class NetworkThreadsTest : public testing::Test {
 protected:
  static constexpr int64_t kFileSize = 8'000'000;

  void start(const std::map<std::string, std::string>& changes = {{"ottla.network.threads.eager", "true"}}) {
    settings_ = network_thread_settings(changes);
    host_.emplace(&settings_, 2, localhost_security());
  }
  // From now on, "F" asks for more than a socket takes.
  void serve_file() {
    file_ = disk_->create("f").value();
    ASSERT_TRUE(file_->write(0, BytesView::of(std::string(kFileSize, 'f'))).ok());
    host_->on_loop([this](Host&, EchoHandler& handler) { handler.slice = {file_, 0, kFileSize}; });
  }
  [[nodiscard]] size_t offloaded_count() {
    const std::vector<size_t> counts = host_->offloaded_counts();
    return std::accumulate(counts.begin(), counts.end(), size_t{0});
  }
  static bool eventually(const std::function<bool()>& holds) {
    const Instant deadline = monotonic_now() + Duration::from_s(20);
    while (!holds()) {
      if (monotonic_now() > deadline) return false;
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    return true;
  }
  // The loop does not sleep in that time, and reviews its connections afterwards.
  void keep_loop_busy() {
    const auto wait = std::chrono::nanoseconds(NetworkThreads::kReviewInterval.ns());
    host_->on_loop([&](Host& host, EchoHandler&) {
      std::this_thread::sleep_for(wait);
      host.request_turn();
    });
    const size_t turns =
        host_->on_loop([](Host& host, EchoHandler& handler) { return host.request_turn(), handler.turns; });
    ASSERT_TRUE(host_->eventually([&](Host&, EchoHandler& handler) { return handler.turns > turns; }));
  }
  // Of a sample's size, in both directions together.
  static void send_sample(TlsTestClient& client, size_t transfer_size, size_t sample_count = 1) {
    const std::string text(transfer_size, 'x');
    for (size_t size = 0; size <= sample_count * NetworkThreads::kSampleSize; size += 2 * transfer_size)
      ASSERT_TRUE(echoes(client, text));
  }
  // The first review may follow a time in which the loop was idle.
  void offload_after(const std::function<void()>& send_samples) {
    keep_loop_busy();
    send_samples();
    keep_loop_busy();
  }

  const TemporaryDirectory directory_;
  const std::unique_ptr<PosixDisk> disk_ = PosixDisk::open(directory_.path()).value();
  FilePtr file_;
  SettingValues settings_ = network_thread_settings({});
  std::optional<EchoHost> host_;
};

TEST_F(NetworkThreadsTest, do_not_start_while_the_loop_is_mostly_idle) {
  start({});
  TlsTestClient client(host_->port());
  send_sample(client, 65'536);
  std::this_thread::sleep_for(std::chrono::nanoseconds(2 * NetworkThreads::kReviewInterval.ns()));
  keep_loop_busy();
  EXPECT_THAT(host_->offloaded_counts(), IsEmpty());
}

TEST_F(NetworkThreadsTest, take_only_connections_with_large_transfers_from_a_busy_loop) {
  start({});
  TlsTestClient large(host_->port());
  TlsTestClient small(host_->port());
  TlsTestClient idle(host_->port());
  send_sample(small, 2048);
  EXPECT_TRUE(eventually([&] {
    offload_after([&] { send_sample(large, 65'536); });
    return offloaded_count() != 0;
  }));
  EXPECT_THAT(host_->offloaded_counts(), ElementsAre(1));
  large.abort();
  EXPECT_TRUE(eventually([&] { return offloaded_count() == 0; }));
}

TEST_F(NetworkThreadsTest, give_a_connection_with_much_traffic_a_thread_of_its_own) {
  start({});
  std::list<TlsTestClient> clients;
  for (int i = 0; i < 4; ++i) clients.emplace_back(host_->port());
  EXPECT_TRUE(eventually([&] {
    offload_after([&] {
      for (TlsTestClient& client : clients) send_sample(client, 65'536, &client == &clients.back() ? 4 : 1);
    });
    return offloaded_count() != 0;
  }));
  static_assert(EchoHost::kSpareCores == 2);
  EXPECT_THAT(host_->offloaded_counts(), ElementsAre(1, 3));
}

// The session has records that the socket has not taken, and the thread must go on with exactly those.
TEST_F(NetworkThreadsTest, take_over_in_the_middle_of_a_blocked_write) {
  start({});
  serve_file();
  TlsTestClient client(host_->port());
  size_t unread = 0;
  EXPECT_TRUE(eventually([&] {
    EXPECT_EQ(client.receive(unread).size(), unread);
    offload_after([&] {
      send_sample(client, 65'536);
      client.send("<FF>");
      EXPECT_EQ(client.receive(1), "<");
    });
    unread = 2 * kFileSize + 1;
    return offloaded_count() != 0;
  }));
  EXPECT_TRUE(client.receive(unread) == std::string(2 * kFileSize, 'f') + ">");
}

TEST_F(NetworkThreadsTest, are_as_many_as_the_setting_of_the_listener_allows) {
  start({{"ottla.network.threads.eager", "true"},
         {"num.network.threads", "0"},
         {"listener.name.listener1.num.network.threads", "100"}});
  std::list<TlsTestClient> clients;
  EXPECT_TRUE(echoes(clients.emplace_back(host_->port(0)), "x"));
  EXPECT_THAT(host_->offloaded_counts(), IsEmpty());
  for (size_t i = 0; i < EchoHost::kOffloadedMax + 2; ++i)
    EXPECT_TRUE(echoes(clients.emplace_back(host_->port(1)), "x"));
  EXPECT_EQ(host_->offloaded_counts().size(), NetworkThreads::kThreadsMax);
  EXPECT_EQ(offloaded_count(), EchoHost::kOffloadedMax) << "no more buffers fit into the budget";
}

TEST_F(NetworkThreadsTest, exceed_the_spare_cores_if_a_listener_sets_the_default_value) {
  static_assert(EchoHost::kSpareCores < 3);
  start({{"listener.name.listener0.num.network.threads", "3"}});
  std::list<TlsTestClient> clients;
  for (int i = 0; i < 3; ++i) clients.emplace_back(host_->port());
  EXPECT_TRUE(eventually([&] {
    offload_after([&] {
      for (TlsTestClient& client : clients) send_sample(client, 65'536);
    });
    return offloaded_count() == clients.size();
  }));
  EXPECT_THAT(host_->offloaded_counts(), ElementsAre(1, 1, 1));
}

TEST_F(NetworkThreadsTest, leave_a_connection_on_the_loop_if_no_thread_can_start) {
  start({{"num.network.threads", "1"}});
  TlsTestClient client(host_->port());
  ASSERT_TRUE(echoes(client, "x"));
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  const rlimit none{.rlim_cur = 0, .rlim_max = before.rlim_max};
  const int lines = host_->sink.line_count;
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  EXPECT_TRUE(eventually([&] {
    offload_after([&] { send_sample(client, 65'536); });
    return host_->sink.line_count == lines + 1;
  }));
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &before), 0);
  EXPECT_THAT(host_->offloaded_counts(), IsEmpty());
  EXPECT_TRUE(echoes(client, "x"));
}

TEST_F(NetworkThreadsTest, take_a_plaintext_connection_only_if_it_sends_from_files) {
  if (OTTLA_PORTABLE) GTEST_SKIP() << "it needs sendfile";
  settings_ = network_thread_settings({});
  host_.emplace(&settings_);
  serve_file();
  TestClient producer(host_->port());
  TestClient consumer(host_->port());
  const std::string records(NetworkThreads::kSampleSize / 2, 'x');
  uint64_t fetched_size = 0;
  const auto fetch = [&] {
    consumer.send("F");
    EXPECT_EQ(consumer.receive(kFileSize), std::string(kFileSize, 'f'));
    fetched_size += kFileSize;
  };
  EXPECT_TRUE(eventually([&] {
    offload_after([&] {
      producer.send(records);
      EXPECT_EQ(producer.receive(records.size()), records);
      fetch();
    });
    return offloaded_count() != 0;
  }));
  EXPECT_THAT(host_->offloaded_counts(), ElementsAre(1));
  fetch();
  EXPECT_TRUE(
      host_->eventually([&](Host& host, EchoHandler&) { return host.counts().zero_copy_size == fetched_size; }));

  // The thread sends to a socket that is gone, which must raise no SIGPIPE.
  consumer.send("F");
  EXPECT_EQ(consumer.receive(1), "f");
  consumer.abort();
  EXPECT_TRUE(eventually([&] { return offloaded_count() == 0; }));
}

TEST_F(NetworkThreadsTest, leave_plaintext_on_the_loop_if_there_is_only_one) {
  settings_ = network_thread_settings({{"ottla.network.threads.eager", "true"}, {"num.network.threads", "1"}});
  host_.emplace(&settings_);
  serve_file();
  TestClient consumer(host_->port());
  consumer.send("F");
  EXPECT_EQ(std::ssize(consumer.receive(kFileSize)), kFileSize);
  EXPECT_THAT(host_->offloaded_counts(), IsEmpty());
}

TEST_F(NetworkThreadsTest, report_a_file_that_cannot_be_read) {
  start();
  serve_file();
  ASSERT_TRUE(file_->truncate(0).ok());
  TlsTestClient client(host_->port());
  ASSERT_TRUE(echoes(client, "x"));
  ASSERT_EQ(offloaded_count(), 1U);
  client.send("F");
  EXPECT_EQ(client.receive(1), "");
  EXPECT_EQ(host_->sink.line_count, 1);
}

// The sizes make the ring buffer wrap at all kinds of places.
TEST_F(NetworkThreadsTest, lose_no_byte_of_many_clients) {
  start();
  std::vector<std::thread> clients;
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    clients.emplace_back([this, seed] {
      Prng prng(seed);
      TlsTestClient client(host_->port());
      for (int round = 0; round < 40; ++round) {
        const uint64_t size_max = uint64_t{1} << (4 + prng.below(17));
        ASSERT_TRUE(echoes(client, random_text(prng, 1 + prng.below(size_max)))) << seed << " " << round;
      }
    });
  }
  for (std::thread& client : clients) client.join();
}

TEST_F(NetworkThreadsTest, stop_reading_when_the_buffer_is_full_and_deliver_all_before_the_end) {
  start();
  TlsTestClient client(host_->port());
  ASSERT_TRUE(echoes(client, "x"));
  host_->on_loop([](Host& host, EchoHandler&) { host.pause(); });
  Prng prng(1);
  const std::string text = random_text(prng, OffloadedSocket::kBufferSize + 50'000);
  client.send(text);
  ::shutdown(client.descriptor(), SHUT_WR);
  std::this_thread::sleep_for(std::chrono::milliseconds(100));  // the thread fills the buffer
  host_->on_loop([](Host& host, EchoHandler&) { host.resume(); });
  // The handler is not given a turn between the last bytes and the end, so it may not echo those.
  const std::string echoed = client.receive(text.size());
  EXPECT_TRUE(text.starts_with(echoed));
  EXPECT_TRUE(host_->eventually([](Host&, EchoHandler& handler) { return handler.closed.size() == 1; }));
  EXPECT_EQ(host_->on_loop([](Host&, EchoHandler& handler) { return handler.received_size; }), 1 + text.size());
}

TEST_F(NetworkThreadsTest, serve_others_beside_a_stalled_reader_and_leak_nothing_after_any_end) {
  start({{"ottla.network.threads.eager", "true"}, {"num.network.threads", "1"}});
  serve_file();
  TlsTestClient good(host_->port());
  ASSERT_TRUE(echoes(good, "x"));
  const int descriptor_count = os::open_descriptor_count();
  const std::function<void(TlsTestClient&)> ends[] = {
      [](TlsTestClient& client) { client.abort(); },
      [](TlsTestClient& client) { ::shutdown(client.descriptor(), SHUT_RDWR), client.abort(); },
      [](TlsTestClient& client) {  // this is no TLS record
        EXPECT_EQ(::send(client.descriptor(), "garbage!", 8, MSG_NOSIGNAL), 8);
        EXPECT_LE(client.receive(3 * kFileSize).size(), 2U * kFileSize);
      },
      [](TlsTestClient& client) {
        ::shutdown(client.descriptor(), SHUT_WR);
        EXPECT_LE(client.receive(3 * kFileSize).size(), 2U * kFileSize);
      }};
  for (const auto& end : ends) {
    {
      TlsTestClient stalled(host_->port());
      stalled.send("<FF");
      ASSERT_EQ(stalled.receive(1), "<");
      for (int i = 0; i < 100; ++i) ASSERT_TRUE(echoes(good, "x"));
      EXPECT_EQ(offloaded_count(), 2U);
      end(stalled);
      EXPECT_TRUE(eventually([&] { return offloaded_count() == 1; }));
    }
    EXPECT_EQ(file_.use_count(), 2) << "the test and the handler have the file";
    EXPECT_EQ(os::open_descriptor_count(), descriptor_count);
  }
}

TEST_F(NetworkThreadsTest, close_the_connection_when_a_file_is_shorter_than_its_slice) {
  start();
  serve_file();
  ASSERT_TRUE(file_->truncate(100'000).ok());
  TlsTestClient client(host_->port());
  client.send("F");
  EXPECT_LE(client.receive(kFileSize).size(), 100'000U);
  EXPECT_TRUE(client.ended());
  EXPECT_TRUE(eventually([&] { return offloaded_count() == 0; }));
}

TEST_F(NetworkThreadsTest, send_everything_before_a_close_and_then_free_the_place_in_the_quota) {
  start({{"ottla.network.threads.eager", "true"}, {"max.connections", "1"}});
  serve_file();
  for (int i = 0; i < 3; ++i) {
    TlsTestClient client(host_->port());
    ASSERT_TRUE(echoes(client, "x"));
    client.send("<F");
    ASSERT_EQ(client.receive(1), "<");
    host_->on_loop([](Host& host, EchoHandler& handler) { handler.closes_clients = true, host.request_turn(); });
    EXPECT_EQ(client.receive(kFileSize + 1).size(), size_t{kFileSize});
    EXPECT_TRUE(client.ended());
  }
}

TEST_F(NetworkThreadsTest, stop_under_load_and_release_everything) {
  const int descriptor_count = os::open_descriptor_count();
  start();
  serve_file();
  std::atomic<int> busy_count = 0;
  std::vector<std::thread> clients;
  for (int i = 0; i < 6; ++i) {
    clients.emplace_back([&busy_count, port = host_->port(), reads = i % 2 == 0] {
      TlsTestClient client(port);
      EXPECT_TRUE(client.try_send("F") && client.receive(1) == "f");
      ++busy_count;
      const std::string text(100'000, 'x');
      while (client.try_send(text) && (!reads || client.receive(3 * text.size() / 2).size() > text.size()))
        if (reads) (void)client.try_send("F");
    });
  }
  EXPECT_TRUE(eventually([&] { return busy_count == 6; }));
  host_.reset();
  EXPECT_EQ(file_.use_count(), 1);
  file_.reset();
  for (std::thread& client : clients) client.join();
  EXPECT_EQ(os::open_descriptor_count(), descriptor_count);
}

// The loop runs only when the test says so, and there is one thread.
class LinkBesideClients : public testing::Test {
 protected:
  static constexpr size_t kMemorySize = size_t{16} << 20;

  // The node's end of a connection, and the session of the other end.
  class Socket final : public StreamSocket {
   public:
    Socket(LinkBesideClients& test, std::array<int, 2> ends, std::string_view listener)
        : StreamSocket(FileDescriptor(ends[0]), test.loop_.port()),
          test_(test),
          other_end_(ends[1]),
          other_(test.client_->connect(ends[1], "localhost")) {
      encrypt(test.server_->accept(ends[0]));
      for (int flight = 0; flight < 3; ++flight) (void)other_->continue_handshake(), (void)continue_handshake();
      registration_.emplace(test.threads_, *this, listener);
    }
    // Returns false if the node stops reading.
    bool receives(size_t size) {
      const std::string text(size, 'x');
      for (BytesView rest = BytesView::of(text); !rest.empty();) {
        const TlsSession::Transfer transfer = other_->write(rest);
        rest = rest.from(transfer.size);
        pollfd polled{other_end_.number(), POLLOUT, 0};
        if (transfer.size == 0 && (!TlsSession::is_blocked(transfer.outcome) || ::poll(&polled, 1, 10'000) != 1))
          return false;
      }
      return true;
    }

   private:
    void became_ready() override {
      if (is_offloaded()) test_.served_.push_back(this);
    }

    LinkBesideClients& test_;
    const FileDescriptor other_end_;
    const std::unique_ptr<TlsSession> other_;
    std::optional<NetworkThreads::Registration> registration_;
  };

  ~LinkBesideClients() noexcept override = default;

  Socket& connect(std::string_view listener) {
    std::array<int, 2> ends{};
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
    for (const int end : ends) EXPECT_EQ(::fcntl(end, F_SETFL, O_NONBLOCK), 0);
    return sockets_.emplace_back(*this, ends, listener);
  }
  Socket& connect_link() { return connect({}); }
  Socket& connect_client() { return connect("CLIENTS"); }
  void run_one_round() {
    loop_.run_until([] { return true; });
  }

  const SettingValues settings_ =
      network_thread_settings({{"ottla.network.threads.eager", "true"}, {"num.network.threads", "1"}});
  const std::shared_ptr<const TlsServer> server_ = localhost_security().tls;
  const std::shared_ptr<TlsClient> client_ = TlsClient::make({.trusted = localhost_pem()}).value();
  CountingSink sink_;
  Loop loop_;
  NetworkThreads threads_{loop_, settings_, {.memory_size = kMemorySize}, sink_};
  std::vector<const Socket*> served_;  // in the order of the thread's reports
  std::list<Socket> sockets_;
};

TEST_F(LinkBesideClients, moves_although_the_clients_have_taken_all_that_they_can) {
  for (size_t size = 0; size < kMemorySize; size += OffloadedSocket::kBufferSize) connect_client();
  run_one_round();
  const Socket& link = connect_link();
  const Socket& client = connect_client();
  run_one_round();
  EXPECT_TRUE(link.is_offloaded());
  EXPECT_FALSE(client.is_offloaded());
  const Socket& next_link = connect_link();
  run_one_round();
  EXPECT_FALSE(next_link.is_offloaded()) << "the memory is used up";
  sockets_.clear();
  threads_.await_closes();
  const Socket& later_client = connect_client();
  run_one_round();
  EXPECT_TRUE(later_client.is_offloaded());
}

TEST_F(LinkBesideClients, does_not_queue_behind_them) {
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(connect_client().receives(1));
  Socket& link = connect_link();
  ASSERT_TRUE(link.receives(1));
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(connect_client().receives(1));
  loop_.run_until([this] { return !served_.empty(); });
  EXPECT_EQ(served_.front(), &link);
}

TEST_F(LinkBesideClients, receives_a_replication_window_during_one_turn_of_the_loop) {
  Socket& link = connect_link();
  run_one_round();
  EXPECT_TRUE(link.receives(static_cast<size_t>(settings_.get(settings::kReplicationWindowBytes))));
}

}  // namespace
}  // namespace ottla
