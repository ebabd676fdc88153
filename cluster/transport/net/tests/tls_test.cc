#include "cluster/transport/net/tls.h"
#include "cluster/transport/net/tests/tls_testing.h"

#include <gtest/gtest.h>
#include <sys/resource.h>
#include "core/foundation/base/prng.h"

#include <thread>

#include "cluster/transport/net/tests/test_client_testing.h"
#include "cluster/transport/net/tests/tls_client_testing.h"
#include "core/foundation/os/posix_disk.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {
namespace {

// The parameter says whether a network thread serves the connections.
class TlsTransfer : public testing::TestWithParam<bool> {
 protected:
  const SettingValues settings =
      network_thread_settings({{"ottla.network.threads.eager", GetParam() ? "true" : "false"}});
  EchoHost host{&settings, 1, localhost_security()};
};
INSTANTIATE_TEST_SUITE_P(, TlsTransfer, testing::Bool(),
                         [](const auto& each) { return each.param ? "on_a_thread" : "on_the_loop"; });

TEST_P(TlsTransfer, carries_bytes_both_ways) {
  TlsTestClient client(host.port(), {.trusted = localhost_pem()});
  ASSERT_TRUE(client.is_connected()) << client.error();
  client.send("hello");
  EXPECT_EQ(client.receive(5), "hello");
  const std::string much(300'000, 'm');
  for (int i = 0; i < 10; ++i) {
    client.send(much);
    EXPECT_EQ(client.receive(much.size()), much);
  }
  client.send("last words!");
  EXPECT_EQ(client.receive(11), "last words");
  EXPECT_TRUE(client.ended());  // with close_notify, so the client knows that nothing was truncated
}

// More than the socket takes at once, so that the host has to go on where it stopped. Some of it comes from a file.
TEST_P(TlsTransfer, sends_slices_of_files_to_slow_clients) {
  const TemporaryDirectory directory;
  const auto disk = PosixDisk::open(directory.path()).value();
  std::string content(5'000'000, '\0');
  for (size_t i = 0; i < content.size(); ++i) content[i] = static_cast<char>('a' + (i / 7 + i / 1009) % 20);
  const FilePtr file = disk->create("f").value();
  ASSERT_TRUE(file->write(0, BytesView::of(content)).ok());
  host.on_loop([&](Host&, EchoHandler& handler) { handler.slice = {file, 1000, 3'000'000}; });
  TlsTestClient client(host.port(), {.trusted = localhost_pem()});
  ASSERT_TRUE(client.is_connected()) << client.error();
  client.send("<F>FF?");
  std::this_thread::sleep_for(std::chrono::milliseconds(50));
  const std::string slice = content.substr(1000, 3'000'000);
  EXPECT_TRUE(client.receive(9'000'003) == "<" + slice + ">" + slice + slice + "?");
}

TEST(Tls, loses_no_byte_in_writes_and_reads_of_any_size) {
  Prng prng(1);
  for (size_t size = 400; size < 460; ++size) {
    std::vector<uint8_t> script(size);
    for (uint8_t& byte : script) byte = static_cast<uint8_t>(prng.below(size % 3 == 0 ? 256 : 254));
    run_tls_script({script.data(), size});
  }
}

// Such records cost far more than they deliver, and so do padded ones and key updates.
TEST(Tls, reads_only_some_tiny_records_in_a_turn) {
  constexpr size_t kCount = 5000;
  EchoHost host(nullptr, 1, localhost_security());
  TlsTestClient client(host.port(), {.trusted = localhost_pem()});
  client.send("x");
  ASSERT_EQ(client.receive(1), "x");
  const auto turn_count = [&] { return host.on_loop([](Host& it, EchoHandler&) { return it.counts().turns; }); };
  host.on_loop([](Host& it, EchoHandler&) { it.pause(); });
  const uint64_t before = turn_count();
  for (size_t i = 0; i < kCount; ++i) client.send("x");
  host.on_loop([](Host& it, EchoHandler&) { it.resume(); });
  EXPECT_EQ(client.receive(kCount).size(), kCount);
  EXPECT_GE(turn_count() - before, kCount / 300);
}

TEST(Tls, accepts_only_a_trusted_certificate_for_the_host_name) {
  EchoHost host(nullptr, 1, localhost_security());
  const uint16_t port = host.port();
  EXPECT_EQ(TlsTestClient(port, {}).error(), "self-signed certificate");
  EXPECT_EQ(TlsTestClient(port, {.trusted = localhost_pem()}, "elsewhere.example").error(), "hostname mismatch");
  EXPECT_EQ(TlsTestClient(port, {.trusted = localhost_pem()}, "127.0.0.2").error(), "IP address mismatch");
  EXPECT_TRUE(TlsTestClient(port, {.trusted = localhost_pem()}, "127.0.0.1").is_connected());
  EXPECT_TRUE(
      TlsTestClient(port, {.trusted = localhost_pem(), .verify_hostname = false}, "elsewhere.example").is_connected());
}

// An idle client and a plaintext client do not delay the others.
TEST(Tls, opens_no_client_before_its_handshake_and_lets_the_handler_close_it) {
  EchoHost host(nullptr, 1, localhost_security());
  TestClient idle(host.port());
  TestClient plain(host.port());
  plain.send("GET / HTTP/1.1\r\n\r\n");
  EXPECT_TRUE(plain.ended());
  TlsTestClient good(host.port(), {.trusted = localhost_pem()});
  good.send("x");
  EXPECT_EQ(good.receive(1), "x");
  host.on_loop([](Host& it, EchoHandler& handler) {
    EXPECT_EQ(handler.clients.size(), 1U);
    EXPECT_EQ(handler.in_handshake.size(), 1U);
    EXPECT_EQ(handler.closed.size(), 1U);
    EXPECT_EQ(it.counts().connections, 2U);
    handler.close_handshakes();
    it.request_turn();
    return 0;
  });
  EXPECT_TRUE(idle.ended());
}

TEST(Tls, reports_what_is_wrong_with_a_certificate_or_a_key) {
  const std::string pem = localhost_pem();
  const std::string certificate = pem.substr(pem.find("-----BEGIN CERTIFICATE"));
  const auto problem = [](const TlsServer::Options& options) { return TlsServer::make(options).error(); };
  EXPECT_EQ(problem({.certificates = "x", .key = pem}),
            "expects a certificate in PEM, which begins with -----BEGIN CERTIFICATE-----");
  EXPECT_EQ(problem({.certificates = pem, .key = certificate}),
            "expects a private key in PEM; if it has a password, set ssl.key.password");
  EXPECT_EQ(TlsClient::make({.trusted = "x"}).error(),
            "expects certificates in PEM, which begin with -----BEGIN CERTIFICATE-----");
}

}  // namespace
}  // namespace ottla
