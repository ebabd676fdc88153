// Who may heal a secure cluster while no node can check a password.
#include <gtest/gtest.h>

#include "cluster/server/embedded/embedded_cluster.h"
#include "cluster/transport/http/client.h"

namespace ottla {
namespace {

TEST(FaultLogin, needs_the_password_while_no_node_runs) {
  const auto cluster = EmbeddedCluster::open({.settings = {{"ottla.secure", "true"}}, .log = nullptr}).value();
  const std::string url = cluster->console_url(nullptr).value();
  ASSERT_TRUE(cluster->fault("kill", R"({"node":1})").ok());
  HttpClient console({.url = HttpUrl::parse(url.substr(0, url.find('#'))).value()});
  const std::string login = R"({"user":"admin","password":"guess","link":")" + url.substr(url.rfind('=') + 1) + "\"}";
  const auto response =
      console.send({"POST", "/api/v1/login", {{"content-type", "application/json"}}, login}, Duration::from_s(30));
  ASSERT_TRUE(response.ok());
  EXPECT_EQ(response->status, 503) << "a wrong password was accepted";
}

}  // namespace
}  // namespace ottla
