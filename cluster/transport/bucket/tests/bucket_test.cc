#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>

#include <fstream>
#include <list>
#include <map>
#include <mutex>
#include <set>
#include <thread>

#include "cluster/transport/bucket/md5.h"
#include "cluster/transport/bucket/open_bucket.h"
#include "cluster/transport/http/parser.h"
#include "cluster/transport/net/socket.h"
#include "core/foundation/base/base64.h"
#include "core/foundation/model/limits/http.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {
namespace {

namespace fs = std::filesystem;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using enum Bucket::Listed;

const Bucket::Cancelled kGoesOn = false;

// The bucket "store" of S3, with pages of two names. It checks no signature; `make stress-s3` runs real stores.
class FakeS3 {
 public:
  // It may replace a response. The status 0 stands for none at all.
  using Tamper = std::function<void(HttpResponse&)>;

  FakeS3() {
    const std::string endpoint = "http://127.0.0.1:" + std::to_string(local_port(socket_));
    for (const auto& [name, value] : std::map<std::string, std::string>{{"AWS_ENDPOINT_URL_S3", endpoint},
                                                                        {"AWS_ACCESS_KEY_ID", "the-access-key"},
                                                                        {"AWS_SECRET_ACCESS_KEY", "the-secret-key"},
                                                                        {"AWS_SESSION_TOKEN", "the-session-token"}})
      ::setenv(name.c_str(), value.c_str(), 1);
  }

  void tamper(Tamper tamper) {
    const std::lock_guard lock(mutex_);
    tamper_ = std::move(tamper);
  }
  void add(const std::string& key) {
    const std::lock_guard lock(mutex_);
    objects_[key] = "";
  }

  std::atomic<int> connection_count = 0;

 private:
  static bool await(const FileDescriptor& socket, short wanted, const std::stop_token& stop) {
    for (pollfd events{socket.number(), wanted, 0}; !stop.stop_requested();) {
      if (::poll(&events, 1, 10) == 1) return true;
    }
    return false;
  }

  void accept(const std::stop_token& stop) {
    std::list<std::jthread> connections;
    for (; await(socket_, POLLIN, stop); ++connection_count)
      connections.emplace_back([this, stop, client = accept_from(socket_, {}).value().socket] { serve(client, stop); });
  }

  void serve(const FileDescriptor& client, const std::stop_token& stop) {
    for (HttpParser parser(HttpParser::Kind::request, limits::kHttpResponseSizeMax); await(client, POLLIN, stop);) {
      char buffer[65536];
      const int64_t size = ::recv(client.number(), buffer, sizeof buffer, 0);
      if (size <= 0) return;
      std::string_view input(buffer, static_cast<size_t>(size));
      if (parser.parse(input) != HttpParser::State::complete) continue;
      const std::string bytes = respond(parser.message());
      parser.reset();
      for (std::string_view rest = bytes; !rest.empty() && await(client, POLLOUT, stop);) {
        const int64_t sent = ::send(client.number(), rest.data(), rest.size(), MSG_NOSIGNAL);
        if (sent < 0) return;
        rest.remove_prefix(static_cast<size_t>(sent));
      }
    }
  }

  std::string respond(const HttpRequest& request) {
    const std::lock_guard lock(mutex_);
    HttpResponse response = carry_out(request);
    if (tamper_) tamper_(response);
    if (response.status == 0) return "";
    std::string head = "HTTP/1.1 " + std::to_string(response.status) + " Status\r\n";
    for (const HttpField& header : response.headers) head += header.name + ": " + header.value + "\r\n";
    return head + "content-length: " + std::to_string(response.body.size()) + "\r\n\r\n" + response.body;
  }

  HttpResponse carry_out(const HttpRequest& request) {
    if (request.target.starts_with("/store/?")) return list(*HttpTarget::parse(request.target));
    const std::string key = request.target.substr(std::string_view("/store/").size());
    if (request.method == "PUT") {
      const auto digest = md5(BytesView::of(request.body));
      EXPECT_EQ(request.header("content-md5"), base64_encode(BytesView(digest)));
      objects_[key] = request.body;
      return {};
    }
    if (!objects_.contains(key)) return {.status = 404, .body = "<Code>NoSuchKey</Code>"};
    const std::string object = objects_.at(key);
    if (request.method == "DELETE") objects_.erase(key);
    const auto range = request.header("range");
    if (!range.has_value()) return {.body = object};
    const std::string bounds(range->substr(range->find('=') + 1));
    const size_t first = std::stoul(bounds);
    const size_t end = std::min(std::stoul(bounds.substr(bounds.find('-') + 1)) + 1, object.size());
    if (first >= end) return {.status = 416};
    const std::string sent = "bytes " + std::to_string(first) + "-" + std::to_string(end - 1) + "/*";
    return {.status = 206, .body = object.substr(first, end - first), .headers = {{"content-range", sent}}};
  }

  HttpResponse list(const HttpTarget& target) {
    const std::string prefix(*target.parameter("prefix"));
    std::set<std::string> paths;
    for (const auto& [key, object] : objects_) {
      if (!key.starts_with(prefix) || key <= target.parameter("start-after").value_or("")) continue;
      const size_t slash = key.find('/', prefix.size());
      paths.insert(slash == std::string::npos ? key : key.substr(0, slash + 1));
    }
    std::string xml = "<ListBucketResult><Prefix>" + prefix + "</Prefix>";
    auto at = paths.upper_bound(std::string(target.parameter("continuation-token").value_or("")));
    for (int count = 0; count < 2 && at != paths.end(); ++count, ++at)
      xml += at->ends_with('/') ? "<Prefix>" + *at + "</Prefix>" : "<Key>" + *at + "</Key>";
    if (at != paths.end()) xml += "<NextContinuationToken>" + *std::prev(at) + "</NextContinuationToken>";
    return {.body = xml + "</ListBucketResult>"};
  }

  std::mutex mutex_;
  std::map<std::string, std::string> objects_;
  Tamper tamper_;
  const FileDescriptor socket_ = listen_at("127.0.0.1", 0, {}).value();
  std::jthread thread_{[this](const std::stop_token& stop) { accept(stop); }};
};

class BucketTest : public testing::Test {
 protected:
  void open(const std::string& url) { bucket = open_bucket(BucketUrl::parse(url).value(), 16).value(); }

  void put(const std::string& key, const std::string& text = "") {
    const auto stored = bucket->put(key, BytesView::of(text), kGoesOn);
    ASSERT_TRUE(stored.ok()) << stored.error().text;
  }
  // Returns the bytes, or the kind of the error and its text.
  std::string get(const std::string& key, std::optional<Bucket::Range> range = std::nullopt) {
    const auto bytes = bucket->get(key, range, kGoesOn);
    return bytes.ok() ? std::string(bytes->view().text()) : outcome(bytes);
  }
  std::vector<std::string> list(const std::string& folder, Bucket::Listed what, std::string after = "") {
    std::vector<std::string> names;
    for (bool has_more = true; has_more; after = names.empty() ? "" : names.back()) {
      const Bucket::Listing page = bucket->list(folder, what, after, kGoesOn).value();
      names.append_range(page.names);
      has_more = page.has_more;
    }
    return names;
  }
  template <class T>
  static std::string outcome(const BucketResult<T>& result) {
    constexpr const char* kKinds[] = {"missing: ", "unavailable: ", "refused: ", "damaged: "};
    return result.ok() ? "ok" : kKinds[result.error().kind] + result.error().text;
  }
  std::vector<std::string> outcomes_of_all_calls(const std::string& key, const Bucket::Cancelled& cancelled = kGoesOn) {
    return {outcome(bucket->put(key, {}, cancelled)), outcome(bucket->get(key, std::nullopt, cancelled)),
            outcome(bucket->list(key, objects, "", cancelled)), outcome(bucket->remove(key, cancelled))};
  }
  static auto is(const std::string& kind) { return testing::StartsWith(kind + ": "); }

  TemporaryDirectory directory;
  const std::string top = directory / "top";
  FakeS3 s3;
  std::unique_ptr<Bucket> bucket;
};

class AnyBucket : public BucketTest, public testing::WithParamInterface<std::string> {
  void SetUp() override {
    fs::create_directory(top);
    open(GetParam() == "directory" ? "file:" + top : GetParam() == "s3" ? "s3://store" : "s3://store/some/prefix");
  }
};
INSTANTIATE_TEST_SUITE_P(Kinds, AnyBucket, testing::Values("directory", "s3", "s3_with_prefix"),
                         [](const auto& kind) { return kind.param; });

TEST_P(AnyBucket, returns_what_was_put_last_until_it_is_removed) {
  EXPECT_THAT(get("a/b/c"), is("missing"));
  std::string large(3 * limits::kMiB, 'x');
  large.back() = 'y';
  for (const std::string& text : {std::string("tea"), std::string(), large}) {
    put("a/b/c", text);
    EXPECT_TRUE(get("a/b/c") == text);
  }
  for (const char* key : {"a/b/c", "a/b/c", "other/key", "top"}) EXPECT_EQ(outcome(bucket->remove(key, kGoesOn)), "ok");
  EXPECT_THAT(get("a/b/c"), is("missing"));
  EXPECT_THAT(list("", folders), IsEmpty());
}

TEST_P(AnyBucket, reads_a_range_and_finds_an_object_damaged_that_ends_within_it) {
  put("key", "0123456789");
  EXPECT_EQ(get("key", {{0, 10}}), "0123456789");
  EXPECT_EQ(get("key", {{3, 1}}), "3");
  EXPECT_THAT(get("key", {{8, 3}}), is("damaged"));
  EXPECT_THAT(get("key", {{10, 1}}), is("damaged"));
  EXPECT_THAT(get("other", {{0, 1}}), is("missing"));
}

TEST_P(AnyBucket, lists_the_objects_or_the_folders_that_lie_directly_in_a_folder) {
  for (const char* key : {"t/e", "t/B", "t/a.1", "t/a", "t/d", "t/b/x/y", "t/b/z", "t/c/x", "t/f/x", "tt/x", "u"})
    put(key);
  EXPECT_THAT(list("t", objects), ElementsAre("B", "a", "a.1", "d", "e"));
  EXPECT_THAT(list("t", objects, "a"), ElementsAre("a.1", "d", "e"));
  EXPECT_THAT(list("t", folders), ElementsAre("b", "c", "f"));
  EXPECT_THAT(list("t", folders, "b"), ElementsAre("c", "f"));
  EXPECT_THAT(list("", folders), ElementsAre("t", "tt"));
  EXPECT_THAT(list("", objects), ElementsAre("u"));
  EXPECT_THAT(list("none/at/all", objects), IsEmpty());
}

TEST_P(AnyBucket, refuses_a_key_that_could_lead_elsewhere) {
  for (const char* key : {"../x", "a/../../x", "/x", "a//x", "a/", ".x", "a?b", "a b"})
    EXPECT_THAT(outcomes_of_all_calls(key), testing::Each(is("refused"))) << "a bad key was accepted: " << key;
}

TEST_P(AnyBucket, makes_no_request_that_is_cancelled) {
  EXPECT_THAT(outcomes_of_all_calls("key", true), testing::Each(is("unavailable")));
  EXPECT_THAT(get("key"), is("missing"));
}

// Each remove may take away the folders that another thread is about to use.
TEST_P(AnyBucket, serves_threads_that_put_and_remove_in_the_same_folders) {
  std::list<std::jthread> threads;
  for (const std::string name : {"a", "b", "c", "d"}) {
    threads.emplace_back([this, name] {
      for (int round = 0; round < 25; ++round) {
        put("x/y/z/" + name, name);
        EXPECT_EQ(get("x/y/z/" + name), name);
        EXPECT_THAT(list("x/y/z", objects), testing::Contains(name));
        EXPECT_EQ(outcome(bucket->remove("x/y/z/" + name, kGoesOn)), "ok");
      }
    });
  }
  threads.clear();
  EXPECT_THAT(list("", objects), IsEmpty());
  EXPECT_LE(s3.connection_count, 8);
}

using DirectoryBucket = BucketTest;

TEST_F(DirectoryBucket, is_not_empty_but_refuses_all_calls_while_its_directory_is_missing) {
  open("file:" + top);
  EXPECT_THAT(outcomes_of_all_calls("a/b"), testing::Each(is("refused"))) << "a missing directory counts as empty";
  fs::create_directory(top);
  put("a/b", "tea");
  fs::rename(top, directory / "elsewhere");
  EXPECT_THAT(get("a/b"), HasSubstr(top + " does not exist"));
  fs::rename(directory / "elsewhere", top);
  EXPECT_EQ(get("a/b"), "tea");
}

TEST_F(DirectoryBucket, writes_and_removes_nothing_through_a_symbolic_link) {
  fs::create_directory(top);
  fs::create_directory_symlink(directory.path(), top + "/link");
  std::ofstream(directory / "victim") << "tea";
  open("file:" + top);
  EXPECT_THAT(outcome(bucket->put("link/victim", {}, kGoesOn)), Not("ok")) << "a link was followed";
  EXPECT_THAT(outcome(bucket->remove("link/victim", kGoesOn)), Not("ok"));
  EXPECT_EQ(fs::file_size(directory / "victim"), 3U);
  EXPECT_EQ(std::ranges::distance(fs::directory_iterator(top)), 1);
}

TEST_F(DirectoryBucket, hides_unfinished_uploads_and_removes_those_of_a_crash) {
  for (const char* name : {".ottla-upload-old", ".ottla-upload-new", "old"}) std::ofstream(directory / name) << "tea";
  for (const char* name : {".ottla-upload-old", "old"})
    fs::last_write_time(directory / name, fs::file_time_type::clock::now() - std::chrono::hours(2));
  open("file:" + directory.path());
  put("key");
  EXPECT_THAT(list("", objects), ElementsAre("key", "old"));
  EXPECT_FALSE(fs::exists(directory / ".ottla-upload-old"));
  EXPECT_TRUE(fs::exists(directory / ".ottla-upload-new"));
}

class S3Bucket : public BucketTest {
 protected:
  void SetUp() override { open("s3://store"); }
  void respond_with(int32_t status, const std::string& body = "") {
    s3.tamper([=](HttpResponse& response) { response = {.status = status, .body = body}; });
  }
};

TEST_F(S3Bucket, takes_only_no_such_key_for_a_missing_object) {
  for (const char* body : {"<Code>NoSuchBucket</Code>", "a proxy's page"}) {
    respond_with(404, body);
    EXPECT_THAT(outcomes_of_all_calls("key"), testing::Each(is("refused"))) << "a wrong bucket counts as empty";
  }
  for (const int32_t status : {429, 500, 503}) {
    respond_with(status);
    EXPECT_THAT(outcomes_of_all_calls("key"), testing::Each(is("unavailable")));
  }
}

TEST_F(S3Bucket, refuses_a_listing_that_may_be_incomplete) {
  for (const char* body : {"<html></html>", "<ListBucketResult><Key>a</Key>",
                           "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"}) {
    respond_with(200, body);
    EXPECT_THAT(outcome(bucket->list("", objects, "", kGoesOn)), is("refused"));
  }
}

TEST_F(S3Bucket, lists_past_pages_that_have_only_foreign_names) {
  for (const char* key : {"t/", "t/ 1", "t/ 2", "t/ 3", "t/a/x", "t/b/x", "t/c"}) s3.add(key);
  EXPECT_THAT(list("t", objects), ElementsAre("c"));
}

TEST_F(S3Bucket, refuses_other_bytes_than_those_of_the_range) {
  put("key", "0123");
  s3.tamper([](HttpResponse& response) { response.headers = {{"content-range", "bytes 10-11/*"}}; });
  EXPECT_THAT(get("key", {{1, 2}}), is("refused")) << "a wrong range was accepted";
  respond_with(200, "0123");
  EXPECT_THAT(get("key", {{0, 2}}), is("refused"));
  EXPECT_THAT(get("key", {{1, 4}}), is("refused"));
  EXPECT_EQ(get("key", {{0, 4}}), "0123");
}

TEST_F(S3Bucket, repeats_no_credential_that_the_store_has_echoed) {
  respond_with(403, "<Code>Denied</Code><Message>the-access-key the-secret-key the-session-token\n</Message>");
  EXPECT_EQ(get("key"), "refused: s3://store/key: Denied: *** *** ***\\u000a") << "a credential was shown";
}

TEST_F(S3Bucket, ends_a_request_without_a_response_when_it_is_cancelled) {
  Bucket::Cancelled cancelled = false;
  s3.tamper([&](HttpResponse& response) { response.status = 0, cancelled = true; });
  EXPECT_THAT(outcome(bucket->put("key", {}, cancelled)), testing::AllOf(is("unavailable"), HasSubstr("cancelled")));
}

TEST_F(S3Bucket, opens_without_credentials_and_names_their_places_in_each_error) {
  ::setenv("AWS_ACCESS_KEY_ID", "", 1);
  ::setenv("AWS_SHARED_CREDENTIALS_FILE", top.c_str(), 1);
  ::setenv("AWS_EC2_METADATA_DISABLED", "true", 1);
  open("s3://store");
  EXPECT_THAT(outcomes_of_all_calls("key"), testing::Each(HasSubstr("refused: there are no S3 credentials in AWS_")));
  EXPECT_EQ(s3.connection_count, 0);
}

TEST(BucketUrl, names_a_bucket_with_its_prefix_or_a_directory) {
  const auto parts = [](const char* text) {
    const BucketUrl url = BucketUrl::parse(text).value();
    return url.bucket + "|" + url.prefix + "|" + url.directory;
  };
  EXPECT_EQ(parts("s3://history"), "history||");
  EXPECT_EQ(parts("s3://history/a/b/"), "history|a/b/|");
  EXPECT_EQ(parts("file:some/50%20/"), "||some/50%20");
  EXPECT_EQ(parts("file:///some/a%20b"), "||/some/a b");
}

TEST(BucketUrl, is_refused_without_repeating_a_password) {
  for (const char* text :
       {"", "history", "gs://ann:secret@history", "s3://", "s3://ann:secret@history", "s3://a//b", "s3://a/../secret",
        "s3://a?key=secret", "file:", "file://ann:secret@host/a", "file:///a%00"}) {
    const auto url = BucketUrl::parse(text);
    ASSERT_FALSE(url.ok()) << text;
    EXPECT_THAT(url.error(), Not(HasSubstr("secret")));
  }
}

}  // namespace
}  // namespace ottla
