#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>

#include "core/coordinators/registry/analysis.h"
#include "core/coordinators/registry/guid.h"
#include "core/coordinators/registry/tests/registry_testing.h"
#include "core/foundation/base/tests/alloc_count_testing.h"
#include "core/foundation/model/limits/registry.h"
#include "core/foundation/model/limits/units.h"

namespace ottla::registry {
namespace {

// Whether `actual` has all that `expected` has. An object may have more members, and null stands for a missing one.
bool covers(const JsonValue* actual, const JsonValue& expected) {
  if (actual == nullptr || !expected.is_object()) {
    if (actual == nullptr || !expected.is_array())
      return (actual == nullptr ? "null" : actual->dump()) == expected.dump();
    return actual->is_array() && std::ranges::equal(actual->elements(), expected.elements(),
                                                    [](const auto& a, const auto& b) { return covers(&a, b); });
  }
  return std::ranges::all_of(expected.members(),
                             [&](const auto& member) { return covers(actual->find(member.name), member.value); });
}

// Each line is "METHOD TARGET BODY => EXPECTED", with ' for ". A body that is no object is a schema's text. EXPECTED is
// an error code after '!', JSON, or "ok". The line "restart" compacts the log and loads it again.
class Registry : public testing::Test {
 protected:
  void play(std::string script) {
    std::ranges::replace(script, '\'', '"');
    std::istringstream lines(script);
    for (std::string line; std::getline(lines >> std::ws, line);) {
      if (line == "restart") {
        registry_ = registry_->restarted();
        continue;
      }
      const size_t arrow = line.find(" => ");
      std::istringstream words(line.substr(0, arrow));
      std::string method, target, body, expected = line.substr(arrow + 4);
      std::getline(words >> method >> target >> std::ws, body);
      if (!body.empty() && body[0] != '{') body = R"({"schema":")" + body + "\"}";
      const HttpResponse response = registry_->send(method, target, body);
      const bool is_error = expected[0] == '!';
      const int status = is_error ? std::stoi(expected.substr(1, 3)) : 200;
      if (is_error) expected = R"({"error_code":)" + expected.substr(1) + "}";
      const JsonValue actual = parse_json(response.body).value_or(JsonValue::of_string(response.body));
      EXPECT_TRUE(response.status == status && (expected == "ok" || covers(&actual, parse_json(expected).value())))
          << line.substr(0, 300) << "\n  answered " << response.status << " " << response.body.substr(0, 600);
    }
  }
  void allow(std::set<std::pair<AclOperation, std::string>> allowed) {
    registry_->permissions.allows_all = false;
    registry_->permissions.allowed = std::move(allowed);
  }
  static std::string referring(const std::string& text, const std::string& subject, int version = 1) {
    return "{'schema':'" + text + "','references':[{'name':'n','subject':'" + subject +
           "','version':" + std::to_string(version) + "}]}";
  }

  std::unique_ptr<TestRegistry> registry_ = std::make_unique<TestRegistry>();
};

TEST(Guid, is_the_md5_of_rfc_1321) {
  EXPECT_EQ(guid_text(md5("")), "d41d8cd9-8f00-b204-e980-0998ecf8427e");
  EXPECT_EQ(guid_text(md5(std::string(55, 'a'))), "ef1772b6-dff9-a122-3585-52954ad0df65");
  EXPECT_EQ(guid_text(md5(std::string(56, 'a'))), "3b0c8ac7-03f8-28b0-4c6c-197006d17218");
  EXPECT_EQ(guid_text(md5(std::string(200, 'a'))), "887f30b4-3b28-67f4-a9ac-cceee7d16e6c");
  EXPECT_EQ(parse_guid("D41D8CD9-8f00-b204-e980-0998ecf8427e"), md5(""));
  EXPECT_FALSE(parse_guid("d41d8cd9"));
}

TEST_F(Registry, gives_one_id_to_one_schema) {
  play(R"(
    POST /subjects/s/versions a, b => {'id':1,'version':1,'schema':'a,b','guid':'b345e1dc-09f2-0fde-fdea-469f09167892'}
    POST /subjects/s/versions a ,b => {'id':1,'version':1}
    POST /subjects/t%2Fu/versions a,b => {'id':1,'version':1,'subject':'t/u'}
    POST /subjects/s/versions {'schema':'a','schemaType':null,'id':-1,'version':0,'more':1} => {'id':2,'version':2}
    POST /subjects/s/versions {'schema':'a,c?','version':4} => !42201
    POST /subjects/s/versions {'schema':'a,c?','version':3} => {'id':3}
    POST /subjects/j/versions {'schema':'a,b','schemaType':'JSON'} => {'id':4}
    restart
    GET /schemas/guids/b345e1dc-09f2-0fde-fdea-469f09167892 => {'schemaType':'AVRO','id':1}
    GET /schemas/ids/1 => {'schema':'a,b','references':null}
    GET /schemas/ids/1/schema => 'a,b'
    GET /schemas/ids/1/subjects => ['s','t/u']
    GET /schemas/ids/1/versions?offset=1 => [{'subject':'t/u','version':1}]
    GET /subjects => ['j','s','t/u']
    GET /subjects?subjectPrefix=t => ['t/u']
    GET /subjects/s/versions?offset=1&limit=1 => [2]
    GET /subjects/s/versions/-1 => {'version':3}
    GET /subjects/s/versions/2/schema => 'a'
    GET /schemas?latestOnly=True => [{'id':4},{'id':3},{'id':1}])");
  const Uuid other = registry_->state.find("j", 1)->guid;
  play("GET /schemas/guids/" + guid_text(other) + " => {'schemaType':'JSON','id':4}");
  const State::Counts counts = registry_->state.counts();
  EXPECT_EQ(std::tuple(counts.subjects, counts.versions, counts.schemas), std::tuple(3u, 5u, 4u));
}

TEST_F(Registry, refuses_with_the_codes_that_clients_know) {
  play(R"(
    POST /subjects/s/versions a => ok
    GET /nowhere => !404
    PUT /subjects => !405
    GET /subjects/%zz/versions => !400
    GET /subjects?limit=few => !400
    POST /subjects/s/versions { => !400
    GET /subjects/t/versions => !40401
    GET /subjects/s/versions/2 => !40402
    GET /schemas/ids/2 => !40403
    GET /schemas/guids/2 => !40403
    POST /subjects/t a => !40401
    POST /subjects/s b => !40403
    POST /subjects/s a! => !42201
    POST /subjects/s/versions {} => !42201
    POST /subjects/s/versions {'schema':'a','schemaType':'XML'} => !42201
    GET /subjects/s/versions/0 => !42202
    PUT /config {'compatibility':'SOME'} => !42203
    PUT /config {'defaultRuleSet':{}} => !42203
    PUT /mode {'mode':'FORWARD'} => !42204
    POST /subjects/a%00/versions a => !42208
    POST /subjects/:.c:/versions a => !42208
    GET /associations/resources/-/s => []
    GET /v1/metadata/id => {'scope':{'clusters':{'kafka-cluster':'cluster'}}})");
  play("POST /subjects/s/versions " + std::string(limits::kSchemaSizeMax + 1, 'a') + " => !42209");
}

TEST_F(Registry, checks_each_level) {
  // The versions are "a,b?" and "b?,c?". These are the schemas of one field that each level refuses.
  const std::map<std::string, std::string> refused = {{"NONE", ""},
                                                      {"BACKWARD", "x"},
                                                      {"BACKWARD_TRANSITIVE", "xc"},
                                                      {"FORWARD", ""},
                                                      {"FORWARD_TRANSITIVE", "xcb"},
                                                      {"FULL", "x"},
                                                      {"FULL_TRANSITIVE", "xcb"}};
  for (const auto& [level, fields] : refused) {
    for (const char field : {'x', 'c', 'b'}) {
      const std::string subject = level + field;
      const bool is_refused = fields.find(field) != std::string::npos;
      play("POST /subjects/" + subject + "/versions a,b? => ok\nPOST /subjects/" + subject + "/versions b?,c? => ok\n" +
           "PUT /config/" + subject + " {'compatibility':'" + level + "'} => ok\n" + "POST /compatibility/subjects/" +
           subject + "/versions " + field + " => {'is_compatible':" + (is_refused ? "false" : "true") + "}\n" +
           "POST /subjects/" + subject + "/versions " + field + " => " + (is_refused ? "!40901" : "ok"));
    }
  }
  play(R"(
    POST /subjects/s/versions a => ok
    POST /compatibility/subjects/s/versions/1?verbose=true b => {'messages':['the new schema cannot read what version 1 writes: the writer lacks the field \'b\'; give it a \u0027?\u0027']}
    POST /compatibility/subjects/s/versions/2 b => !40402
    POST /compatibility/subjects/new/versions/latest b => {'is_compatible':true}
    POST /subjects/s/versions {'schema':'a','schemaType':'JSON'} => !40901
    PUT /config {'compatibility':'forward'} => {'compatibility':'FORWARD'}
    POST /subjects/s/versions b => !40901
    PUT /config/s {'compatibility':'NONE'} => ok
    POST /subjects/s/versions {'schema':'a','schemaType':'JSON'} => {'version':2})");
}

TEST_F(Registry, finds_a_schema_by_its_meaning) {
  play(R"(
    POST /subjects/s/versions b,a => {'id':1}
    POST /subjects/s a,b => {'id':1,'schema':'b,a'}
    POST /subjects/s?normalize=true a,b => {'id':1}
    POST /subjects/s/versions?normalize=true a,b => {'id':1}
    POST /subjects/s {'schema':'a,b','schemaType':'JSON'} => !40403
    POST /subjects/s/versions a,b => {'id':2}
    PUT /config {'normalize':true} => ok
    POST /subjects/t/versions d,c => {'schema':'c,d'}
    POST /subjects/p/versions?format=serialized {'schema':'p','schemaType':'PROTOBUF'} => {'id':4,'schema':' p'}
    GET /schemas/ids/4?format=serialized => {'schema':' p'}
    GET /subjects/p/versions/1?format=serialized => {'schema':' p'}
    GET /schemas/ids/1?format=serialized => {'schema':'b,a'})");
}

TEST_F(Registry, refuses_a_flawed_schema_only_when_it_normalizes) {
  play(R"(
    POST /subjects/s/versions?normalize=true flaw => !42201
    POST /subjects/s/versions flaw => {'id':1}
    POST /subjects/s/versions?normalize=true flaw => {'id':1})");
}

TEST_F(Registry, deletes_softly_first_and_never_reuses_an_id) {
  play(R"(
    POST /subjects/s/versions a => {'id':1}
    POST /subjects/s/versions a,b? => {'id':2}
    PUT /config/s {'compatibility':'FULL'} => ok
    DELETE /subjects/s/versions/1?permanent=true => !40407
    DELETE /subjects/s/versions/1 => 1
    DELETE /subjects/s/versions/1 => !40406
    GET /subjects/s/versions/1 => !40402
    GET /subjects/s/versions/1?deleted=true => {'id':1,'deleted':true}
    GET /subjects?deletedOnly=true => []
    POST /subjects/s a => !40403
    POST /subjects/s?deleted=true a => {'version':1}
    POST /subjects/s/versions a => {'id':1,'version':3}
    GET /subjects/s/versions?deleted=true => [2,3]
    DELETE /subjects/s?permanent=true => !40405
    DELETE /subjects/s => [2,3]
    restart
    DELETE /subjects/s => !40404
    GET /subjects => []
    GET /subjects?deletedOnly=true => ['s']
    GET /schemas/ids/2 => {'schema':'a,b?'}
    GET /config/s => {'compatibilityLevel':'FULL'}
    DELETE /subjects/s?permanent=true => [2,3]
    restart
    GET /schemas/ids/2 => !40403
    GET /config/s => !40408
    POST /subjects/s/versions c => {'id':3,'version':1}
    restart
    GET /subjects/s/versions => [1])");
}

TEST_F(Registry, keeps_what_is_referenced) {
  play("POST /subjects/s/versions " + referring("a", "base") + " => !42201\nPOST /subjects/base/versions b => ok\n" +
       "POST /subjects/s/versions " + referring("a", "base", -1) +
       R"( => {'references':[{'version':1}],'guid':'dc8c743c-d423-0582-69e8-73cca7bd88bc'}
    POST /subjects/s a,b => {'id':2}
    POST /compatibility/subjects/s/versions b => {'is_compatible':true}
    GET /subjects/base/versions/1/referencedby => [2]
    DELETE /subjects/base => !42206
    DELETE /subjects/base/versions/1 => !42206
    DELETE /subjects/s => ok
    DELETE /subjects/base => ok
    DELETE /subjects/base?permanent=true => !42206
    POST /subjects/base/versions b => {'id':1,'version':2}
    GET /subjects/base/versions?deleted=true => [1,2])");
}

TEST_F(Registry, bounds_references) {
  play("POST /subjects/r0/versions a => ok");
  for (size_t depth = 1; depth <= limits::kSchemaReferenceDepthMax + 1; ++depth) {
    play("POST /subjects/r" + std::to_string(depth) + "/versions " + referring("a", "r" + std::to_string(depth - 1)) +
         (depth <= limits::kSchemaReferenceDepthMax ? " => ok" : " => !42201"));
  }
  registry_->replay({R"({"keytype":"SCHEMA","subject":"loop","version":1})",
                     R"({"id":99,"schema":"a","references":[{"name":"n","subject":"loop","version":1}]})"});
  play("POST /subjects/s/versions " + referring("a", "loop") + " => !42201\nPOST /subjects/loop/versions a => !40901");
}

TEST_F(Registry, obeys_modes_and_imports) {
  play(R"(
    POST /subjects/s/versions a => {'id':1}
    GET /mode/s => !40409
    PUT /mode {'mode':'READONLY'} => {'mode':'READONLY'}
    POST /subjects/s/versions a  => {'id':1}
    POST /subjects/s/versions a! => !42205
    DELETE /subjects/s => !42205
    PUT /config/s {'compatibility':'NONE'} => !42205
    PUT /mode/s {'mode':'READWRITE'} => ok
    POST /subjects/s/versions {'schema':'a,b?','id':7} => !42205
    PUT /mode {'mode':'READONLY_OVERRIDE'} => ok
    POST /subjects/s/versions a,b? => !42205
    DELETE /mode => {'mode':'READONLY_OVERRIDE'}
    PUT /mode/s {'mode':'IMPORT'} => !42205
    PUT /mode/s?force=true {'mode':'IMPORT'} => ok
    POST /subjects/s/versions z => !42205
    POST /subjects/s/versions {'schema':'z, y','id':70,'version':9} => {'id':70,'version':9,'schema':'z, y'}
    POST /subjects/s/versions {'schema':'x','id':7,'version':4,'guid':'ef1772b6-dff9-a122-3585-52954ad0df65'} => {'id':7,'guid':'ef1772b6-dff9-a122-3585-52954ad0df65'}
    POST /subjects/s/versions {'schema':'w','id':8,'guid':'ef1772b6-dff9-a122-3585-52954ad0df65'} => !42205
    POST /subjects/s/versions {'schema':'w','id':7,'version':5} => !42205
    POST /subjects/s/versions {'schema':'w','id':8,'version':4} => !42205
    DELETE /mode/s => {'mode':'IMPORT'}
    restart
    POST /subjects/s/versions z => {'id':71,'version':10}
    GET /schemas/guids/ef1772b6-dff9-a122-3585-52954ad0df65 => {'schema':'x'})");
}

TEST_F(Registry, separates_contexts) {
  play(R"(
    POST /subjects/base/versions a => {'id':1}
    POST /subjects/:.c:base/versions b => {'id':1}
    POST /contexts/.c/subjects/s/versions )" +
       referring("s", "base") + R"( => {'id':2,'subject':':.c:s'}
    POST /subjects/:.:s/versions )" +
       referring("s", "base") + R"( => {'id':2,'subject':'s'}
    GET /schemas/ids/1?subject=:.c:other => {'schema':'b'}
    GET /contexts/c/schemas/ids/1 => {'schema':'b'}
    GET /schemas/ids/1?subject=base => {'schema':'a'}
    GET /contexts => ['.','.c']
    GET /contexts?contextPrefix=.c => ['.c']
    DELETE /contexts/.c => !42211
    DELETE /contexts/.d => ok
    GET /subjects => [':.c:base',':.c:s','base','s']
    GET /subjects?subjectPrefix= => ['base','s']
    GET /subjects?subjectPrefix=:*:b => [':.c:base','base']
    GET /contexts/.c/subjects => [':.c:base',':.c:s']
    PUT /contexts/.c/config {'compatibility':'NONE'} => ok
    GET /config/:.c:s?defaultToGlobal=true => {'compatibilityLevel':'NONE'}
    GET /config/s?defaultToGlobal=true => {'compatibilityLevel':'BACKWARD'})");
  const Uuid guid = registry_->state.find(":.c:s", 1)->guid;
  EXPECT_NE(guid, registry_->state.find("s", 1)->guid);
  play("GET /schemas/guids/" + guid_text(guid) + " => {'id':null,'references':[{'subject':':.c:base'}]}\n" +
       "GET /schemas/guids/" + guid_text(guid) + "/ids => [{'context':'.c','id':2}]");
}

TEST_F(Registry, keeps_configs_and_metadata) {
  play(R"(
    PUT /config/other {'alias':'s'} => {'alias':'s','compatibility':null}
    PUT /config/other {'normalize':false} => ok
    GET /config/other => {'alias':'s','normalize':false,'compatibilityLevel':'BACKWARD'}
    POST /subjects/other/versions {'schema':'a','metadata':{'properties':{'v':'1','u':'0'},'tags':{}},'ruleSet':{'domainRules':[{'name':'r'}]}} => {'subject':'s','id':1}
    POST /subjects/s/versions {'schema':'a','metadata':{'properties':{'u':'0','v':'1'}}} => {'id':1}
    POST /subjects/s/versions a => {'id':1}
    POST /subjects/s a => {'id':1}
    POST /subjects/s/versions a,b? => {'id':2,'ruleSet':{'domainRules':[{'name':'r'}]}}
    PUT /config/s {'compatibilityGroup':'v'} => ok
    POST /subjects/s/versions c => !40901
    POST /subjects/s/versions {'schema':'c','metadata':{'properties':{'v':'2'}},'ruleSet':{}} => {'id':3,'ruleSet':null}
    GET /subjects/s/metadata?key=v&value=1&key=u&value=0 => {'version':2}
    GET /subjects/s/metadata?key=v&value=3 => !40403
    DELETE /config/other => {'alias':'s'}
    GET /subjects/other/versions => !40401)");
}

TEST_F(Registry, reads_a_dump_of_confluent) {
  const TestRegistry::Record dump[] = {
      {R"({"keytype":"NOOP","magic":0})", {}},
      {R"({"keytype":"CONTEXT","tenant":"default","context":".c","magic":0})", R"({"context":".c"})"},
      {R"({"magic":1,"version":1,"subject":"s","keytype":"SCHEMA"})",
       R"({"id":5,"schema":"no schema!","deleted":false})"},
      {R"({"keytype":"SCHEMA","subject":"s","version":2,"magic":1})", R"({"id":6,"schema":"a"})"},
      {R"({"keytype":"SCHEMA","subject":"t","version":1,"magic":1})", R"({"id":7,"schema":"b","deleted":true})"},
      {R"({"keytype":"SCHEMA","subject":"u","version":1,"magic":1})", R"({"id":8,"schema":"c"})"},
      {R"({"subject":"u","keytype":"SCHEMA","magic":1,"version":1})", {}},
      {R"({"keytype":"DELETE_SUBJECT","subject":"s","magic":0})", R"({"subject":"s","version":1})"},
      {R"({"keytype":"CLEAR_SUBJECT","subject":"t","magic":0})", R"({"subject":"t"})"},
      {R"({"keytype":"CONFIG","subject":null,"magic":0})", R"({"compatibilityLevel":"FULL"})"}};
  for (const auto& record : dump) EXPECT_TRUE(registry_->replay(record)) << record.first;
  EXPECT_FALSE(registry_->replay({R"({"keytype":"NEWER"})", "{}"}));
  play(R"(
    GET /schemas?deleted=true => [{'id':5,'deleted':true,'schema':'no schema!'},{'id':6,'schemaType':'AVRO','deleted':null}]
    GET /config => {'compatibilityLevel':'FULL'}
    POST /subjects/v/versions v => {'id':9})");
}

TEST_F(Registry, bounds_the_metadata_that_a_search_in_a_subject_parses) {
  const std::string padding(limits::kSchemaMetadataSizeMax - 100, 'x');
  const auto add = [&](const std::string& subject, size_t number) {
    const std::string body = R"({"schema":"a","metadata":{"properties":{"v":")" + std::to_string(number) + padding;
    return registry_->send("POST", "/subjects/" + subject + "/versions", body + "\"}}}").status;
  };
  const size_t count = limits::kSubjectMetadataSizeMax / limits::kSchemaMetadataSizeMax;
  for (size_t number = 0; number < count; ++number) ASSERT_EQ(add("s", number), 200);
  EXPECT_EQ(add("s", count), 422);
  EXPECT_EQ(add("t", count), 200);
}

TEST_F(Registry, decides_again_after_a_job) {
  const std::string padding(limits::kRegistryInlineBodySizeMax, ' ');
  play("POST /subjects/s/versions a,b => ok");
  Call call = TestRegistry::call("POST", "/subjects/s/versions", R"({"schema":"b)" + padding + "\"}");
  for (int job = 0; job < 3; ++job) {  // for the body, the schema and the check
    const Call::Step step = call.advance(registry_->state, registry_->permissions);
    ASSERT_TRUE(step.work);
    step.work(nullptr);
  }
  play("POST /subjects/s/versions a => {'version':2}");
  EXPECT_EQ(registry_->finish(call).status, 409);
  EXPECT_EQ(registry_->job_count, 1);
}

TEST_F(Registry, leaves_even_a_short_schema_of_a_real_format_to_a_job) {
  struct RealParser final : SchemaParser {
    [[nodiscard]] Result<SchemaPtr, std::string> parse(SchemaType type, std::string_view text,
                                                       std::span<const ResolvedReference> references,
                                                       SchemaBudget& budget) const override {
      return toy_parser().parse(type, text, references, budget);
    }
  };
  RealParser parser;
  Timeline timeline;
  Environment environment(parser);
  State state(timeline, environment);
  Call call = TestRegistry::call("POST", "/subjects/s/versions", R"({"schema":"a"})");
  const Call::Step step = call.advance(state, registry_->permissions);
  ASSERT_TRUE(step.work);
  step.work(nullptr);
  EXPECT_EQ(call.advance(state, registry_->permissions).response.status, 200);
}

TEST_F(Registry, forgets_what_is_rolled_back) {
  play("POST /subjects/base/versions a => ok\nPOST /subjects/s/versions " + referring("s", "base") + " => ok");
  const auto link = [&] {
    Analysis analysis;
    analysis.begin(registry_->state);
    return analysis.parse(*registry_->state.find("s", 1));
  };
  SchemaBudget unlimited;
  Workspace workspace(toy_parser(), unlimited);
  const ParsePtr before = link();
  registry_->timeline.roll_back(Offset(0));
  EXPECT_EQ(registry_->state.counts().size, 0u);
  play("POST /subjects/base/versions b => {'id':1}\nPOST /subjects/s/versions " + referring("s", "base") + " => ok");
  EXPECT_EQ(workspace.get(*before)->schema->meaning(), "a,s,");
  EXPECT_EQ(workspace.get(*link())->schema->meaning(), "b,s,");
}

std::string many_fields(int count) {
  std::string text = "f?";
  for (int at = 0; at < count; ++at) text += ",f" + std::to_string(at) + "?";
  return text;
}

TEST_F(Registry, keeps_parsed_versions_within_the_memory_budget) {
  play("PUT /config {'compatibility':'NONE'} => ok\nPOST /subjects/base/versions " + many_fields(1000) + " => ok");
  for (int at = 1; at <= 60; ++at)
    play("POST /subjects/s/versions " + referring("a,b" + std::to_string(at), "base") + " => ok");
  const MemoryBudget memory(8 * limits::kMiB);
  registry_ = registry_->restarted(memory);
  const AllocCount count;
  play("POST /subjects/s " + referring("b7,a", "base") + " => {'version':7}\nPOST /subjects/s c => !40403");
  for (int at = 1; at <= 60; ++at)
    play("POST /compatibility/subjects/s/versions/1 " + referring("c", "base") + " => ok");
  EXPECT_LT(static_cast<size_t>(count.peak_size()), memory.of(MemoryShare::schemas)) << "the attack succeeded";
  EXPECT_LE(static_cast<size_t>(count.size()), registry_->environment.cache.size());

  // What does not fit a job is still served, and is not taken for invalid or for different.
  registry_ = registry_->restarted(MemoryBudget(limits::kMiB));
  play("GET /subjects/s/versions/60 => ok\nPOST /subjects/s c => !42209");
}

TEST_F(Registry, keeps_parsed_versions_only_while_the_cache_has_room) {
  ParsedSchemas cache(1000);
  ParsedList all;
  for (size_t at = 0; at < 5; ++at) {
    all.push_back(std::make_shared<Parsed>(Parsed{.content = {}, .size = 300}));
    EXPECT_EQ(cache.add({all[at]}), at < 3 ? ParsedList() : ParsedList{all[at - 3]}) << "the attack succeeded";
  }
  EXPECT_EQ(cache.size(), 900U);
}

TEST_F(Registry, refuses_to_store_more_than_its_share) {
  for (const std::string kind : {"small", "long", "references", "properties", "config"}) {
    registry_ = std::make_unique<TestRegistry>(MemoryBudget(8 * limits::kMiB));
    play("POST /subjects/base/versions a => ok");
    std::string more;
    for (int at = 0; at < 100; ++at) more += "'p" + std::to_string(at) + "':'v',";
    int status = 200;
    for (int at = 0; at < 2000 && status == 200; ++at) {
      const std::string name = std::string(kind == "long" ? 900 : 1, 's') + std::to_string(at);
      std::string body = kind == "references" ? referring(name, "base") : "{'schema':'" + name + "'}";
      if (kind == "properties") body.insert(1, "'metadata':{'properties':{" + more + "'q':'v'}},");
      std::ranges::replace(body, '\'', '"');
      status = kind == "config" ? registry_->send("PUT", "/config/" + name, "{}").status
                                : registry_->send("POST", "/subjects/" + name + "/versions", body).status;
    }
    EXPECT_EQ(status, 422) << "the attack succeeded: " << kind;

    Timeline timeline;
    timeline.commit(Offset(INT64_MAX));
    State state(timeline, registry_->environment);
    const AllocCount count;
    for (const auto& [key, value] : registry_->log) state.replay(BytesView::of(key), BytesView::of(*value));
    const auto held = static_cast<size_t>(count.size());
    EXPECT_GE(state.counts().memory_size, held) << kind;
    EXPECT_LE(state.counts().memory_size, 2 * held) << kind;
  }
}

TEST_F(Registry, gets_the_memory_of_deleted_schemas_back) {
  play(R"(
    POST /subjects/s/versions a => ok
    POST /subjects/t/versions a => ok
    PUT /config/s {'compatibilityGroup':'g'} => ok
    DELETE /subjects/s/versions/1 => ok
    DELETE /subjects/t => ok
    DELETE /subjects/s?permanent=true => ok
    DELETE /subjects/t?permanent=true => ok)");
  registry_->timeline.commit(Offset(std::ssize(registry_->log)));
  EXPECT_EQ(registry_->state.counts().memory_size, 0U);
  EXPECT_EQ(registry_->environment.contents_size->load(), 0U);
}

TEST_F(Registry, gives_the_checks_of_a_request_one_budget) {
  play("PUT /config {'compatibility':'BACKWARD_TRANSITIVE'} => ok");
  for (int at = 0; at < 10; ++at) play("POST /subjects/s/versions slow,a" + std::to_string(at) + "? => ok");
  play("POST /subjects/s/versions slow => !42209\nPOST /compatibility/subjects/s/versions/1 slow => ok");
}

TEST_F(Registry, bounds_the_versions_that_a_turn_visits) {
  for (int at = 0; at < 100; ++at) play("POST /subjects/base/versions a" + std::to_string(at) + "? => ok");
  std::string references;
  for (int at = 0; at < 500; ++at) references += ",{'name':'n','subject':'base','version':-1}";
  play("POST /subjects/s/versions {'references':[" + references.substr(1) + "],'schema':'b'} => !42209");
}

TEST_F(Registry, writes_a_long_list_of_schemas_in_a_job) {
  play("POST /subjects/s/versions " + std::string(limits::kRegistryInlineListSizeMax, 'a') + " => ok");
  registry_->job_count = 0;
  play("GET /schemas => [{'id':1}]");
  EXPECT_EQ(registry_->job_count, 1);
}

TEST_F(Registry, limits_the_versions_of_a_subject) {
  for (size_t number = 1; number <= limits::kSubjectVersionsMax; ++number) {
    registry_->replay(
        {R"({"keytype":"SCHEMA","subject":"s","version":)" + std::to_string(number) + "}", R"({"id":1,"schema":"a"})"});
  }
  play("POST /subjects/s/versions a,b? => !42209\nDELETE /subjects/s => ok\nDELETE /subjects/s?permanent=true => ok");
}

TEST_F(Registry, refuses_what_a_web_page_can_send) {
  const auto status = [&](std::vector<HttpField> headers) {
    Call call({"POST", "/subjects/s/versions", std::move(headers), R"({"schema":"a"})"}, "");
    return registry_->finish(call).status;
  };
  for (const char* type : {"text/plain", "Text/Plain;application/json", "application/x-www-form-urlencoded", ""}) {
    EXPECT_EQ(status({{"content-type", type}}), 415) << "a web page could send " << type;
  }
  EXPECT_EQ(status({{"origin", "http://example.com"}}), 415);
  EXPECT_EQ(status({{"content-type", "Application/JSON; charset=utf-8"}}), 200);
  EXPECT_EQ(status({}), 200);
}

TEST_F(Registry, needs_the_permission_for_each_change) {
  using enum AclOperation;
  play("POST /subjects/secret/versions a => ok\nPUT /config/door-key {'alias':'secret'} => ok");
  allow({{write, "t"},
         {write, "door"},
         {alter_configs, "c"},
         {remove, "d"},
         {describe, "secret"},
         {alter_configs, ":.c:"}});
  play(R"(
    POST /subjects/t-value/versions a => ok
    POST /subjects/t-key/versions a => ok
    POST /subjects/secret/versions a => !40301
    POST /subjects/:.c:t-value/versions a => !40301
    POST /subjects/door-key/versions a,b? => !40301
    DELETE /subjects/t-value => !40301
    DELETE /subjects/t-value/versions/1 => !40301
    DELETE /subjects/d-value => !40401
    PUT /config/t-value {'compatibility':'NONE'} => !40301
    PUT /config/c-value {'compatibility':'NONE'} => ok
    PUT /config/c-value {'alias':'hidden'} => !40301
    PUT /config {'compatibility':'NONE'} => !40301
    PUT /config/:.c: {'compatibility':'NONE'} => !40301
    DELETE /mode => !40301
    GET /config => ok
    PUT /mode/c {'mode':'READONLY'} => ok
    PUT /mode/c {'mode':'IMPORT'} => !40301)");
  registry_->permissions.allows_cluster = true;
  play("PUT /mode?force=true {'mode':'IMPORT'} => ok");
  registry_->permissions.allows_cluster = false;
  play("POST /subjects/t/versions {'schema':'b','id':9} => !40301");
}

TEST_F(Registry, shows_only_what_the_caller_may_read) {
  play(
      "POST /subjects/base/versions a => ok\nPOST /subjects/base/versions a,x? => {'id':2}\n"
      "POST /subjects/middle/versions " +
      referring("m", "base") + " => ok\nPOST /subjects/t-value/versions " + referring("t", "middle") +
      " => {'id':4}\nPOST /subjects/copy/versions " + referring("t", "middle") +
      " => {'id':4}\nPOST /subjects/:.c:s/versions a => ok");
  allow({{AclOperation::describe, "t"}, {AclOperation::write, "t"}});
  play(R"(
    GET /subjects => ['t-value']
    GET /schemas => [{'id':4}]
    GET /contexts => ['.']
    GET /schemas/ids/4/subjects => ['t-value']
    GET /schemas/ids/1 => {'schema':'a'}
    GET /subjects/base/versions/1 => {'schema':'a'})");
  EXPECT_EQ(registry_->permissions.logged_denial_count, 0);
  play(R"(
    GET /schemas/ids/2 => !40301
    GET /schemas/ids/2/versions => !40301
    GET /schemas/guids/0aa2a46d-5c77-9384-0335-bdb9527ec56e => !40301
    GET /subjects/base/versions/2 => !40301
    GET /subjects/base/versions/latest/schema => !40301
    GET /subjects/unknown/versions/1 => !40301
    GET /subjects/base/versions => !40301
    GET /config/base => !40301
    POST /subjects/base a => !40301
    POST /compatibility/subjects/base/versions a => !40301
    POST /subjects/t-key/versions )" +
       referring("k", "base", 2) + " => !40301");
  EXPECT_EQ(registry_->permissions.logged_denial_count, 11);
}

}  // namespace
}  // namespace ottla::registry
