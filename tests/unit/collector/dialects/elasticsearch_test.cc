#include "collector/dialects/elasticsearch.h"

#include "tests/unit/collector/dialects/dialect_fixture.h"

namespace carillon {
namespace {

using ElasticsearchTest = DialectTest;

TestRequest Bulk(std::string body, std::string target = "POST /_bulk") {
  return TestRequest(
      target,
      {{"Authorization", "ApiKey k1"},
       {"Content-Type", "application/vnd.elasticsearch+x-ndjson; compatible-with=9"}},
      std::move(body));
}

TEST_F(ElasticsearchTest, TakesIndexAndCreate) {
  const TestRequest request = Bulk(
      "{\"create\":{\"_index\":\"logs\",\"_id\":\"a\"}}\n"
      "{\"@timestamp\":\"2023-11-14T22:13:20Z\",\"n\":1.0}\n"
      "{ \"index\" : {} }\r\n{\"@timestamp\":1700000000123, \"n\":2}\n",
      "POST /other/_bulk");
  ASSERT_TRUE(Send(request).ok());
  EXPECT_EQ(dialect_, "elasticsearch");
  EXPECT_EQ(key_, "k1");
  ASSERT_EQ(events_.size(), 2u);
  EXPECT_EQ(Stream(0), "logs");
  EXPECT_EQ(Id(0), "a");
  EXPECT_EQ(Time(0), 1700000000000000);
  EXPECT_EQ(Json(0), R"({"@timestamp":"2023-11-14T22:13:20Z","n":1.0})");
  EXPECT_EQ(Stream(1), "other");
  EXPECT_EQ(Id(1), "");
  EXPECT_EQ(Time(1), 1700000000123000);
  EXPECT_EQ(Json(1), R"({"@timestamp":1700000000123,"n":2})");
  const EdgeAnswer answer = Answer(request);
  EXPECT_EQ(answer.headers.at(0).first, "X-Elastic-Product");
  EXPECT_EQ(answer.body,
            R"({"took":0,"errors":false,"items":[{"create":{"_index":"logs","_id":"a",)"
            R"("_version":1,"result":"created","status":201}},{"index":{"_index":"other","_id":"",)"
            R"("_version":1,"result":"created","status":201}}]})");
}

// Fluent Bit with a pipeline; Vector, which keeps its own name for the time.
TEST_F(ElasticsearchTest, TakesASlashBehindThePathAndATimestampWithoutItsSign) {
  ASSERT_TRUE(Send(TestRequest("POST /_bulk/?pipeline=x", {},
                               "{\"create\":{\"_index\":\"a\"}}\n"
                               "{\"timestamp\":\"2015-04-07T13:57:23Z\"}\n"))
                  .ok());
  EXPECT_EQ(events_.event(0).time_us, 1428415043'000000);
}

TEST_F(ElasticsearchTest, AnswersEachItemThatItCannotTake) {
  const TestRequest request = Bulk(
      "{\"delete\":{\"_index\":\"i\",\"_id\":\"1\"}}\n"
      "{\"update\":{\"_index\":\"i\",\"_id\":\"2\"}}\n{\"doc\":{}}\n"
      "{\"index\":{\"_index\":\"i\"}}\n{broken\n"
      "{\"index\":{\"_index\":\"i\"}}\n[]\n"
      "{\"index\":{\"_index\":\"i\"}}\n{}\n");
  ASSERT_TRUE(Send(request).ok());
  ASSERT_EQ(events_.size(), 5u);
  EXPECT_EQ(events_.rejected(), 4u);
  EXPECT_EQ(Why(0), "items[0]: delete is not supported: events are never changed");
  EXPECT_EQ(Why(1), "items[1]: update is not supported: events are never changed");
  EXPECT_EQ(Why(2), "items[2]: JSON: want the name of a member at byte 1");
  EXPECT_EQ(Why(3), "items[3]: the event is not a JSON object");
  events_.Reject(4, {.code = StatusCode::kResourceExhausted, .text = "quota"});
  const std::string body = Answer(request).body;
  EXPECT_TRUE(body.starts_with(R"({"took":0,"errors":true,"items":[{"delete":{"_index":"i",)"
                               R"("_id":"1","status":400,"error":{"type":"mapper_parsing)"));
  EXPECT_TRUE(body.ends_with(R"({"index":{"_index":"i","_id":"","status":429,"error":{"type":)"
                             R"("es_rejected_execution_exception","reason":"quota"}}}]})"));
}

TEST_F(ElasticsearchTest, RefusesWhatIsNoBulk) {
  EXPECT_EQ(Message(Send(Bulk(""))), "body: no actions in the bulk request");
  EXPECT_EQ(Message(Send(Bulk("{\"index\":{}}\n"))),
            "line 1: bulk action index without its document on the next line");
  EXPECT_EQ(Message(Send(Bulk("{\"index\":{}}\n{}\n\n{}\n"))),
            "line 4: want an action: index, create, update, or delete");
  const TestRequest request = Bulk("{\"index\":{}}\n{}\n{\"a\":");
  EXPECT_EQ(Message(Send(request)), "line 3: JSON ends too early, at byte 5");
  EXPECT_EQ(Answer(request).body,
            R"({"error":{"type":"illegal_argument_exception",)"
            R"("reason":"line 3: JSON ends too early, at byte 5"},"status":400})");
}

TEST_F(ElasticsearchTest, UnderstandsBothKindsOfApiKeys) {
  TestRequest request = Bulk("{\"index\":{}}\n{}\n");
  request.headers[0].second = "ApiKey aWQ6c2VjcmV0";  // id:secret
  ASSERT_TRUE(Send(request).ok());
  EXPECT_EQ(key_, "secret");
  request.headers[0].second = "Basic ZWxhc3RpYzpwdw==";  // elastic:pw
  ASSERT_TRUE(Send(request).ok());
  EXPECT_EQ(key_, "pw");
}

TEST_F(ElasticsearchTest, PassesTheProductCheck) {
  const TestRequest request("GET /", {{"User-Agent", "elastic-es/9.4.0"}});
  ASSERT_TRUE(Send(request).ok());
  EXPECT_EQ(dialect_, "elasticsearch");
  EXPECT_EQ(Answer(request).headers.at(0).second, "Elasticsearch");
  EXPECT_NE(Answer(request).body.find("You Know, for Search"), std::string::npos);
}

// fluent-plugin-opensearch asks with an agent of its own; a person with a browser has no key.
TEST_F(ElasticsearchTest, SaysToEverybodyWhatIsHere) {
  const TestRequest person("GET /");
  ASSERT_TRUE(Send(person).ok());
  EXPECT_FALSE(found_->NeedsKey(person));
  EXPECT_EQ(Answer(person).status, 200);
  EXPECT_TRUE(found_->NeedsKey(TestRequest("GET /", {{"Authorization", "ApiKey k"}})));
}

// Beats and Logstash ask for these before they send anything, rsyslog and Vector for the health.
TEST_F(ElasticsearchTest, AnswersWhatShippersAskBeforeTheySend) {
  const auto body_of = [this](const char* target) {
    const TestRequest request(target, {{"User-Agent", "Elastic-Filebeat/8.17.0"}});
    EXPECT_TRUE(Send(request).ok()) << target;
    EXPECT_EQ(dialect_, "elasticsearch") << target;
    EXPECT_TRUE(events_.empty());
    EXPECT_EQ(Answer(request).status, 200) << target;
    EXPECT_EQ(Answer(request).headers.at(0).first, "X-Elastic-Product");
    return Answer(request).body;
  };
  EXPECT_NE(body_of("GET /_license?human=false").find(R"("status":"active")"), std::string::npos);
  EXPECT_NE(body_of("GET /_cluster/health").find(R"("status":"green")"), std::string::npos);
  EXPECT_NE(body_of("GET /_cat/health").find("green"), std::string::npos);
  for (const char* target :
       {"GET /_ilm/policy/filebeat", "PUT /_ilm/policy/filebeat", "HEAD /_index_template/logstash",
        "PUT /_index_template/filebeat-8.17.0", "GET /_ingest/pipeline/x", "GET /_nodes/http",
        "GET /_logstash/pipeline", "GET /_data_stream/filebeat-8.17.0", "HEAD /logstash"}) {
    EXPECT_EQ(body_of(target), "{}") << target;
  }
}

TEST_F(ElasticsearchTest, TakesOneDocument) {
  const TestRequest request = Bulk("{\n  \"n\": 1\n}\n", "POST /logs/_doc");
  ASSERT_TRUE(Send(request).ok()) << Message(status_);
  EXPECT_EQ(Stream(0), "logs");
  EXPECT_EQ(Json(0), R"({"n":1})");
  EXPECT_EQ(Answer(request).status, 201);
  EXPECT_NE(Answer(request).body.find(R"("result":"created")"), std::string::npos);
  const TestRequest named = Bulk("{}", "PUT /logs/_create/a%20b");
  ASSERT_TRUE(Send(named).ok());
  EXPECT_NE(Answer(named).body.find(R"("_id":"a b")"), std::string::npos);
  const TestRequest broken = Bulk("{", "POST /logs/_doc");
  ASSERT_TRUE(Send(broken).ok());
  EXPECT_EQ(Answer(broken).status, 400);
}

// rsyslog's omelasticsearch without bulkmode posts to /system/events, libraries for version 6 with
// ids.
TEST_F(ElasticsearchTest, TakesOneDocumentWithAType) {
  const std::vector<std::pair<std::string, std::string>> json = {
      {"Content-Type", "application/json; charset=utf-8"}};
  const TestRequest request("POST /system/events", json, R"({"n":1})");
  ASSERT_TRUE(Send(request).ok()) << Message(status_);
  EXPECT_EQ(dialect_, "elasticsearch_type");
  EXPECT_EQ(Stream(0), "system");
  EXPECT_EQ(Json(0), R"({"n":1})");
  EXPECT_EQ(Answer(request).status, 201);
  EXPECT_TRUE(Answer(request).body.starts_with(R"({"_index":"system","_type":"events","_id":"")"));
  ASSERT_TRUE(Send(TestRequest("PUT /logs-2026.12.24/doc/7", json, "{}")).ok());
  EXPECT_EQ(Stream(0), "logs-2026.12.24");
  EXPECT_EQ(Id(0), "7");
  // Who mistypes a path hears of it.
  for (const char* target : {"POST /v1/event", "POST /services/colector", "POST /api/1/envelop",
                             "POST /Logs/doc", "POST /a/b/c/d", "POST /a", "GET /a/b"}) {
    EXPECT_EQ(Send(TestRequest(target, json, "{}")).code(), StatusCode::kNotFound) << target;
  }
  EXPECT_EQ(Send(TestRequest("POST /a/b", {}, "{}")).code(), StatusCode::kNotFound);
}

// rsyslog's omelasticsearch loses a batch whose answer has no items.
TEST_F(ElasticsearchTest, AnswersEachItemWhenNothingCanBeTakenNow) {
  TestRequest request = Bulk("{\"index\":{\"_index\":\"i\"}}\n{}\n{\"create\":{}}\n{}\n");
  ASSERT_TRUE(Send(request).ok());
  const EdgeAnswer answer = AnswerTo(request, ResourceExhausted("quota"));
  EXPECT_EQ(answer.status, 200);
  EXPECT_EQ(answer.body,
            R"({"took":0,"errors":true,"items":[{"index":{"_index":"i","_id":"","status":429,)"
            R"("error":{"type":"es_rejected_execution_exception","reason":"quota"}}},)"
            R"({"create":{"_index":"","_id":"","status":429,)"
            R"("error":{"type":"es_rejected_execution_exception","reason":"quota"}}}]})");
  EXPECT_NE(AnswerTo(request, Unavailable("full")).body.find(R"("status":503)"), std::string::npos);
  EXPECT_EQ(AnswerTo(request, MakeStatus(StatusCode::kUnauthenticated, "")).status, 401);
  // Vector gives such items up, and tries again after this status.
  request.headers.emplace_back("User-Agent", "Vector/0.30.0 (x86_64-unknown-linux-gnu)");
  EXPECT_EQ(AnswerTo(request, ResourceExhausted("quota")).status, 429);
}

}  // namespace
}  // namespace carillon
