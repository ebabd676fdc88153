#include <gtest/gtest.h>

#include "cluster/clients/mirror/archive/format.h"

namespace ottla::mirror {
namespace {

// Archives that users have must stay readable.
template <class File>
void expect_golden(const std::string& text) {
  File file;
  decode(text, file);
  EXPECT_EQ(encode(file), text + "\n");
  for (size_t size = 0; size < text.size(); ++size) {
    File cut;
    EXPECT_THROW(decode(text.substr(0, size), cut), Error) << size;
  }
}

TEST(ArchiveFormat, reads_and_writes_version_1) {
  expect_golden<Manifest>(
      R"({"format":1,"clusterId":"c","begun":1798135200000,"complete":true,"topics":1,"offsets":3,"groups":2,"addedBytes":80,"problems":["p"],)"
      R"("state":{"key":"metadata/20261224T180000.100Z-w-3-state.json","size":5,"crc32c":4000000000},"schemas":null,)"
      R"("indexes":[{"key":"metadata/20261224T180000.090Z-w-2-index.json","size":6,"crc32c":7,"extents":1}]})");
  expect_golden<Manifest>(
      R"({"format":1,"clusterId":"c","foundingId":"AQAAAAAAAAAAAAAAAAAAAA","otherTopicIds":["AgAAAAAAAAAAAAAAAAAAAA"],)"
      R"("begun":1,"complete":true,"topics":1,"offsets":0,"groups":0,"addedBytes":0,"problems":[],)"
      R"("state":{"key":"metadata/20261224T180000.100Z-w-3-state.json","size":5,"crc32c":4},"schemas":null,"indexes":[]})");
  expect_golden<Index>(
      R"({"format":1,"objects":[{"key":"objects/20261224T180000.050Z-w-1-t.batches","size":80,"crc32c":9,"topic":"t",)"
      R"("generation":1798135200000,"extents":[[0,2,5,80]]}]})");
  expect_golden<ArchivedState>(
      R"({"format":1,"topics":[{"name":"t","id":"AQAAAAAAAAAAAAAAAAAAAA","generation":1798135200000,"origin":1,"renewedAt":2,"size":80,"firstSize":80,)"
      R"("mayLackTombstones":true,"missingSince":3,"settings":{"retention.ms":"5"},)"
      R"("partitions":[{"start":2,"end":5,"completeAt":1798135200000,"last":[2,11,5,12],"stopped":"why"}]}],)"
      R"("groups":[{"name":"g","share":false,"offsets":[["t",0,4,"note"]]}],"acls":[[2,"t",3,"User:a","*",3,3]],)"
      R"("quotas":[{"entity":{"user":null},"quotas":{"producer_byte_rate":100}}],"users":["a"]})");
}

TEST(ArchiveFormat, refuses_keys_outside_its_folders_and_extents_beyond_their_object) {
  const auto index_with = [](const std::string& key, int size) {
    Index index;
    decode(R"({"format":1,"objects":[{"key":")" + key +
               R"(","size":8,"crc32c":9,"topic":"t","generation":1,"extents":[[0,2,5,)" + std::to_string(size) +
               "]]}]}",
           index);
  };
  EXPECT_NO_THROW(index_with("objects/20261224T180000.050Z-a", 8));
  EXPECT_THROW(index_with("objects/20261224T180000.050Z-a", 9), Error);
  EXPECT_THROW(index_with("objects/20261224T180000.050Z/../../../etc/passwd", 8), Error);
  EXPECT_THROW(index_with("objects/20261324T180000.050Z-a", 8), Error);
}

}  // namespace
}  // namespace ottla::mirror
