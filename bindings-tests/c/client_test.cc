// Writes, reads and administers through the C++ classes, which call every function of the C library's client.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>

#include <chrono>
#include <future>
#include <map>
#include <ottla/ottla.hpp>
#include <string>
#include <thread>
#include <vector>

namespace {

using testing::HasSubstr;

constexpr int64_t kPatienceMs = 20'000;

// A cluster with a client of it and a topic "t" with three partitions.
class CClient : public testing::Test {
 protected:
  void SetUp() override {
    client.connect(kPatienceMs);
    const std::string answer =
        client.call("CreateTopics", R"({"topics": [{"name": "t", "numPartitions": 3, "replicationFactor": 1}]})");
    ASSERT_THAT(answer, HasSubstr(R"("errorCode":0)")) << answer;
  }

  // Takes the results of `count` operations, by their tags.
  std::map<uint64_t, std::pair<int32_t, int64_t>> take(size_t count) {
    std::map<uint64_t, std::pair<int32_t, int64_t>> results;
    while (results.size() < count) {
      const ottla::Events events = queue.take(kPatienceMs);
      if (events.size() == 0) break;
      for (size_t i = 0; i < events.size(); ++i) {
        EXPECT_EQ(events.code(i), OTTLA_ERROR_NONE) << ottla_code_name(events.code(i));
        results[events.tag(i)] = {events.partition(i), events.offset(i)};
      }
    }
    EXPECT_EQ(results.size(), count);
    return results;
  }

  ottla::Cluster cluster;
  ottla::Client client{{"bootstrap.servers", cluster.bootstrap_servers()}};
  ottla::Queue queue{1000};
};

TEST_F(CClient, refuses_a_timestamp_before_1970) {
  const ottla::Producer producer(client, queue);
  EXPECT_THAT([&] { producer.send("t", {.timestamp = -2}, 1); },
              testing::ThrowsMessage<ottla::Error>(HasSubstr("expects milliseconds since 1970")));
}

TEST_F(CClient, reads_what_it_has_written) {
  const ottla::Producer producer(client, queue);
  producer.send("t", {.key = "eu", .value = "one", .headers = {{"h", "x"}, {"null", std::nullopt}}}, 1);
  producer.send("t", {.key = "eu", .value = ""}, 2);
  producer.send("t", {.partition = 2, .timestamp = 77}, 3);
  producer.flush();
  const auto results = take(3);
  const auto [partition, offset] = results.at(1);
  EXPECT_EQ(results.at(2), std::pair(partition, offset + 1)) << "a key stays in its partition";
  EXPECT_EQ(results.at(3).first, 2);

  ottla::Reader reader(client);
  reader.add("t", partition, offset, offset + 2);
  const ottla::Batch batch = reader.take(kPatienceMs);
  ASSERT_EQ(batch.size(), 2U);
  EXPECT_EQ(batch.topic(), "t");
  EXPECT_EQ(batch.partition(), partition);
  EXPECT_EQ(batch.offset(1), offset + 1);
  EXPECT_EQ(batch.key(0), "eu");
  EXPECT_EQ(batch.value(0), "one");
  EXPECT_EQ(batch.value(1), "");
  const auto headers = batch.headers(0);
  ASSERT_EQ(headers.size(), 2U);
  EXPECT_EQ(headers[0].first, "h");
  EXPECT_EQ(headers[0].second, "x");
  EXPECT_EQ(headers[1].second, std::nullopt);
  EXPECT_TRUE(batch.headers(1).empty());
  EXPECT_EQ(reader.take(kPatienceMs).size(), 0U);
  EXPECT_TRUE(reader.done());

  ottla::Reader other(client);
  other.add("t", 2, results.at(3).second, results.at(3).second + 1);
  const ottla::Batch empty = other.take(kPatienceMs);
  ASSERT_EQ(empty.size(), 1U);
  EXPECT_EQ(empty.key(0), std::nullopt);
  EXPECT_EQ(empty.value(0), std::nullopt);
  EXPECT_EQ(empty.timestamp(0), 77);
}

TEST_F(CClient, sends_many_records_with_one_call) {
  const ottla::Producer producer(client, queue);
  producer.send_many("t", {"a", "", "c"}, 10);
  const char* keys[] = {"k", nullptr};
  const size_t key_sizes[] = {1, 0};
  const char* values[] = {nullptr, "v"};
  const size_t value_sizes[] = {0, 1};
  size_t sent = 0;
  ottla::throw_if(ottla_producer_send_many(producer.handle(), "t", 2, 2, reinterpret_cast<const void* const*>(keys),
                                           key_sizes, reinterpret_cast<const void* const*>(values), value_sizes,
                                           kPatienceMs, 20, &sent));
  EXPECT_EQ(sent, 2U);
  producer.flush();
  const auto results = take(5);
  const auto [partition, offset] = results.at(10);
  EXPECT_EQ(results.at(12), std::pair(partition, offset + 2));

  ottla::Reader reader(client);
  reader.add("t", 2, results.at(20).second, results.at(21).second + 1);
  const ottla::Batch batch = reader.take(kPatienceMs);
  ASSERT_EQ(batch.size(), 2U);
  EXPECT_EQ(batch.key(0), "k");
  EXPECT_EQ(batch.value(0), std::nullopt);
  EXPECT_EQ(batch.key(1), std::nullopt);
  EXPECT_EQ(batch.value(1), "v");
}

TEST_F(CClient, tells_how_many_of_the_records_were_taken) {
  const ottla::Producer producer(client, queue);
  const std::string large(2 << 20, 'x');  // more than max.request.size allows
  const void* values[] = {"1", "2", large.data(), "4"};
  const size_t sizes[] = {1, 1, large.size(), 1};
  size_t sent = 0;
  ottla_error* error =
      ottla_producer_send_many(producer.handle(), "t", 0, 4, nullptr, nullptr, values, sizes, kPatienceMs, 1, &sent);
  EXPECT_EQ(ottla_error_code(error), OTTLA_ERROR_MESSAGE_TOO_LARGE);
  ottla_error_destroy(error);
  EXPECT_EQ(sent, 2U);
  producer.flush();
  EXPECT_EQ(take(2).count(2), 1U);
}

TEST_F(CClient, takes_no_more_records_than_their_results_have_room) {
  const ottla::Queue small(2);
  const ottla::Producer producer(client, small);
  const void* values[] = {"1", "2", "3"};
  const size_t sizes[] = {1, 1, 1};
  size_t sent = 0;
  ottla_error* error =
      ottla_producer_send_many(producer.handle(), "t", 0, 3, nullptr, nullptr, values, sizes, kPatienceMs, 1, &sent);
  EXPECT_EQ(ottla_error_code(error), OTTLA_ERROR_QUEUE_FULL);
  EXPECT_THAT(ottla_error_message(error), HasSubstr("take them first"));
  ottla_error_destroy(error);
  EXPECT_EQ(sent, 2U);
  producer.flush();
  size_t results = 0;
  while (results < 2) results += small.take(kPatienceMs).size();
  producer.send("t", {.value = "3", .partition = 0}, 3);
}

TEST_F(CClient, commits_and_aborts_transactions) {
  const auto code_of = [&](uint64_t tag) -> int32_t {
    while (true) {
      const ottla::Events events = queue.take(kPatienceMs);
      if (events.size() == 0) return OTTLA_ERROR_TIMED_OUT;
      for (size_t i = 0; i < events.size(); ++i) {
        if (events.tag(i) == tag) return events.code(i);
      }
    }
  };
  const ottla::Producer old(client, queue, "copier", 1);
  ASSERT_EQ(code_of(1), OTTLA_ERROR_NONE);
  old.begin();
  old.send("t", {.value = "lost", .partition = 0}, 2);
  old.flush();
  ASSERT_EQ(code_of(2), OTTLA_ERROR_NONE);

  const ottla::Producer producer(client, queue, "copier", 3);
  ASSERT_EQ(code_of(3), OTTLA_ERROR_NONE);
  uint64_t tag = 10;
  for (const char* value : {"a", "aborted", "b", "c"}) {
    producer.begin();
    producer.send("t", {.value = value, .partition = 0}, ++tag);
    producer.send("t", {.value = value, .partition = 1}, ++tag);
    ++tag;
    if (std::string_view(value) == "aborted") {
      producer.abort(tag);
    } else {
      producer.commit(tag);
    }
    ASSERT_EQ(code_of(tag), OTTLA_ERROR_NONE) << value;
  }
  producer.begin();
  producer.abort(4);  // an empty one
  ASSERT_EQ(code_of(4), OTTLA_ERROR_NONE);
  old.commit(5);
  EXPECT_EQ(code_of(5), OTTLA_ERROR_PRODUCER_FENCED);

  const ottla::Client committed{{"bootstrap.servers", cluster.bootstrap_servers()},
                                {"isolation.level", "read_committed"}};
  for (int32_t partition = 0; partition < 2; ++partition) {
    ottla::Reader reader(committed);
    reader.add("t", partition, 0, 20);
    std::string values;
    while (values.size() < 3) {
      const ottla::Batch batch = reader.take(kPatienceMs);
      if (batch.size() == 0) break;
      for (size_t i = 0; i < batch.size(); ++i) values += *batch.value(i);
    }
    EXPECT_EQ(values, "abc");
  }
}

TEST_F(CClient, takes_records_of_transactions_only_in_a_transaction) {
  const ottla::Producer producer(client, queue, "careful", 1);
  take(1);
  const auto why = [](auto call) -> std::string {
    try {
      call();
    } catch (const ottla::Error& error) {
      return error.what();
    }
    return "";
  };
  EXPECT_THAT(why([&] { producer.send("t", {.value = "x"}, 2); }), HasSubstr("only in a transaction; begin one"));
  producer.begin();
  EXPECT_THAT(why([&] { producer.begin(); }), HasSubstr("still open; commit or abort it first"));
}

TEST_F(CClient, follows_a_partition_that_has_no_end) {
  ottla::Reader reader(client, true);
  reader.add("t", 0, 0, -1);
  EXPECT_EQ(reader.take(0).size(), 0U);
  EXPECT_FALSE(reader.done());
  const ottla::Producer producer(client, queue);
  for (uint64_t i = 0; i < 3; ++i) {
    const std::string value = std::to_string(i);
    producer.send("t", {.value = value, .partition = 0}, i);
    producer.flush();
    const ottla::Batch batch = reader.take(kPatienceMs);
    ASSERT_EQ(batch.size(), 1U);
    EXPECT_EQ(batch.value(0), value);
  }
}

TEST_F(CClient, announces_records_to_whoever_does_not_wait) {
  const ottla::Producer producer(client, queue);
  producer.send("t", {.value = "x", .partition = 0}, 1);
  producer.flush();
  take(1);
  {
    ottla::Reader reader(client, true);
    reader.add("t", 0, 0, -1);
    size_t count = 0;
    for (int i = 0; i < 100 && count == 0; ++i) {
      reader.announce(queue, 7);
      take(1);
      count = reader.take(0).size();
    }
    EXPECT_EQ(count, 1U);
    reader.announce(queue, 8);
    EXPECT_EQ(queue.take(50).size(), 0U) << "there are no more";
    producer.send("t", {.value = "y", .partition = 0}, 2);
    producer.flush();
    EXPECT_EQ(take(2).count(8), 1U);
    EXPECT_EQ(reader.take(0).size(), 1U);
    reader.announce(queue, 9);
  }
  const ottla::Events events = queue.take(kPatienceMs);
  ASSERT_EQ(events.size(), 1U) << "every announcement comes, also that of a reader that is gone";
  EXPECT_EQ(events.code(0), OTTLA_ERROR_CLOSED);

  ottla::Reader empty(client);
  empty.announce(queue, 10);
  take(1);
  EXPECT_EQ(empty.take(0).size(), 0U);
  EXPECT_TRUE(empty.done());
}

TEST_F(CClient, refuses_a_range_without_an_end_if_it_does_not_follow) {
  const ottla::Reader reader(client);
  try {
    reader.add("t", 0, 0, -1);
    FAIL();
  } catch (const ottla::Error& error) {
    EXPECT_EQ(error.code(), OTTLA_ERROR_INVALID_ARGUMENT);
    EXPECT_THAT(error.what(), HasSubstr("follows=true"));
  }
}

TEST_F(CClient, has_a_descriptor_that_tells_of_results) {
  pollfd look{queue.descriptor(), POLLIN, 0};
  EXPECT_EQ(::poll(&look, 1, 0), 0);
  client.call("Metadata", "{}", "", kPatienceMs, queue, 5);
  EXPECT_EQ(::poll(&look, 1, static_cast<int>(kPatienceMs)), 1);
  EXPECT_EQ(take(1).count(5), 1U);
  EXPECT_EQ(::poll(&look, 1, 0), 0);
}

TEST_F(CClient, tells_what_is_wrong_with_a_request) {
  const auto why = [&](const std::string& api, const std::string& body, const std::string& to = {}) -> std::string {
    try {
      return client.call(api, body, to);
    } catch (const ottla::Error& error) {
      return error.what();
    }
  };
  EXPECT_THAT(why("CreateTopic", "{}"), HasSubstr("there is no request CreateTopic"));
  EXPECT_THAT(why("CreateTopics", "{"), HasSubstr("not JSON"));
  EXPECT_THAT(why("CreateTopics", R"({"topic": []})"), HasSubstr("topic: CreateTopicsRequest has no such field"));
  EXPECT_THAT(why("Metadata", "{}", "everybody"), HasSubstr("expects broker N"));
  EXPECT_THAT(why("DescribeGroups", R"({"groups": ["g"]})", "group g"), HasSubstr("\"groupId\":\"g\""));
  EXPECT_THAT(why("DescribeCluster", "{}", "broker 1"), HasSubstr("clusterId"));
}

TEST_F(CClient, names_the_partitions_that_a_topic_has) {
  const ottla::Producer producer(client, queue);
  try {
    producer.send("t", {.value = "x", .partition = 3}, 1);
    FAIL();
  } catch (const ottla::Error& error) {
    EXPECT_THAT(error.what(), HasSubstr("topic t has no partition 3; it has 3, counted from 0"));
  }
  EXPECT_EQ(queue.take(0).size(), 0U);
}

TEST_F(CClient, gives_back_the_records_of_a_producer_that_is_destroyed) {
  {
    const ottla::Client slow({{"bootstrap.servers", cluster.bootstrap_servers()}, {"linger.ms", "60000"}});
    const ottla::Producer producer(slow, queue);
    producer.send("t", {.value = "x"}, 9);
  }
  const ottla::Events events = queue.take(kPatienceMs);
  ASSERT_EQ(events.size(), 1U);
  EXPECT_EQ(events.tag(0), 9U);
  EXPECT_EQ(events.code(0), OTTLA_ERROR_CLOSED);
}

TEST_F(CClient, reads_as_a_member_of_a_group) {
  const ottla::Producer producer(client, queue);
  for (uint64_t i = 0; i < 6; ++i)
    producer.send("t", {.value = std::to_string(i), .partition = static_cast<int32_t>(i % 3)}, i);
  producer.flush();
  take(6);
  const auto read = [&](size_t most) {
    ottla::Consumer consumer(client, "g", {"t"}, false);
    std::vector<std::string> values;
    while (values.size() < most) {
      const ottla::Batch batch = consumer.take(kPatienceMs);
      if (consumer.done()) break;
      for (size_t i = 0; i < batch.size() && values.size() < most; ++i) {
        values.emplace_back(*batch.value(i));
        consumer.done("t", batch.partition(), batch.offset(i) + 1);
      }
    }
    consumer.close();
    return values;
  };
  std::vector<std::string> values = read(4);
  EXPECT_EQ(values.size(), 4U);
  for (const std::string& value : read(100)) values.push_back(value);
  EXPECT_THAT(values, testing::UnorderedElementsAre("0", "1", "2", "3", "4", "5")) << "the second one goes on there";
  EXPECT_TRUE(read(100).empty());
}

TEST_F(CClient, commits_nothing_behind_a_record_that_is_not_finished) {
  const ottla::Producer producer(client, queue);
  for (uint64_t i = 0; i < 4; ++i) producer.send("t", {.value = std::to_string(i), .partition = 1}, i);
  producer.flush();
  take(4);
  {
    ottla::Consumer consumer(client, "g", {"t"}, false);
    const ottla::Batch batch = consumer.take(kPatienceMs);
    for (const int64_t offset : {3, 0, 1}) consumer.finish("t", 1, offset);
    consumer.close();
    EXPECT_THROW(consumer.finish("t", 1, 2), ottla::Error);
  }
  ottla::Consumer next(client, "g", {"t"}, false);
  const ottla::Batch batch = next.take(kPatienceMs);
  ASSERT_EQ(batch.size(), 2U);
  EXPECT_EQ(batch.value(0), "2");
}

TEST_F(CClient, warns_of_a_record_that_takes_too_long) {
  const ottla::Producer producer(client, queue);
  for (uint64_t i = 0; i < 4; ++i) producer.send("t", {.value = std::to_string(i), .partition = 1}, i);
  producer.flush();
  take(4);
  ottla::Options options{{"bootstrap.servers", cluster.bootstrap_servers()}, {"max.poll.interval.ms", "200"}};
  std::promise<std::string> heard;
  options.set_log([&](ottla::LogLevel, std::string_view line) {
    // On a slow machine it may also tell of the time before the first take.
    if (line.find("works_on") != line.npos) heard.set_value(std::string(line));
  });
  ottla::Consumer consumer(ottla::Client(options), "g", {"t"});
  EXPECT_EQ(consumer.take(kPatienceMs).size(), 4U);
  auto line = heard.get_future();
  ASSERT_EQ(line.wait_for(std::chrono::milliseconds(kPatienceMs)), std::future_status::ready);
  EXPECT_THAT(line.get(), HasSubstr("group=g works_on_topic=t partition=1 offset=0"));
  // The warning comes first. Whoever takes records before the member has left stays in the group.
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(kPatienceMs);
  while (consumer.keeps() && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
  EXPECT_FALSE(consumer.keeps()) << "another member may have got the records";
  const ottla::Batch again = consumer.take(kPatienceMs);
  EXPECT_TRUE(consumer.keeps());
  EXPECT_EQ(again.size(), 4U) << "it joins again by itself, and gets what was not done";
}

// Nobody else can end a wait.
TEST_F(CClient, ends_a_wait_of_another_thread_when_it_leaves_the_group) {
  ottla::Consumer consumer(client, "g", {"t"});
  std::thread waiting([&] {
    try {
      (void)consumer.take(-1);
      ADD_FAILURE();
    } catch (const ottla::Error& error) {
      EXPECT_EQ(error.code(), OTTLA_ERROR_CLOSED);
    }
  });
  consumer.close();
  waiting.join();
}

TEST_F(CClient, is_a_member_of_a_group_without_ever_waiting) {
  const ottla::Producer producer(client, queue);
  for (uint64_t i = 0; i < 6; ++i) producer.send("t", {.value = "x", .partition = static_cast<int32_t>(i % 3)}, i);
  producer.flush();
  take(6);
  ottla::Consumer consumer(client, "g", {"t"}, false);
  size_t count = 0;
  while (!consumer.done()) {
    consumer.announce(queue, 7);
    ASSERT_EQ(take(1).count(7), 1U);
    const ottla::Batch batch = consumer.take(0);
    for (size_t i = 0; i < batch.size(); ++i) consumer.done("t", batch.partition(), batch.offset(i) + 1);
    count += batch.size();
  }
  EXPECT_EQ(count, 6U);
  consumer.begin_commit(queue, 8);
  EXPECT_EQ(take(1).count(8), 1U);
  consumer.begin_close(queue, 9);
  EXPECT_EQ(take(1).count(9), 1U);
  EXPECT_THAT(client.call("ConsumerGroupDescribe", R"({"groupIds": ["g"]})", "group g"), HasSubstr(R"("members":[])"));
}

TEST_F(CClient, steers_a_consumer) {
  const ottla::Producer producer(client, queue);
  for (uint64_t i = 0; i < 6; ++i) producer.send("t", {.partition = 1, .timestamp = static_cast<int64_t>(i)}, i);
  producer.flush();
  take(6);
  ottla::Consumer member = ottla::Consumer::create(client, "g", false);
  member.subscribe({"t"});
  const auto hear = [&] {
    ottla::Events changes;
    while (changes.size() == 0) {
      EXPECT_EQ(member.take(kPatienceMs).size(), 0U) << "first it tells of the partitions";
      changes = member.take_changes();
    }
    return changes;
  };
  const ottla::Events changes = hear();
  ASSERT_EQ(changes.size(), 3U);
  EXPECT_EQ(changes.tag(1), static_cast<uint64_t>(OTTLA_PARTITION_ASSIGNED));
  EXPECT_EQ(std::pair(changes.text(1), changes.partition(1)), std::pair(std::string_view("t"), 1));
  member.seek("t", 1, 4);
  EXPECT_EQ(member.take(kPatienceMs).offset(0), 4);
  member.commit_offset("t", 1, 5, queue, 8);
  EXPECT_EQ(take(1).count(8), 1U);
  member.close();

  ottla::Consumer alone = ottla::Consumer::create(client, "g", true);
  alone.assign({{"t", 1}});
  alone.position("t", 1, queue, 9);
  EXPECT_EQ(take(1).at(9).second, 5);
  alone.seek_to_time("t", 1, OTTLA_TIMESTAMP_EARLIEST);
  alone.pause("t", 1);
  EXPECT_EQ(alone.take(100).size(), 0U);
  alone.resume("t", 1);
  EXPECT_EQ(alone.take(kPatienceMs).size(), 6U);
  EXPECT_THROW(alone.pause("t", 2), ottla::Error);
  EXPECT_THROW(alone.subscribe_matching("t"), ottla::Error) << "it has chosen its partitions itself";
  EXPECT_THROW(ottla::Consumer::create(client, "g", true).subscribe_matching("("), ottla::Error);
}

TEST(CClientSettings, are_kafkas) {
  const auto why = [](std::initializer_list<std::pair<std::string_view, std::string_view>> settings) -> std::string {
    try {
      const ottla::Client client(settings);
    } catch (const ottla::Error& error) {
      return error.what();
    }
    return "";
  };
  EXPECT_THAT(why({}), HasSubstr("bootstrap.servers is missing"));
  EXPECT_THAT(why({{"bootstrap.servers", "nonsense"}}), HasSubstr("host:port"));
  EXPECT_THAT(why({{"queue.buffering.max.ms", "5"}}),
              HasSubstr("Kafka's name for queue.buffering.max.ms is linger.ms"));
  EXPECT_THAT(why({{"bootstrap.servers", "a:1"}, {"acks", "1"}, {"enable.idempotence", "true"}}),
              HasSubstr("acks=all"));
}

TEST(CClientSettings, say_which_step_of_connecting_failed) {
  const auto why = [](const std::string& servers) -> std::string {
    try {
      ottla::Client({{"bootstrap.servers", servers}}).connect(300);
    } catch (const ottla::Error& error) {
      return error.what();
    }
    return "";
  };
  EXPECT_THAT(why("127.0.0.1:1"), HasSubstr("127.0.0.1:1: Connection refused"));
  const std::string address = ottla::Cluster().bootstrap_servers();  // a free one, now that this cluster is closed
  const ottla::Cluster cluster(
      {{"listeners", "PLAINTEXT://" + address}, {"advertised.listeners", "PLAINTEXT://nowhere.invalid:9092"}});
  const std::string text = why(address);
  EXPECT_THAT(text, HasSubstr(address + " answers, but the cluster's own addresses cannot be reached"));
  EXPECT_THAT(text, HasSubstr("calls itself nowhere.invalid:9092"));
  EXPECT_THAT(text, HasSubstr("advertised.listeners"));
}

}  // namespace
