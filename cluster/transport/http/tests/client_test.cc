#include "cluster/transport/http/client.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/wait.h>

#include <thread>

#include "cluster/transport/http/parser.h"
#include "cluster/transport/net/socket.h"
#include "core/foundation/model/limits/http.h"

namespace ottla {
namespace {

constexpr Duration kPatience = Duration::from_s(30);
const std::string kOkResponse = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
const HttpRequest kGetRoot{.method = "GET", .target = "/"};

// Each inner list is a connection, and has the bytes that answer its requests. It is closed after the last.
class ScriptedServer {
 public:
  explicit ScriptedServer(std::vector<std::vector<std::string>> script)
      : socket_(listen_at("127.0.0.1", 0, {}).value()), thread_([this, script] {
          for (const auto& responses : script) serve(responses);
        }) {}
  ~ScriptedServer() { requests(); }

  [[nodiscard]] HttpUrl url(const std::string& user = "", const std::string& path = "") const {
    return HttpUrl::parse("http://" + user + "127.0.0.1:" + std::to_string(local_port(socket_)) + path).value();
  }
  // Waits for the end of the script.
  const std::vector<HttpRequest>& requests() {
    if (thread_.joinable()) thread_.join();
    return requests_;
  }

 private:
  static bool becomes_readable(const FileDescriptor& socket) {
    pollfd events{socket.number(), POLLIN, 0};
    return ::poll(&events, 1, static_cast<int>(kPatience.ms())) == 1;
  }
  void serve(const std::vector<std::string>& responses) {
    ASSERT_TRUE(becomes_readable(socket_));
    const FileDescriptor client = accept_from(socket_, {}).value().socket;
    for (const std::string& response : responses) {
      HttpParser parser(HttpParser::Kind::request, limits::kHttpBodySizeMax);
      while (parser.state() != HttpParser::State::complete) {
        char buffer[4096];
        ASSERT_TRUE(becomes_readable(client));
        const int64_t size = ::recv(client.number(), buffer, sizeof(buffer), 0);
        ASSERT_GT(size, 0);
        std::string_view input(buffer, static_cast<size_t>(size));
        parser.parse(input);
      }
      requests_.push_back(parser.message());
      ASSERT_EQ(::send(client.number(), response.data(), response.size(), MSG_NOSIGNAL), std::ssize(response));
    }
  }

  FileDescriptor socket_;
  std::vector<HttpRequest> requests_;
  std::thread thread_;
};

TEST(HttpUrl, has_a_user_a_host_and_a_prefix) {
  const HttpUrl url = HttpUrl::parse("HTTPS://a%40b:p%2F:@@[::1]:8081/apis/registry/").value();
  EXPECT_EQ(url.user, "a@b");
  EXPECT_EQ(url.password, "p/:@");
  EXPECT_EQ(url.host, "::1");
  EXPECT_EQ(url.text(), "https://[::1]:8081/apis/registry");
  EXPECT_EQ(HttpUrl::parse("https://[::1]")->port, 443);
  EXPECT_EQ(HttpUrl::parse("http://name/")->text(), "http://name");
  for (const char* wrong : {"name:8081", "ftp://name", "http://", "http://name:", "http://name:65536", "http://::1",
                            "http://a:1,http://b:2", "http://name/a b", "http://name?x", "http://u:secret%@name",
                            "http://u:12/secret@name"}) {
    const auto parsed = HttpUrl::parse(wrong);
    ASSERT_FALSE(parsed.ok()) << wrong;
    EXPECT_THAT(parsed.error(), testing::Not(testing::HasSubstr("secret")));
  }
}

TEST(HttpClient, has_a_proxy_for_the_servers_that_are_not_exempt) {
  ::setenv("https_proxy", "proxy:3128", 1);
  ::setenv("no_proxy", "Inside.example, .corp,other:8443 10.0.0.0/9,fd00::/8", 1);
  const auto proxy_of = [](const std::string& server) {
    return find_proxy(HttpUrl::parse("https://" + server).value());
  };
  for (const char* server : {"s3.example", "notinside.example", "other", "10.128.0.1", "[fe80::1]"})
    EXPECT_EQ(proxy_of(server)->value_or(HttpUrl()).text(), "http://proxy:3128") << server;
  for (const char* server :
       {"inside.example", "a.inside.example", "a.corp", "other:8443", "10.127.0.1", "[fd00::1]", "localhost"})
    EXPECT_FALSE(proxy_of(server)->has_value()) << server;
  ::setenv("https_proxy", "socks5://me:secret@proxy", 1);
  EXPECT_THAT(proxy_of("s3.example").error(), testing::Not(testing::HasSubstr("secret")));
  ::unsetenv("https_proxy");
}

TEST(HttpClient, reads_each_kind_of_response_on_one_connection) {
  ScriptedServer server(
      {{"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 409 X\r\nContent-Type: a/b\r\nTransfer-Encoding: "
        "chunked\r\n\r\n1\r\nn\r\n1\r\no\r\n0\r\n\r\n",
        "HTTP/1.1 204 No Content\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n",
        "HTTP/1.0 200 OK\r\n\r\nuntil the end"}});
  HttpClient client({.url = server.url("me:pw@", "/prefix")});
  const auto first = client.send({.method = "POST", .target = "/a?b", .body = std::string(3'000'000, 'x')}, kPatience);
  EXPECT_EQ(std::tie(first->status, first->content_type, first->body), std::tuple(409, "a/b", "no"));
  EXPECT_EQ(client.send({.method = "DELETE", .target = "/"}, kPatience)->status, 204);
  EXPECT_EQ(client.send({.method = "HEAD", .target = "/"}, kPatience)->body, "");
  EXPECT_EQ(client.send(kGetRoot, kPatience)->body, "until the end");
  const HttpRequest& seen = server.requests().at(0);
  EXPECT_EQ(seen.target, "/prefix/a?b");
  EXPECT_EQ(seen.header("authorization"), "Basic bWU6cHc=");
  EXPECT_EQ(seen.body.size(), 3'000'000U);
}

TEST(HttpClient, repeats_only_what_is_safe_when_a_kept_connection_breaks) {
  ScriptedServer server({{kOkResponse, ""}, {kOkResponse, ""}, {kOkResponse, ""}, {""}});
  HttpClient client({.url = server.url()});
  EXPECT_EQ(client.send(kGetRoot, kPatience)->body, "ok");
  EXPECT_EQ(client.send(kGetRoot, kPatience)->body, "ok");
  EXPECT_EQ(client.send({.method = "DELETE", .target = "/"}, kPatience).error().kind, HttpError::Kind::broken);
  EXPECT_EQ(client.send(kGetRoot, kPatience)->body, "ok");
  EXPECT_EQ(client.send(kGetRoot, kPatience).error().kind, HttpError::Kind::broken);
  EXPECT_EQ(server.requests().size(), 7U);
}

TEST(HttpClient, never_returns_a_part_of_a_response) {
  ScriptedServer server({{"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok"},
                         {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n"},
                         {"HTTP/1.1 200 OK\r\n\r\n12345"},
                         {"SSH-2.0\r\n"}});
  HttpClient client({.url = server.url(), .response_size_max = 4});
  using Kind = HttpError::Kind;
  for (const Kind kind : {Kind::broken, Kind::broken, Kind::malformed, Kind::malformed})
    EXPECT_EQ(client.send(kGetRoot, kPatience).error().kind, kind);
  EXPECT_EQ(client.send({.method = "GET", .target = "/\r\nX: y"}, kPatience).error().kind, Kind::malformed);
}

TEST(HttpClient, stops_waiting_at_its_limit_or_when_cancelled) {
  ScriptedServer silent({});
  HttpClient client({.url = silent.url()});
  EXPECT_EQ(client.send(kGetRoot, Duration::from_ms(20)).error().kind, HttpError::Kind::timed_out);
  const auto cancel_from_another_thread = [&] {
    std::thread([&] { client.cancel(); }).join();
    return false;
  };
  EXPECT_EQ(client.send(kGetRoot, kPatience, false, cancel_from_another_thread).error().kind,
            HttpError::Kind::cancelled);
  const HttpUrl closed = ScriptedServer({}).url("me:secret@");
  EXPECT_EQ(HttpClient({.url = closed}).send(kGetRoot, kPatience).error().text,
            closed.text() + ": cannot connect: Connection refused");
}

TEST(HttpClient, leaves_its_connection_to_the_parent_after_a_fork) {
  ScriptedServer server({{kOkResponse, kOkResponse}});
  HttpClient client({.url = server.url()});
  EXPECT_EQ(client.send(kGetRoot, kPatience)->body, "ok");
  const pid_t child = ::fork();
  if (child == 0) ::_exit(client.send(kGetRoot, Duration::from_ms(50)).ok() ? 1 : 0);  // nobody accepts it
  int status = -1;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  EXPECT_EQ(client.send(kGetRoot, kPatience)->body, "ok");
}

}  // namespace
}  // namespace ottla
