#include "core/foundation/base/hash_map.h"

#include <gtest/gtest.h>

#include <bit>
#include <memory>
#include <set>
#include <string>

namespace ottla {
namespace {

template <class T>
concept iterable = requires(T t) { t.begin(); };

static_assert(!iterable<HashMap<int, int>> && !iterable<HashSet<int>>, "hash containers must not be iterated");

template <class T>
concept sortable = requires(const T& t) { t.sorted_keys(); };

static_assert(sortable<HashMap<std::string, int>> && sortable<HashSet<int>>);
static_assert(!sortable<HashMap<int*, int>> && !sortable<HashSet<const char*>> &&
                  !sortable<HashSet<std::shared_ptr<int>>> && !sortable<HashMap<std::unique_ptr<int>, int>>,
              "nor one that depends on addresses");

TEST(HashMap, finds_inserted_values_and_reports_whether_a_key_was_new) {
  HashMap<std::string, int> map;
  EXPECT_TRUE(map.try_emplace("b", 2).second);
  EXPECT_FALSE(map.try_emplace("b", 3).second);
  map["a"] = 1;
  ASSERT_NE(map.find("b"), nullptr);
  EXPECT_EQ(*map.find("b"), 2);
  EXPECT_EQ(map.find("c"), nullptr);
  EXPECT_EQ(map.sorted_keys(), (std::vector<std::string>{"a", "b"}));
  EXPECT_TRUE(map.erase("a"));
  EXPECT_FALSE(map.erase("a"));
  EXPECT_EQ(map.size(), 1U);
}

TEST(HashMap, a_value_stays_in_place_while_others_are_inserted) {
  HashMap<int, int> map;
  int* first = map.try_emplace(0, 7).first;
  for (int i = 1; i < 1000; ++i) map[i] = i;
  EXPECT_EQ(first, map.find(0));
  EXPECT_EQ(*first, 7);
}

TEST(HashSet, distinguishes_new_keys_from_known_ones_and_lists_them_in_order) {
  HashSet<int> set;
  EXPECT_TRUE(set.insert(3));
  EXPECT_FALSE(set.insert(3));
  EXPECT_TRUE(set.insert(1));
  EXPECT_EQ(set.sorted_keys(), (std::vector<int>{1, 3}));
}

TEST(KeyedHash, spreads_keys_that_collide_without_a_secret) {
  constexpr uint64_t kBuckets = 85'229;
  std::set<size_t> of_numbers;
  std::set<size_t> of_ids;
  for (uint64_t at = 0; at < 1000; ++at) {
    of_numbers.insert(KeyedHash()(at * kBuckets) % kBuckets);
    of_ids.insert(KeyedHash()(Uuid{std::bit_cast<std::array<uint8_t, 16>>(std::array{at * 0x9e3779b97f4a7c15, at})}) %
                  kBuckets);
  }
  EXPECT_GT(of_numbers.size(), 500U);
  EXPECT_GT(of_ids.size(), 500U);
  EXPECT_NE(process_hash_secret(), HashSecret());
}

}  // namespace
}  // namespace ottla
