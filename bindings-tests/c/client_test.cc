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

constexpr int64_t kTimeoutMs = 20'000;

// A cluster with a client of it and a topic "t" with three partitions.
class CClient : public testing::Test {
 protected:
  void SetUp() override {
    client.connect(kTimeoutMs);
    const std::string response =
        client.request("CreateTopics", R"({"topics": [{"name": "t", "numPartitions": 3, "replicationFactor": 1}]})");
    ASSERT_THAT(response, HasSubstr(R"("errorCode":0)")) << response;
  }

  // Polls the results of `count` operations, by their tags.
  std::map<uint64_t, std::pair<int32_t, int64_t>> wait_for_results(size_t count) {
    std::map<uint64_t, std::pair<int32_t, int64_t>> results;
    while (results.size() < count) {
      const ottla::Events events = queue.poll(kTimeoutMs);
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
  const auto results = wait_for_results(3);
  const auto [partition, offset] = results.at(1);
  EXPECT_EQ(results.at(2), std::pair(partition, offset + 1)) << "a key stays in its partition";
  EXPECT_EQ(results.at(3).first, 2);

  ottla::Reader reader(client);
  reader.add("t", partition, offset, offset + 2);
  const ottla::Batch batch = reader.poll(kTimeoutMs);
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
  EXPECT_EQ(reader.poll(kTimeoutMs).size(), 0U);
  EXPECT_TRUE(reader.at_end());

  ottla::Reader other(client);
  other.add("t", 2, results.at(3).second, results.at(3).second + 1);
  const ottla::Batch empty = other.poll(kTimeoutMs);
  ASSERT_EQ(empty.size(), 1U);
  EXPECT_EQ(empty.key(0), std::nullopt);
  EXPECT_EQ(empty.value(0), std::nullopt);
  EXPECT_EQ(empty.timestamp(0), 77);
}

TEST_F(CClient, loses_nothing_if_it_is_destroyed_after_a_flush) {
  const ottla::Client lingering{{"bootstrap.servers", cluster.bootstrap_servers()}, {"linger.ms", "60000"}};
  {
    const ottla::Producer producer(lingering, queue);
    for (uint64_t i = 0; i < 500; ++i) producer.send("t", {.value = "x"}, i);
    producer.flush();
  }
  const ottla::Events events = queue.poll(0);
  size_t stored_count = 0;
  for (size_t i = 0; i < events.size(); ++i) stored_count += events.code(i) == OTTLA_ERROR_NONE ? 1U : 0U;
  EXPECT_EQ(stored_count, 500U);
}

TEST_F(CClient, reports_a_flush_that_times_out) {
  const ottla::Producer producer(client, queue);
  producer.send("t", {.value = "x"}, 1);
  producer.flush(kTimeoutMs);
  cluster.pause_node(1);
  producer.send("t", {.value = "y"}, 2);
  producer.start_flush();
  EXPECT_THAT([&] { producer.flush(20); }, testing::ThrowsMessage<ottla::Error>(HasSubstr("within 20 ms")));
  cluster.resume_node(1);
  producer.flush(kTimeoutMs);
  EXPECT_EQ(queue.poll(0).size(), 2U);
}

TEST_F(CClient, waits_for_the_end_of_a_transaction) {
  {
    const ottla::Producer producer(client, queue, "once", 1);
    producer.begin_transaction();
    producer.send("t", {.value = "aborted", .partition = 0}, 2);
    producer.flush();
    producer.abort_transaction();
    producer.begin_transaction();
    producer.send("t", {.value = "committed", .partition = 0}, 3);
    producer.commit_transaction();
    EXPECT_THROW(producer.commit_transaction(), ottla::Error) << "none is open";
  }
  ottla::Consumer consumer(client, "g", {"t"});
  const ottla::Batch batch = consumer.poll(kTimeoutMs);
  ASSERT_EQ(batch.size(), 1U);
  EXPECT_EQ(batch.value(0), "committed");
}

TEST_F(CClient, does_not_end_while_another_member_holds_unread_records) {
  const ottla::Producer producer(client, queue);
  producer.send("single", {.value = "x"}, 1);
  wait_for_results(1);
  ottla::Consumer first(client, "g", {"single"}, false);
  ASSERT_EQ(first.poll(kTimeoutMs).size(), 1U);
  ottla::Consumer second(client, "g", {"single"}, false);
  EXPECT_EQ(second.poll(700).size(), 0U);
  ASSERT_FALSE(second.at_end());
  first.store_offset("single", 0, 1);
  first.commit_acked(kTimeoutMs);
  EXPECT_EQ(second.poll(kTimeoutMs).size(), 0U);
  EXPECT_TRUE(second.at_end());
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
                                           kTimeoutMs, 20, &sent));
  EXPECT_EQ(sent, 2U);
  producer.flush();
  const auto results = wait_for_results(5);
  const auto [partition, offset] = results.at(10);
  EXPECT_EQ(results.at(12), std::pair(partition, offset + 2));

  ottla::Reader reader(client);
  reader.add("t", 2, results.at(20).second, results.at(21).second + 1);
  const ottla::Batch batch = reader.poll(kTimeoutMs);
  ASSERT_EQ(batch.size(), 2U);
  EXPECT_EQ(batch.key(0), "k");
  EXPECT_EQ(batch.value(0), std::nullopt);
  EXPECT_EQ(batch.key(1), std::nullopt);
  EXPECT_EQ(batch.value(1), "v");
}

TEST_F(CClient, reports_how_many_records_were_accepted) {
  const ottla::Producer producer(client, queue);
  const std::string large(2 << 20, 'x');  // more than max.request.size allows
  const void* values[] = {"1", "2", large.data(), "4"};
  const size_t sizes[] = {1, 1, large.size(), 1};
  size_t sent = 0;
  ottla_error* error =
      ottla_producer_send_many(producer.handle(), "t", 0, 4, nullptr, nullptr, values, sizes, kTimeoutMs, 1, &sent);
  EXPECT_EQ(ottla_error_code(error), OTTLA_ERROR_MESSAGE_TOO_LARGE);
  ottla_error_destroy(error);
  EXPECT_EQ(sent, 2U);
  producer.flush();
  EXPECT_EQ(wait_for_results(2).count(2), 1U);
}

TEST_F(CClient, accepts_no_more_records_than_the_queue_has_room_for) {
  const ottla::Queue small(2);
  const ottla::Producer producer(client, small);
  const void* values[] = {"1", "2", "3"};
  const size_t sizes[] = {1, 1, 1};
  size_t sent = 0;
  ottla_error* error =
      ottla_producer_send_many(producer.handle(), "t", 0, 3, nullptr, nullptr, values, sizes, kTimeoutMs, 1, &sent);
  EXPECT_EQ(ottla_error_code(error), OTTLA_ERROR_QUEUE_FULL);
  EXPECT_THAT(ottla_error_message(error), HasSubstr("take them first"));
  ottla_error_destroy(error);
  EXPECT_EQ(sent, 2U);
  producer.flush();
  size_t results = 0;
  while (results < 2) results += small.poll(kTimeoutMs).size();
  producer.send("t", {.value = "3", .partition = 0}, 3);
}

TEST_F(CClient, commits_and_aborts_transactions) {
  const auto code_of = [&](uint64_t tag) -> int32_t {
    while (true) {
      const ottla::Events events = queue.poll(kTimeoutMs);
      if (events.size() == 0) return OTTLA_ERROR_TIMED_OUT;
      for (size_t i = 0; i < events.size(); ++i) {
        if (events.tag(i) == tag) return events.code(i);
      }
    }
  };
  const ottla::Producer old(client, queue, "copier", 1);
  ASSERT_EQ(code_of(1), OTTLA_ERROR_NONE);
  old.begin_transaction();
  old.send("t", {.value = "lost", .partition = 0}, 2);
  old.flush();
  ASSERT_EQ(code_of(2), OTTLA_ERROR_NONE);

  const ottla::Producer producer(client, queue, "copier", 3);
  ASSERT_EQ(code_of(3), OTTLA_ERROR_NONE);
  uint64_t tag = 10;
  for (const char* value : {"a", "aborted", "b", "c"}) {
    producer.begin_transaction();
    producer.send("t", {.value = value, .partition = 0}, ++tag);
    producer.send("t", {.value = value, .partition = 1}, ++tag);
    ++tag;
    if (std::string_view(value) == "aborted") {
      producer.abort_transaction_async(tag);
    } else {
      producer.commit_transaction_async(tag);
    }
    ASSERT_EQ(code_of(tag), OTTLA_ERROR_NONE) << value;
  }
  producer.begin_transaction();
  producer.abort_transaction_async(4);  // an empty one
  ASSERT_EQ(code_of(4), OTTLA_ERROR_NONE);
  old.commit_transaction_async(5);
  EXPECT_EQ(code_of(5), OTTLA_ERROR_PRODUCER_FENCED);

  const ottla::Client committed{{"bootstrap.servers", cluster.bootstrap_servers()},
                                {"isolation.level", "read_committed"}};
  for (int32_t partition = 0; partition < 2; ++partition) {
    ottla::Reader reader(committed);
    reader.add("t", partition, 0, 20);
    std::string values;
    while (values.size() < 3) {
      const ottla::Batch batch = reader.poll(kTimeoutMs);
      if (batch.size() == 0) break;
      for (size_t i = 0; i < batch.size(); ++i) values += *batch.value(i);
    }
    EXPECT_EQ(values, "abc");
  }
}

TEST_F(CClient, rejects_transactional_records_outside_a_transaction) {
  const ottla::Producer producer(client, queue, "careful", 1);
  wait_for_results(1);
  const auto error_of = [](auto call) -> std::string {
    try {
      call();
    } catch (const ottla::Error& error) {
      return error.what();
    }
    return "";
  };
  EXPECT_THAT(error_of([&] { producer.send("t", {.value = "x"}, 2); }), HasSubstr("only in a transaction; begin one"));
  producer.begin_transaction();
  EXPECT_THAT(error_of([&] { producer.begin_transaction(); }), HasSubstr("still open; commit or abort it first"));
}

TEST_F(CClient, follows_a_partition_that_has_no_end) {
  ottla::Reader reader(client, true);
  reader.add("t", 0, 0, -1);
  EXPECT_EQ(reader.poll(0).size(), 0U);
  EXPECT_FALSE(reader.at_end());
  const ottla::Producer producer(client, queue);
  for (uint64_t i = 0; i < 3; ++i) {
    const std::string value = std::to_string(i);
    producer.send("t", {.value = value, .partition = 0}, i);
    producer.flush();
    const ottla::Batch batch = reader.poll(kTimeoutMs);
    ASSERT_EQ(batch.size(), 1U);
    EXPECT_EQ(batch.value(0), value);
  }
}

TEST_F(CClient, notifies_an_event_loop_of_records) {
  const ottla::Producer producer(client, queue);
  producer.send("t", {.value = "x", .partition = 0}, 1);
  producer.flush();
  wait_for_results(1);
  {
    ottla::Reader reader(client, true);
    reader.add("t", 0, 0, -1);
    size_t count = 0;
    for (int i = 0; i < 100 && count == 0; ++i) {
      reader.notify_readable(queue, 7);
      wait_for_results(1);
      count = reader.poll(0).size();
    }
    EXPECT_EQ(count, 1U);
    reader.notify_readable(queue, 8);
    EXPECT_EQ(queue.poll(50).size(), 0U) << "there are no more";
    producer.send("t", {.value = "y", .partition = 0}, 2);
    producer.flush();
    EXPECT_EQ(wait_for_results(2).count(8), 1U);
    EXPECT_EQ(reader.poll(0).size(), 1U);
    reader.notify_readable(queue, 9);
  }
  const ottla::Events events = queue.poll(kTimeoutMs);
  ASSERT_EQ(events.size(), 1U) << "every notification arrives, also that of a reader that is gone";
  EXPECT_EQ(events.code(0), OTTLA_ERROR_CLOSED);

  ottla::Reader empty(client);
  empty.notify_readable(queue, 10);
  wait_for_results(1);
  EXPECT_EQ(empty.poll(0).size(), 0U);
  EXPECT_TRUE(empty.at_end());
}

TEST_F(CClient, refuses_a_range_without_an_end_if_it_does_not_follow) {
  const ottla::Reader reader(client);
  try {
    reader.add("t", 0, 0, -1);
    FAIL();
  } catch (const ottla::Error& error) {
    EXPECT_EQ(error.code(), OTTLA_ERROR_INVALID_ARGUMENT);
    EXPECT_THAT(error.what(), HasSubstr("follow=true"));
  }
}

TEST_F(CClient, has_a_descriptor_that_is_readable_while_there_are_results) {
  pollfd look{queue.fd(), POLLIN, 0};
  EXPECT_EQ(::poll(&look, 1, 0), 0);
  client.request("Metadata", "{}", "", kTimeoutMs, queue, 5);
  EXPECT_EQ(::poll(&look, 1, static_cast<int>(kTimeoutMs)), 1);
  EXPECT_EQ(wait_for_results(1).count(5), 1U);
  EXPECT_EQ(::poll(&look, 1, 0), 0);
}

TEST_F(CClient, reports_what_is_wrong_with_a_request) {
  const auto error_of = [&](const std::string& api, const std::string& body,
                            const std::string& to = {}) -> std::string {
    try {
      return client.request(api, body, to);
    } catch (const ottla::Error& error) {
      return error.what();
    }
  };
  EXPECT_THAT(error_of("CreateTopic", "{}"), HasSubstr("there is no request CreateTopic"));
  EXPECT_THAT(error_of("CreateTopics", "{"), HasSubstr("not JSON"));
  EXPECT_THAT(error_of("CreateTopics", R"({"topic": []})"), HasSubstr("topic: CreateTopicsRequest has no such field"));
  EXPECT_THAT(error_of("Metadata", "{}", "everybody"), HasSubstr("expects broker N"));
  EXPECT_THAT(error_of("DescribeGroups", R"({"groups": ["g"]})", "group g"), HasSubstr("\"groupId\":\"g\""));
  EXPECT_THAT(error_of("DescribeCluster", "{}", "broker 1"), HasSubstr("clusterId"));
}

TEST_F(CClient, names_the_partitions_that_a_topic_has) {
  const ottla::Producer producer(client, queue);
  try {
    producer.send("t", {.value = "x", .partition = 3}, 1);
    FAIL();
  } catch (const ottla::Error& error) {
    EXPECT_THAT(error.what(), HasSubstr("topic t has no partition 3; it has 3, numbered from 0"));
  }
  EXPECT_EQ(queue.poll(0).size(), 0U);
}

TEST_F(CClient, fails_the_records_of_a_producer_that_is_destroyed) {
  {
    const ottla::Client slow({{"bootstrap.servers", cluster.bootstrap_servers()}, {"linger.ms", "60000"}});
    const ottla::Producer producer(slow, queue);
    producer.send("t", {.value = "x"}, 9);
  }
  const ottla::Events events = queue.poll(kTimeoutMs);
  ASSERT_EQ(events.size(), 1U);
  EXPECT_EQ(events.tag(0), 9U);
  EXPECT_EQ(events.code(0), OTTLA_ERROR_CLOSED);
}

TEST_F(CClient, reads_as_a_member_of_a_group) {
  const ottla::Producer producer(client, queue);
  for (uint64_t i = 0; i < 6; ++i)
    producer.send("t", {.value = std::to_string(i), .partition = static_cast<int32_t>(i % 3)}, i);
  producer.flush();
  wait_for_results(6);
  const auto read = [&](size_t most) {
    ottla::Consumer consumer(client, "g", {"t"}, false);
    std::vector<std::string> values;
    while (values.size() < most) {
      const ottla::Batch batch = consumer.poll(kTimeoutMs);
      if (consumer.at_end()) break;
      for (size_t i = 0; i < batch.size() && values.size() < most; ++i) {
        values.emplace_back(*batch.value(i));
        consumer.store_offset("t", batch.partition(), batch.offset(i) + 1);
      }
    }
    consumer.close();
    return values;
  };
  std::vector<std::string> values = read(4);
  EXPECT_EQ(values.size(), 4U);
  for (const std::string& value : read(100)) values.push_back(value);
  EXPECT_THAT(values, testing::UnorderedElementsAre("0", "1", "2", "3", "4", "5")) << "the second one resumes there";
  EXPECT_TRUE(read(100).empty());
}

TEST_F(CClient, commits_nothing_beyond_an_unacknowledged_record) {
  const ottla::Producer producer(client, queue);
  for (uint64_t i = 0; i < 4; ++i) producer.send("t", {.value = std::to_string(i), .partition = 1}, i);
  producer.flush();
  wait_for_results(4);
  {
    ottla::Consumer consumer(client, "g", {"t"}, false);
    const ottla::Batch batch = consumer.poll(kTimeoutMs);
    for (const int64_t offset : {3, 0, 1}) consumer.ack("t", 1, offset);
    consumer.close();
    EXPECT_THROW(consumer.ack("t", 1, 2), ottla::Error);
  }
  ottla::Consumer next(client, "g", {"t"}, false);
  const ottla::Batch batch = next.poll(kTimeoutMs);
  ASSERT_EQ(batch.size(), 2U);
  EXPECT_EQ(batch.value(0), "2");
}

TEST_F(CClient, knows_which_records_are_current_and_which_are_processed) {
  const ottla::Producer producer(client, queue);
  for (uint64_t i = 0; i < 6; ++i) {
    const std::string value = std::to_string(i);
    producer.send("t", {.key = "k" + value, .value = value, .partition = 1, .headers = {{"h", value}}}, i);
  }
  producer.flush();
  wait_for_results(6);
  const auto next = [](ottla::Consumer& consumer, size_t count) {
    const ottla::Batch batch = consumer.poll(kTimeoutMs, count);
    std::string values;
    for (size_t i = 0; i < batch.size(); ++i) {
      const std::string value(*batch.value(i));
      EXPECT_EQ(std::to_string(batch.offset(i)), value);
      EXPECT_EQ(batch.key(i), "k" + value);
      EXPECT_EQ(batch.headers(i).at(0).second, value);
      values += value;
    }
    return values;
  };
  {
    ottla::Consumer consumer(client, "g", {"t"}, false);
    EXPECT_EQ(next(consumer, 2), "01");
    consumer.advance();
    EXPECT_EQ(next(consumer, 1), "2");
    EXPECT_EQ(next(consumer, 9), "345");
    consumer.rewind(false);
    EXPECT_EQ(next(consumer, 2), "23");
    consumer.rewind(true);
    EXPECT_EQ(next(consumer, 3), "012");
    consumer.advance();
    EXPECT_EQ(next(consumer, 1), "3");
    consumer.ack_processed();
  }
  ottla::Consumer second(client, "g", {"t"}, false);
  EXPECT_EQ(next(second, 9), "345");
}

TEST_F(CClient, refuses_to_acknowledge_without_an_advance_and_commits_nothing_then) {
  const ottla::Producer producer(client, queue);
  for (uint64_t i = 0; i < 3; ++i) producer.send("t", {.value = "tea", .partition = 0}, i);
  producer.flush();
  const auto names_the_missing_call = testing::ThrowsMessage<ottla::Error>(HasSubstr("ottla_consumer_advance"));
  {
    ottla::Consumer consumer(client, "g", {"t"}, false);
    const auto ack = [&] { consumer.ack_processed(); };
    EXPECT_NO_THROW(ack()) << "an idle loop has no records";
    ASSERT_EQ(consumer.poll(kTimeoutMs, 1).size(), 1U);
    EXPECT_THAT(ack, names_the_missing_call);
    consumer.advance();
    EXPECT_NO_THROW(ack());
    EXPECT_NO_THROW(ack());
    consumer.advance();
    ASSERT_EQ(consumer.poll(kTimeoutMs, 1).size(), 1U);
    EXPECT_NO_THROW(ack()) << "a loop may advance before it polls";
    EXPECT_THAT(ack, names_the_missing_call);
  }
  ottla::Consumer second(client, "g", {"t"}, false);
  EXPECT_EQ(second.poll(kTimeoutMs, 1).offset(0), 1);
}

TEST_F(CClient, tells_a_record_that_may_be_stored_from_one_that_is_not) {
  const ottla::Client impatient(
      {{"bootstrap.servers", cluster.bootstrap_servers()}, {"retries", "0"}, {"enable.idempotence", "false"}});
  const ottla::Producer producer(impatient, queue);
  for (const std::string error : {"NOT_ENOUGH_REPLICAS", "REQUEST_TIMED_OUT"}) {
    (void)cluster.fault("inject", R"({"api": "Produce", "times": 1, "error": ")" + error + "\"}");
    producer.send("t", {.value = "tea"}, 0);
    const ottla::Events events = queue.poll(kTimeoutMs);
    ASSERT_EQ(events.size(), 1U);
    EXPECT_EQ(ottla_code_name(events.code(0)), error);
    EXPECT_EQ(events.may_be_stored(0), error == "REQUEST_TIMED_OUT");
    EXPECT_NE(events.text(0), "");
  }
}

TEST_F(CClient, says_why_records_are_still_waiting) {
  const ottla::Producer producer(client, queue);
  EXPECT_EQ(producer.last_error(), "");
  (void)cluster.fault("inject", R"({"api": "Produce", "error": "NOT_ENOUGH_REPLICAS"})");
  producer.send("t", {.value = "tea"}, 0);
  for (int waited_ms = 0; waited_ms < kTimeoutMs && producer.last_error().empty(); waited_ms += 10)
    EXPECT_EQ(queue.poll(10).size(), 0U);
  EXPECT_THAT(producer.last_error("t"), HasSubstr("NOT_ENOUGH_REPLICAS"));
  EXPECT_EQ(producer.last_error("another"), "");
}

TEST_F(CClient, lets_a_thread_poll_while_another_waits) {
  ottla::Consumer consumer(client, "g", {"t"});
  ottla_reader* reader = nullptr;
  ottla::throw_if(ottla_reader_open(client.handle(), true, &reader));
  ottla::throw_if(ottla_reader_add(reader, "t", 0, 0, -1));
  const auto poll = [&](bool of_reader, int64_t wait_ms) {
    ottla_batch* batch = nullptr;
    bool at_end = false;
    ottla::throw_if(of_reader ? ottla_reader_poll(reader, wait_ms, &batch, &at_end)
                              : ottla_consumer_poll(consumer.handle(), 1, wait_ms, &batch, &at_end));
    return ottla::Batch(batch).size();
  };
  auto of_reader = std::async(std::launch::async, poll, true, kTimeoutMs);
  auto of_consumer = std::async(std::launch::async, poll, false, kTimeoutMs);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(poll(true, 5) + poll(false, 5), 0U);
  const ottla::Producer producer(client, queue);
  producer.send("t", {.value = "x", .partition = 0}, 1);
  producer.flush();
  EXPECT_EQ(of_reader.get(), 1U) << "the short polls have waited for the long one";
  EXPECT_EQ(of_consumer.get(), 1U);
  ottla_reader_destroy(reader);
}

TEST_F(CClient, warns_of_a_record_that_takes_too_long) {
  const ottla::Producer producer(client, queue);
  for (uint64_t i = 0; i < 4; ++i) producer.send("t", {.value = std::to_string(i), .partition = 1}, i);
  producer.flush();
  wait_for_results(4);
  ottla::Options options{{"bootstrap.servers", cluster.bootstrap_servers()}, {"max.poll.interval.ms", "200"}};
  std::promise<std::string> logged;
  options.set_log([&](ottla::LogLevel, std::string_view line) {
    // On a slow machine it may also warn about the time before the first poll.
    if (line.find(" topic=") != line.npos) logged.set_value(std::string(line));
  });
  ottla::Consumer consumer(ottla::Client(options), "g", {"t"});
  EXPECT_EQ(consumer.poll(kTimeoutMs).size(), 4U);
  auto line = logged.get_future();
  ASSERT_EQ(line.wait_for(std::chrono::milliseconds(kTimeoutMs)), std::future_status::ready);
  EXPECT_THAT(line.get(), HasSubstr("group=g topic=t partition=1 offset=0"));
  // The warning comes first. A poll before the member has left would keep it in the group.
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(kTimeoutMs);
  while (consumer.is_assignment_valid() && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
  EXPECT_FALSE(consumer.is_assignment_valid()) << "another member may have got the records";
  const ottla::Batch again = consumer.poll(kTimeoutMs);
  EXPECT_TRUE(consumer.is_assignment_valid());
  EXPECT_EQ(again.size(), 4U) << "it rejoins by itself, and gets the unacknowledged records";
}

// Nobody else can end a wait.
TEST_F(CClient, ends_a_wait_of_another_thread_when_it_leaves_the_group) {
  ottla::Consumer consumer(client, "g", {"t"});
  std::thread waiting([&] {
    try {
      (void)consumer.poll(-1);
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
  wait_for_results(6);
  ottla::Consumer consumer(client, "g", {"t"}, false);
  size_t count = 0;
  while (!consumer.at_end()) {
    consumer.notify_readable(queue, 7);
    ASSERT_EQ(wait_for_results(1).count(7), 1U);
    const ottla::Batch batch = consumer.poll(0);
    for (size_t i = 0; i < batch.size(); ++i) consumer.store_offset("t", batch.partition(), batch.offset(i) + 1);
    count += batch.size();
  }
  EXPECT_EQ(count, 6U);
  consumer.commit_acked_async(kTimeoutMs, queue, 8);
  EXPECT_EQ(wait_for_results(1).count(8), 1U);
  consumer.close_async(queue, 9);
  EXPECT_EQ(wait_for_results(1).count(9), 1U);
  EXPECT_THAT(client.request("ConsumerGroupDescribe", R"({"groupIds": ["g"]})", "group g"),
              HasSubstr(R"("members":[])"));
}

TEST_F(CClient, subscribes_assigns_seeks_and_pauses) {
  const ottla::Producer producer(client, queue);
  for (uint64_t i = 0; i < 6; ++i) producer.send("t", {.partition = 1, .timestamp = static_cast<int64_t>(i)}, i);
  producer.flush();
  wait_for_results(6);
  ottla::Consumer member = ottla::Consumer::create(client, "g", false);
  member.subscribe({"t"});
  const auto wait_for_rebalance = [&] {
    ottla::Events changes;
    while (changes.size() == 0) {
      EXPECT_EQ(member.poll(kTimeoutMs).size(), 0U) << "first it reports the assignment";
      changes = member.poll_rebalance();
    }
    return changes;
  };
  const ottla::Events changes = wait_for_rebalance();
  ASSERT_EQ(changes.size(), 3U);
  EXPECT_EQ(changes.tag(1), static_cast<uint64_t>(OTTLA_PARTITION_ASSIGNED));
  EXPECT_EQ(std::pair(changes.text(1), changes.partition(1)), std::pair(std::string_view("t"), 1));
  member.seek("t", 1, 4);
  EXPECT_EQ(member.poll(kTimeoutMs).offset(0), 4);
  member.commit_offset_async("t", 1, 5, queue, 8);
  EXPECT_EQ(wait_for_results(1).count(8), 1U);
  member.close();

  ottla::Consumer manual = ottla::Consumer::create(client, "g", true);
  manual.assign({{"t", 1}});
  manual.position_async("t", 1, queue, 9);
  EXPECT_EQ(wait_for_results(1).at(9).second, 5);
  manual.seek_to_timestamp("t", 1, OTTLA_TIMESTAMP_EARLIEST);
  manual.pause("t", 1);
  EXPECT_EQ(manual.poll(100).size(), 0U);
  manual.resume("t", 1);
  EXPECT_EQ(manual.poll(kTimeoutMs).size(), 6U);
  EXPECT_THROW(manual.pause("t", 2), ottla::Error);
  EXPECT_THROW(manual.subscribe_pattern("t"), ottla::Error) << "its partitions are assigned manually";
  EXPECT_THROW(ottla::Consumer::create(client, "g", true).subscribe_pattern("("), ottla::Error);
}

TEST_F(CClient, copies_polled_batches_with_their_offsets_in_a_transaction) {
  const ottla::Producer producer(client, queue);
  for (uint64_t tag = 0; tag < 3; ++tag) producer.send("t", {.value = std::to_string(tag), .partition = 1}, tag);
  producer.flush();
  wait_for_results(3);
  auto consumer = ottla::Consumer::create(client, std::nullopt, false);
  consumer.assign({{"t", 1}});
  EXPECT_THAT([&] { (void)consumer.poll_batches(0, 0); },
              testing::ThrowsMessage<ottla::Error>(HasSubstr("at least 1")));

  ArrowArrayStream stream{};
  {
    const ottla::Batches batches = consumer.poll_batches(100, kTimeoutMs, {{"t", 1, 2}});
    EXPECT_TRUE(consumer.at_end());
    EXPECT_THAT(batches.partitions(), testing::ElementsAre(testing::FieldsAre(testing::StrEq("t"), 1, 2U, 0, 2, 3)));
    stream = batches.table("t");  // it outlives the batches
  }
  const ottla::Producer copier(client, queue, "copier", 0);
  wait_for_results(1);
  copier.begin_transaction();
  const auto table = ottla::Table::of_records(&stream);
  EXPECT_EQ(copier.send("t", table, 0), 2U);
  EXPECT_EQ(copier.send("t", table, 2), 0U);
  copier.send_group_offset_to_transaction("g", "t", 1, 2);
  copier.commit_transaction_async(2);
  wait_for_results(3);

  auto next = ottla::Consumer::create(client, "g", false);
  next.assign({{"t", 1}});
  std::vector<std::string> values;
  while (values.size() < 3) {
    const ottla::Batch batch = next.poll(kTimeoutMs);
    ASSERT_GT(batch.size(), 0U);
    for (size_t i = 0; i < batch.size(); ++i) values.emplace_back(*batch.value(i));
  }
  EXPECT_THAT(values, testing::ElementsAre("2", "0", "1"));
}

TEST(CClientSettings, are_kafkas) {
  const auto error_of =
      [](std::initializer_list<std::pair<std::string_view, std::string_view>> settings) -> std::string {
    try {
      const ottla::Client client(settings);
    } catch (const ottla::Error& error) {
      return error.what();
    }
    return "";
  };
  EXPECT_THAT(error_of({}), HasSubstr("bootstrap.servers is missing"));
  EXPECT_THAT(error_of({{"bootstrap.servers", "nonsense"}}), HasSubstr("host:port"));
  EXPECT_THAT(error_of({{"queue.buffering.max.ms", "5"}}),
              HasSubstr("Kafka's name for queue.buffering.max.ms is linger.ms"));
  EXPECT_THAT(error_of({{"bootstrap.servers", "a:1"}, {"acks", "1"}, {"enable.idempotence", "true"}}),
              HasSubstr("acks=all"));
}

TEST(CClientSettings, name_the_step_of_connecting_that_failed) {
  const auto error_of = [](const std::string& servers) -> std::string {
    try {
      ottla::Client({{"bootstrap.servers", servers}}).connect(300);
    } catch (const ottla::Error& error) {
      return error.what();
    }
    return "";
  };
  EXPECT_THAT(error_of("127.0.0.1:1"), HasSubstr("127.0.0.1:1: Connection refused"));
  const std::string address = ottla::Cluster().bootstrap_servers();  // a free one, now that this cluster is closed
  const ottla::Cluster cluster(
      {{"listeners", "PLAINTEXT://" + address}, {"advertised.listeners", "PLAINTEXT://nowhere.invalid:9092"}});
  const std::string text = error_of(address);
  EXPECT_THAT(text, HasSubstr(address + " responds, but the advertised addresses cannot be reached"));
  EXPECT_THAT(text, HasSubstr("advertises nowhere.invalid:9092"));
  EXPECT_THAT(text, HasSubstr("advertised.listeners"));
}

}  // namespace
