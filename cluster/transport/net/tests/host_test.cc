#include "cluster/transport/net/host.h"

#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>

#include <chrono>
#include <fstream>
#include <thread>

#include "cluster/transport/net/tests/test_client_testing.h"
#include "core/foundation/os/posix_clock.h"
#include "core/foundation/os/posix_disk.h"
#include "core/foundation/os/system.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {
namespace {

std::string pattern(size_t size, char first = 'a') {
  std::string text(size, '\0');
  for (size_t at = 0; at < size; ++at)
    text[at] = static_cast<char>(first + static_cast<char>((at / 7 + at / 1009) % 20));
  return text;
}

TEST(Host, carries_bytes_both_ways) {
  EchoHost host;
  TestClient client(host.port());
  client.send("hello");
  EXPECT_EQ(client.receive(5), "hello");
  client.send("again");
  EXPECT_EQ(client.receive(5), "again");
}

TEST(Host, passes_the_address_of_a_client_to_the_handler) {
  EchoHost host(nullptr, 2);
  TestClient client(host.port(1), "127.0.0.9");
  client.send("x");
  EXPECT_EQ(client.receive(1), "x");
  host.on_loop([](Host&, EchoHandler& handler) {
    EXPECT_EQ(handler.clients.size(), 1U);
    const EchoHandler::Client& seen = handler.clients.begin()->second;
    EXPECT_EQ(seen.address.text, "127.0.0.9");
    EXPECT_NE(seen.address.port, 0);
    EXPECT_EQ(seen.listener, ListenerId(1));
    return 0;
  });
}

TEST(Host, sends_all_responses_before_it_closes) {
  EchoHost host;
  TestClient client(host.port());
  client.send("last words!never read");
  EXPECT_EQ(client.receive_all(), "last words");
  EXPECT_TRUE(host.eventually([](Host& it, EchoHandler&) { return it.counts().connections == 0; }));
  EXPECT_TRUE(host.on_loop([](Host&, EchoHandler& handler) { return handler.closed.empty(); }));
}

TEST(Host, notifies_the_handler_of_closed_connections) {
  EchoHost host;
  TestClient closing_client(host.port());
  TestClient resetting_client(host.port());
  closing_client.send("a"), resetting_client.send("b");
  EXPECT_EQ(closing_client.receive(1) + resetting_client.receive(1), "ab");
  closing_client.close();
  resetting_client.abort();
  EXPECT_TRUE(host.eventually([](Host& it, EchoHandler& handler) {
    return handler.closed.size() == 2 && handler.clients.empty() && it.counts().connections == 0;
  }));
}

TEST(Host, reads_bytes_that_arrive_together_with_the_end) {
  EchoHost host;
  for (int i = 0; i < 50; ++i) {
    TestClient client(host.port());
    client.send("the end");
    ::shutdown(client.socket().number(), SHUT_WR);
    // The response may be cut short, since the host treats a client that shuts down as gone.
    const std::string response = client.receive_all();
    EXPECT_EQ(response, std::string("the end").substr(0, response.size()));
  }
  EXPECT_TRUE(host.eventually([](Host& it, EchoHandler&) { return it.counts().connections == 0; }));
}

TEST(Host, sends_slices_of_files_between_bytes) {
  const TemporaryDirectory directory;
  const auto disk = PosixDisk::open(directory.path()).value();
  const std::string content = pattern(5'000'000);
  const FilePtr file = disk->create("f").value();
  ASSERT_TRUE(file->write(0, BytesView::of(content)).ok());
  EchoHost host;
  host.on_loop([&](Host&, EchoHandler& handler) { handler.slice = {file, 1000, 3'000'000}; });
  TestClient client(host.port());
  client.send("<F>FF?");
  const std::string slice = content.substr(1000, 3'000'000);
  EXPECT_EQ(client.receive(9'000'003), "<" + slice + ">" + slice + slice + "?");
  const HostStats counts = host.on_loop([](Host& it, EchoHandler&) { return it.counts(); });
  EXPECT_EQ(counts.zero_copy_size + counts.copied_size, 9'000'003U);
  EXPECT_EQ(counts.zero_copy_size, OTTLA_PORTABLE ? 0U : 9'000'000U);
}

TEST(Host, closes_the_connection_when_a_file_is_shorter_than_its_slice) {
  const TemporaryDirectory directory;
  const auto disk = PosixDisk::open(directory.path()).value();
  const FilePtr file = disk->create("f").value();
  ASSERT_TRUE(file->write(0, BytesView::of("short")).ok());
  EchoHost host;
  host.on_loop([&](Host&, EchoHandler& handler) { handler.slice = {file, 0, 1000}; });
  TestClient client(host.port());
  client.send("F");
  EXPECT_EQ(client.receive_all(), "short");
  EXPECT_TRUE(host.eventually([](Host&, EchoHandler& handler) { return handler.closed.size() == 1; }));
}

TEST(Host, survives_a_client_that_leaves_in_the_middle_of_a_slice) {
  const TemporaryDirectory directory;
  const auto disk = PosixDisk::open(directory.path()).value();
  const FilePtr file = disk->create("f").value();
  ASSERT_TRUE(file->write(0, BytesView::of(pattern(8'000'000))).ok());
  EchoHost host;
  host.on_loop([&](Host&, EchoHandler& handler) { handler.slice = {file, 0, 8'000'000}; });
  for (int i = 0; i < 10; ++i) {
    TestClient client(host.port());
    client.send("FFFF");
    EXPECT_EQ(client.receive(100).size(), 100U);
    client.abort();
  }
  EXPECT_TRUE(host.eventually([](Host&, EchoHandler& handler) { return handler.closed.size() == 10; }));
}

TEST(Host, runs_jobs_on_other_threads) {
  EchoHost host;
  TestClient client(host.port());
  client.send("aJbJJ");
  std::string response = client.receive(5);
  std::sort(response.begin(), response.end());
  EXPECT_EQ(response, "abjjj");
  host.on_loop([](Host&, EchoHandler& handler) {
    EXPECT_FALSE(handler.job_threads.empty());
    EXPECT_FALSE(handler.job_threads.contains(std::this_thread::get_id()));
    return 0;
  });
}

TEST(Host, meets_the_handlers_deadlines) {
  EchoHost host;
  const Instant wanted = monotonic_now() + Duration::from_ms(60);
  const size_t turns = host.on_loop([&](Host& it, EchoHandler& handler) {
    handler.wake_at = wanted;
    it.request_turn();
    return handler.turns;
  });
  EXPECT_TRUE(host.eventually([](Host&, EchoHandler& handler) { return handler.wake_at == Instant::never(); }));
  EXPECT_GE(monotonic_now(), wanted);
  EXPECT_LE(host.on_loop([&](Host&, EchoHandler& handler) { return handler.turns - turns; }), 10U);
}

TEST(Host, sleeps_when_nothing_happens) {
  EchoHost host;
  TestClient client(host.port());
  client.send("x");
  EXPECT_EQ(client.receive(1), "x");
  const size_t turns = host.on_loop([](Host&, EchoHandler& handler) { return handler.turns; });
  std::this_thread::sleep_for(std::chrono::milliseconds(200));
  EXPECT_LE(host.on_loop([&](Host&, EchoHandler& handler) { return handler.turns - turns; }), 2U);
}

TEST(Host, stops_reading_from_a_client_that_does_not_read) {
  EchoHost host;
  TestClient slow(host.port(), "127.0.0.1", 4096);
  // This is far more than the system's buffers hold. The sender has its own thread, since it blocks when the host stops
  // reading.
  const std::string bytes = pattern(32'000'000);
  std::thread sender([&] { slow.send(bytes); });
  EXPECT_TRUE(host.eventually(
      [](Host&, EchoHandler& handler) { return !handler.clients.empty() && handler.clients.begin()->second.stopped; }));
  std::this_thread::sleep_for(std::chrono::milliseconds(100));
  const size_t unsent =
      host.on_loop([](Host&, EchoHandler& handler) { return handler.clients.begin()->second.unsent; });
  EXPECT_LE(unsent, EchoHandler::kUnsentMax + 512 * 1024);
  // Other clients are served meanwhile.
  TestClient other(host.port());
  other.send("quick");
  EXPECT_EQ(other.receive(5), "quick");
  // Everything arrives once the client reads again.
  EXPECT_EQ(slow.receive(bytes.size()), bytes);
  sender.join();
}

TEST(Host, takes_a_request_byte_by_byte) {
  EchoHost host;
  TestClient drip(host.port());
  for (const char byte : std::string("drip, drip, drip")) {
    drip.send(std::string_view(&byte, 1));
    EXPECT_EQ(drip.receive(1), std::string(1, byte));
  }
}

TEST(Host, shares_turns_among_fast_clients) {
  EchoHost host;
  constexpr size_t kClients = 4;
  const std::string bytes = pattern(20'000'000);
  std::vector<std::unique_ptr<TestClient>> clients;
  for (size_t i = 0; i < kClients; ++i) clients.push_back(std::make_unique<TestClient>(host.port()));
  std::vector<std::thread> threads;
  for (size_t i = 0; i < kClients; ++i) {
    threads.emplace_back([&, i] { clients[i]->send(bytes); });
    threads.emplace_back([&, i] { EXPECT_EQ(clients[i]->receive(bytes.size()), bytes); });
  }
  for (std::thread& thread : threads) thread.join();
  // In a turn the host reads 256 KiB from a connection, and the last read may go beyond.
  EXPECT_LE(host.on_loop([](Host&, EchoHandler& handler) { return handler.received_in_turn_max; }),
            kClients * 320 * 1024);
}

TEST(Host, serves_its_clients_after_it_stops_listening) {
  EchoHost host;
  TestClient before(host.port());
  before.send("x");
  EXPECT_EQ(before.receive(1), "x");
  host.on_loop([](Host& it, EchoHandler&) { it.stop_listening(); });
  EXPECT_FALSE(TestClient(host.port()).connected());
  before.send("y");
  EXPECT_EQ(before.receive(1), "y");
}

// --- Limits on connections

class HostQuotas : public testing::Test {
 protected:
  void set(std::string_view name, std::string_view value) {
    ASSERT_TRUE(settings.set(name, value, ConfigSource::static_broker).ok());
  }
  static bool served(TestClient& client) { return client.try_send("x") && client.receive(1) == "x"; }
  // There is no response, and the connection stays open.
  static bool waits(const TestClient& client) {
    pollfd polled{client.socket().number(), POLLIN, 0};
    return ::poll(&polled, 1, 100) == 0;
  }

  SettingValues settings{SettingScope::node, SettingProfile::node};
};

TEST_F(HostQuotas, make_a_client_wait_when_there_are_too_many) {
  set("max.connections", "2");
  EchoHost host(&settings);
  auto first = std::make_unique<TestClient>(host.port());
  TestClient second(host.port());
  EXPECT_TRUE(served(*first) && served(second));
  TestClient third(host.port());
  third.send("x");
  EXPECT_TRUE(waits(third));
  first.reset();
  EXPECT_EQ(third.receive(1), "x");
}

TEST_F(HostQuotas, count_for_each_listener) {
  set("listener.name.listener0.max.connections", "1");
  EchoHost host(&settings, 2);
  TestClient first(host.port(0));
  EXPECT_TRUE(served(first));
  TestClient second(host.port(0));
  second.send("x");
  EXPECT_TRUE(waits(second));
  TestClient elsewhere(host.port(1));
  EXPECT_TRUE(served(elsewhere));
}

TEST_F(HostQuotas, refuse_a_client_whose_address_has_too_many_connections) {
  set("max.connections.per.ip", "1");
  set("max.connections.per.ip.overrides", "127.0.0.7:2, 127.0.0.8:0");
  EchoHost host(&settings);
  TestClient first(host.port(), "127.0.0.5");
  EXPECT_TRUE(served(first));
  EXPECT_TRUE(TestClient(host.port(), "127.0.0.5").ended());
  TestClient seventh(host.port(), "127.0.0.7");
  TestClient seventh_again(host.port(), "127.0.0.7");
  EXPECT_TRUE(served(seventh) && served(seventh_again));
  EXPECT_TRUE(TestClient(host.port(), "127.0.0.7").ended());
  EXPECT_TRUE(TestClient(host.port(), "127.0.0.8").ended());
  EXPECT_EQ(host.on_loop([](Host& it, EchoHandler&) { return it.counts().rejected; }), 3U);
  // A client that leaves frees a slot.
  first.close();
  EXPECT_TRUE(host.eventually([](Host& it, EchoHandler&) { return it.counts().connections == 2; }));
  TestClient again(host.port(), "127.0.0.5");
  EXPECT_TRUE(served(again));
}

TEST_F(HostQuotas, delay_clients_that_connect_too_fast) {
  set("max.connection.creation.rate", "5");
  EchoHost host(&settings);
  const Instant started = monotonic_now();
  std::vector<std::unique_ptr<TestClient>> clients;
  for (int i = 0; i < 11; ++i) clients.push_back(std::make_unique<TestClient>(host.port()));
  for (const auto& client : clients) EXPECT_TRUE(served(*client));
  const Duration took = monotonic_now() - started;
  EXPECT_GE(took, Duration::from_ms(1900));  // five now, five a second later, one another second later
}

TEST_F(HostQuotas, change_while_it_runs) {
  set("max.connections", "1");
  EchoHost host(&settings);
  TestClient first(host.port());
  EXPECT_TRUE(served(first));
  TestClient second(host.port());
  second.send("x");
  EXPECT_TRUE(waits(second));
  host.on_loop([&](Host& it, EchoHandler&) {
    set("max.connections", "2");
    it.request_turn();
    return 0;
  });
  EXPECT_EQ(second.receive(1), "x");
}

// --- Many

TEST(HostManyClients, five_thousand_idle_connections_never_wake_the_loop) {
  os::raise_descriptor_limit();
  EchoHost host;
  constexpr size_t kIdle = 5000;
  std::vector<std::unique_ptr<TestClient>> idle;
  for (size_t i = 0; i < kIdle; ++i) {
    idle.push_back(std::make_unique<TestClient>(host.port(), ("127.0.1." + std::to_string(1 + i % 50)).c_str()));
    if (!idle.back()->connected()) GTEST_SKIP() << "this machine cannot hold " << kIdle << " connections";
  }
  ASSERT_TRUE(host.eventually([](Host& it, EchoHandler&) { return it.counts().connections == kIdle; }));
  TestClient busy(host.port());
  constexpr size_t kRoundTrips = 1000;
  const size_t turns = host.on_loop([](Host&, EchoHandler& handler) { return handler.turns; });
  for (size_t i = 0; i < kRoundTrips; ++i) {
    busy.send("x");
    ASSERT_EQ(busy.receive(1), "x");
  }
  // A round trip takes a turn or two. host_bench measures how long it takes among idle connections.
  EXPECT_LE(host.on_loop([&](Host&, EchoHandler& handler) { return handler.turns - turns; }), 4 * kRoundTrips);
}

TEST(HostManyClients, serves_thousands_of_clients_that_come_and_go) {
  EchoHost host;
  for (int i = 0; i < 2000; ++i) {
    TestClient client(host.port());
    ASSERT_TRUE(client.connected());
    if (i % 2 == 0) client.send("x");
    if (i % 4 == 0) {
      EXPECT_EQ(client.receive(1), "x");
    }
    if (i % 3 == 0) client.abort();
  }
  EXPECT_TRUE(host.eventually([](Host& it, EchoHandler& handler) {
    return it.counts().connections == 0 && it.counts().accepted == 2000 && handler.clients.empty();
  }));
}

}  // namespace
}  // namespace ottla
