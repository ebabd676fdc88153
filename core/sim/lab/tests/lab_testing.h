// A lab for tests, with a topic and a producer.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "core/sim/lab/lab.h"

namespace ottla::sim {

class LabTest : public testing::Test {
 protected:
  // Three nodes, the topic "orders" with three replicas, and a producer with these options.
  void begin(uint64_t seed, const std::string& writing = "acks=all") {
    open({.seed = seed, .node_count = 3});
    execute("topic orders replication_factor=3");
    execute("producer orders every_ms=1 linger.ms=0 " + writing);
  }
  void open(const LabOptions& options) {
    auto opened = Lab::open(options);
    ASSERT_TRUE(opened.ok()) << opened.error().text;
    lab_ = std::move(opened).value();
  }
  std::string execute(std::string_view line) {
    const auto done = lab_->execute(line);
    EXPECT_TRUE(done.ok()) << line << ": " << (done.ok() ? "" : done.error().text);
    return done.ok() ? *done : std::string();
  }
  // The text of the error that the step must have.
  std::string error_of(std::string_view line) {
    const auto done = lab_->execute(line);
    EXPECT_FALSE(done.ok()) << line;
    return done.ok() ? std::string() : done.error().text;
  }
  void execute_all(const std::vector<std::string>& lines) {
    for (const std::string& line : lines) execute(line);
  }
  Table table(std::string_view line) {
    auto result = lab_->table(line);
    EXPECT_TRUE(result.ok()) << line << ": " << (result.ok() ? "" : result.error().text);
    return result.ok() ? std::move(result).value() : Table({});
  }

  static const Table::Column& column(const Table& table, std::string_view name) {
    const auto found =
        std::ranges::find_if(table.columns(), [&](const auto& candidate) { return candidate.name == name; });
    OTTLA_ASSERT(found != table.columns().end());
    return *found;
  }
  // A column of a query's result. A missing text is empty.
  std::vector<std::string> texts(std::string_view query, std::string_view name) {
    const Table result = table(query);
    const Table::Column& cells = column(result, name);
    std::vector<std::string> all;
    for (size_t i = 0; i < result.size(); ++i) {
      all.push_back(cells.text.substr(static_cast<size_t>(cells.bounds[i]),
                                      static_cast<size_t>(cells.bounds[i + 1] - cells.bounds[i])));
    }
    return all;
  }
  std::vector<int64_t> integers(std::string_view query, std::string_view name) {
    const Table result = table(query);
    return column(result, name).integers;
  }
  std::vector<double> decimals(std::string_view query, std::string_view name) {
    const Table result = table(query);
    return column(result, name).decimals;
  }
  // How many rows have a value there.
  static size_t counted(const Table& table, std::string_view name) {
    return static_cast<size_t>(std::ranges::count(column(table, name).is_set, 1));
  }
  // Equal tables give equal texts.
  static std::string text(const Table& table) {
    std::string all;
    for (const Table::Column& column : table.columns()) {
      all += std::string(column.name) + ":" + column.text;
      for (const int64_t value : column.integers) all += " " + std::to_string(value);
      for (const double value : column.decimals) all += " " + std::to_string(value);
      for (const uint8_t value : column.booleans) all += value != 0 ? "y" : "n";
      for (const uint8_t value : column.is_set) all += value != 0 ? "." : "-";
    }
    return all;
  }

  std::unique_ptr<Lab> lab_;
};

}  // namespace ottla::sim
