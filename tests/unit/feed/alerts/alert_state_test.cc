#include "feed/alerts/alert_state.h"

#include <gmock/gmock.h>

#include "feed/alerts/evaluation.h"
#include "feed/alerts/notification.h"

namespace carillon {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class AlertStateTest : public testing::Test {
 protected:
  // One round, 30 s after the last, with a row for each letter. Returns its changes.
  std::vector<std::string> Round(std::string_view letters, const std::string& trouble = "") {
    AlertEvaluation evaluation{.trouble = trouble};
    for (const char letter : letters) evaluation.rows.push_back({.labels = {{"k", {letter}}}});
    for (AlertChange& change : state_.changes) change.is_stored = change.is_sent = true;
    Advance(alert_, evaluation, now_ += 30, &state_);
    EXPECT_EQ(DecodeAlertState(EncodeAlertState(state_)).value(), state_);
    std::vector<std::string> changes;
    for (const auto& [instance, is_stored, is_sent, is_minor] : state_.changes) {
      if (is_stored) continue;
      const std::string name = instance.is_failure() ? "failure" : instance.row.labels.at("k");
      changes.push_back(fmt::format("{} {}", name, ToString(instance.phase)));
    }
    return changes;
  }

  Alert alert_{.name = "a", .sql = "SELECT 1", .for_seconds = 60, .url = "http://127.0.0.1:1/"};
  AlertState state_;
  std::uint64_t now_ = 1'800'000'000 - 30;
};

TEST_F(AlertStateTest, ARowFiresWhenItHasLasted) {
  EXPECT_THAT(Round("xy"), ElementsAre("x pending", "y pending"));
  EXPECT_THAT(Round("x"), ElementsAre("y cancelled"));
  EXPECT_FALSE(NotificationOf(alert_, state_));
  EXPECT_THAT(Round("xy"), ElementsAre("x firing", "y pending"));
  EXPECT_THAT(Round(""), ElementsAre("x resolved", "y cancelled"));
}

TEST_F(AlertStateTest, TroubleEndsNothingAndFiresWhenItLasts) {
  Round("x");
  Round("x");
  Round("xy");
  EXPECT_THAT(Round("", "down"), ElementsAre("failure pending"));
  EXPECT_THAT(Round("", "still down"), ElementsAre("failure firing"));
  EXPECT_THAT(Round("y"), ElementsAre("x resolved", "y firing", "failure resolved"));
}

TEST_F(AlertStateTest, ShortTroubleNotifiesNobodyHoweverManyRoundsItHas) {
  alert_.every_seconds = 2;
  for (int round = 0; round < 15; ++round)
    Advance(alert_, {.trouble = "partial"}, now_ += 2, &state_);
  Advance(alert_, {}, now_ += 2, &state_);
  EXPECT_FALSE(NotificationOf(alert_, state_));
}

TEST_F(AlertStateTest, TimeWithoutRoundsDoesNotCountAsLasting) {
  Round("x");
  now_ += 3600;
  EXPECT_THAT(Round("x"), ElementsAre("x cancelled", "x pending"));
}

TEST_F(AlertStateTest, TheStateStaysSmallWhileNothingCanBeSent) {
  alert_.for_seconds = 0;
  for (int round = 0; round < 50; ++round) {
    AlertEvaluation evaluation{.trouble = round % 5 == 0 ? "" : "partial"};
    for (std::size_t i = 0; i < kMaxAlertRows; ++i) {
      evaluation.rows.push_back({.labels = {{"k", fmt::format("{} {}", round, i)}}});
    }
    Advance(alert_, evaluation, now_ += 30, &state_);
    EXPECT_LE(state_.instances.size(), kMaxAlertRows + 2);
    EXPECT_LE(state_.changes.size(), kMaxWaitingChanges);
  }
}

TEST_F(AlertStateTest, CountsTheChangesThatItDrops) {
  alert_.for_seconds = 0;
  AlertEvaluation all;
  for (std::size_t i = 0; i < kMaxAlertRows; ++i) {
    all.rows.push_back({.labels = {{"k", std::to_string(i)}}});
  }
  EXPECT_EQ(Advance(alert_, all, now_ += 30, &state_), 0U);
  EXPECT_EQ(Advance(alert_, {}, now_ += 30, &state_), 0U);
  EXPECT_EQ(Advance(alert_, all, now_ += 30, &state_), 3 * kMaxAlertRows - kMaxWaitingChanges);
  for (AlertChange& change : state_.changes) change.is_stored = change.is_sent = true;
  EXPECT_EQ(Advance(alert_, {}, now_ += 30, &state_), 0U);
}

TEST_F(AlertStateTest, AlertmanagerGetsWhatFiresInEachRound) {
  alert_.format = AlertFormat::kAlertmanager;
  alert_.for_seconds = 0;
  Round("x");
  EXPECT_THAT(Round("x"), IsEmpty());
  const std::string head = R"([{"labels":{"alertname":"a","k":"x"},"annotations":{},)"
                           R"("startsAt":"2027-01-15T08:00:00Z","endsAt":)";
  EXPECT_EQ(NotificationOf(alert_, state_), head + R"("2027-01-15T08:02:30Z"}])");
  Round("");
  EXPECT_EQ(NotificationOf(alert_, state_), head + R"("2027-01-15T08:01:00Z"}])");
  Round("");
  EXPECT_FALSE(NotificationOf(alert_, state_));
}

TEST_F(AlertStateTest, ALinkThatAlertmanagerCanParseIsTheSource) {
  alert_.format = AlertFormat::kAlertmanager;
  alert_.for_seconds = 0;
  Round("x");
  for (const char* link : {"https://a.test", "http://[::1]:7481/#/boards/a%20b"}) {
    alert_.link = link;
    EXPECT_THAT(*NotificationOf(alert_, state_), HasSubstr(R"("generatorURL":")" + alert_.link));
  }
  for (const char* link : {"#/boards/a", "http://a b/", "http://a/100%", "http://a:port/"}) {
    alert_.link = link;
    EXPECT_THAT(*NotificationOf(alert_, state_), testing::Not(HasSubstr("generatorURL")));
  }
}

TEST_F(AlertStateTest, TextOfEventsStaysTextInAChat) {
  alert_.for_seconds = 0;
  Advance(alert_, {.rows = {{.labels = {{"k", "`<!channel>\n\"&"}}}}}, now_, &state_);
  EXPECT_THAT(NotificationOf(alert_, state_).value_or(""),
              HasSubstr(R"("text":"a firing `k='&lt;!channel&gt; \"&amp;`")"));
}

TEST_F(AlertStateTest, AChatGetsTheLinkIfItIsAPlainUrl) {
  alert_.for_seconds = 0;
  Round("x");
  alert_.link = "https://a.test/#/alerts?name=a";
  EXPECT_THAT(NotificationOf(alert_, state_).value_or(""),
              HasSubstr(R"("text":"a firing `k=x`\nhttps://a.test/#/alerts?name=a")"));
  for (const char* link : {"#/boards/a", "https://a.test/<!channel>"}) {
    alert_.link = link;
    EXPECT_THAT(NotificationOf(alert_, state_).value_or(""),
                HasSubstr(R"("text":"a firing `k=x`")"));
  }
}

TEST_F(AlertStateTest, AChatGetsAnAnomalyInWords) {
  alert_.for_seconds = 0;
  alert_.anomalies = AnomalySource{.bucket = "shop"};
  const AlertRow row{.labels = {{"series", "BR"}, {"measure", "errors"}, {"kind", "up"}},
                     .values = {{"level", "0.17"}, {"usual", "0.003"}, {"start", "1800000000"}}};
  Advance(alert_, {.rows = {row}}, now_, &state_);
  EXPECT_THAT(NotificationOf(alert_, state_).value_or(""),
              HasSubstr("a firing (`BR`: 17% errors, baseline 0.3%, since 2027-01-15T08:00:00Z)"));
}

TEST_F(AlertStateTest, AChatGetsAnOutageFirstAndTheSummaryAsText) {
  alert_.for_seconds = 0;
  alert_.anomalies = AnomalySource{.bucket = "shop"};
  alert_.summary = "<!here> ms:<100 status:>499 `<@U1>`";
  const AlertRow errors{.labels = {{"measure", "errors"}, {"kind", "up"}},
                        .values = {{"level", "0.17"}, {"sample", "a < b"}}};
  const AlertRow outage{.labels = {{"series", "pay"}, {"measure", "count"}, {"kind", "down"}},
                        .values = {{"level", "0"}, {"usual", "10"}}};
  Advance(alert_, {.rows = {errors, outage}}, now_, &state_);
  const std::string body = NotificationOf(alert_, state_).value_or("");
  EXPECT_THAT(body, HasSubstr(R"("text":"a firing: <!here> ms:&lt;100 status:&gt;499 )"
                              "`&lt;@U1&gt;` (`pay`: silent, baseline 10 events a second, since"));
  EXPECT_THAT(body, HasSubstr(") `a &lt; b`"));
}

TEST_F(AlertStateTest, AChatGetsDurationsOnlyWithTheirUnit) {
  alert_.for_seconds = 0;
  alert_.anomalies = AnomalySource{.bucket = "shop"};
  AlertRow row{.labels = {{"measure", "duration"}, {"kind", "up"}},
               .values = {{"level", "207"}, {"usual", "42.8"}}};
  const auto text = [&] {
    AlertState state;
    Advance(alert_, {.rows = {row}}, now_, &state);
    return NotificationOf(alert_, state).value_or("");
  };
  EXPECT_THAT(text(), HasSubstr("all events: 4.84 times as slow, since"));
  row.values["unit"] = "ms";
  EXPECT_THAT(text(), HasSubstr("4.84 times as slow, 207 ms, baseline 42.8 ms, since"));
}

TEST_F(AlertStateTest, ARowEndsWhenItHasBeenGoneForAWhile) {
  alert_.for_seconds = 0;
  alert_.resolve_after_seconds = 90;
  Round("x");
  for (const char* rows : {"", "", "x", "", ""}) EXPECT_THAT(Round(rows), IsEmpty());
  EXPECT_THAT(Round(""), ElementsAre("x resolved"));
}

TEST_F(AlertStateTest, AMutedAlertAnnouncesOnlyRowsThatOutlastTheMute) {
  alert_.for_seconds = 0;
  alert_.muted_until = now_ + 90;
  const AlertRow x{.labels = {{"k", "x"}}};
  const AlertRow y{.labels = {{"k", "y"}}};
  Advance(alert_, {.rows = {x, y}}, now_ += 30, &state_);
  EXPECT_FALSE(NotificationOf(alert_, state_));
  Advance(alert_, {.rows = {y}}, now_ += 30, &state_);
  EXPECT_FALSE(NotificationOf(alert_, state_));
  Advance(alert_, {.rows = {y}}, now_ += 30, &state_);
  EXPECT_THAT(NotificationOf(alert_, state_).value_or(""), HasSubstr(R"("text":"a firing `k=y`")"));
}

TEST_F(AlertStateTest, AMuteKeepsTheRowsThatAlertmanagerHasAndAddsNone) {
  alert_.for_seconds = 0;
  alert_.format = AlertFormat::kAlertmanager;
  Round("x");
  Round("x");
  alert_.muted_until = now_ + 60;
  const AlertRow y{.labels = {{"k", "y"}}};
  Advance(alert_, {.rows = {y}}, now_ += 30, &state_);
  const std::string muted = NotificationOf(alert_, state_).value_or("");
  EXPECT_THAT(muted, HasSubstr(R"("endsAt":"2027-01-15T08:03:00Z")"));
  EXPECT_THAT(muted, testing::Not(HasSubstr(R"("k":"y")")));
  Advance(alert_, {.rows = {y}}, now_ += 30, &state_);
  const std::string later = NotificationOf(alert_, state_).value_or("");
  EXPECT_THAT(later, HasSubstr(R"("endsAt":"2027-01-15T08:01:00Z")"));
  EXPECT_THAT(later, HasSubstr(R"("k":"y")"));
}

TEST_F(AlertStateTest, RangesFollowEachOtherThoughRoundsAreLateOrFail) {
  alert_.every_seconds = 3;
  alert_.delay_seconds = 6;
  Advance(alert_, {}, now_, &state_);
  std::uint64_t read_until = now_ - 6;
  for (std::uint64_t round = 1; round < 200; ++round) {
    now_ = NextRoundAt(alert_, state_) + (round % 25 == 0 ? 20 : 0);
    const std::uint64_t end = RangeEndOf(alert_, state_, now_).value_or(0);
    ASSERT_EQ(end, read_until + 3);
    ASSERT_LE(end + 6, now_);
    const bool fails = round % 17 == 0;
    Advance(alert_, {.trouble = fails ? "down" : ""}, now_, &state_);
    for (AlertChange& change : state_.changes) change.is_stored = true;
    if (!fails) read_until = end;
  }
  EXPECT_EQ(RangeEndOf(alert_, state_, now_ + 3600), now_ + 3600 - 6);
}

TEST_F(AlertStateTest, AnIncidentIsTwoMessagesUnlessItSpreads) {
  alert_.for_seconds = 0;
  alert_.resolve_after_seconds = 60;
  alert_.anomalies = AnomalySource{.bucket = "shop"};
  const auto messages_of = [&](const std::vector<std::string>& rounds) {
    int messages = 0;
    for (const std::string& letters : rounds) {
      AlertEvaluation evaluation;
      for (const char letter : letters) {
        evaluation.rows.push_back(
            {.labels = {{"series", {letter}}, {"measure", "errors"}, {"kind", "up"}},
             .values = {{"start", letter == 'z' ? "5000" : "1000"}}});
        if (letter == '*') evaluation.rows.back().labels.erase("series");
      }
      Advance(alert_, evaluation, now_ += 30, &state_);
      EXPECT_EQ(DecodeAlertState(EncodeAlertState(state_)).value(), state_);
      if (!NotificationOf(alert_, state_)) continue;
      ++messages;
      for (AlertChange& change : state_.changes) change.is_stored = change.is_sent = true;
    }
    return messages;
  };
  EXPECT_EQ(messages_of({"a", "ab", "bc", "abc", "c", "c", "c", "", ""}), 2);
  EXPECT_EQ(messages_of({"a", "a", "az"}), 2);  // z began an hour later
  EXPECT_EQ(messages_of({"abz", "abcz"}), 0);
  EXPECT_EQ(messages_of({"abcdz", "abcdez"}), 1);
  EXPECT_EQ(messages_of({"abcde*z"}), 1);  // all events
  EXPECT_EQ(messages_of({"abcdefghijklmnopqrstuvwxy*z"}), 0);
}

TEST_F(AlertStateTest, AChatGetsThreeDigits) {
  alert_.for_seconds = 0;
  Advance(alert_, {.rows = {{.labels = {}, .values = {{"n", "12345"}, {"share", "0.0379008746"}}}}},
          now_, &state_);
  EXPECT_THAT(NotificationOf(alert_, state_).value_or(""), HasSubstr("`n=12345` `share=0.0379`"));
}

TEST(AlertTest, WarnsOfACastThatRelease4HasStored) {
  const Alert alert{.name = "a", .sql = "SELECT m::jsonb FROM events"};
  std::string line = EncodeAlert(alert);
  EXPECT_EQ(DecodeAlert(line).value(), alert);
  const std::string mark = R"(\n/* needs Carillon 0.5.0)";
  ASSERT_THAT(line, HasSubstr(mark));
  const Alert earlier = DecodeAlert(line.erase(line.find(mark), mark.size())).value();
  EXPECT_EQ(earlier.sql, alert.sql);
  EXPECT_THAT(earlier.warning, HasSubstr("a cast to jsonb"));
}

TEST(AlertTest, OfVersion03KeepsItsTiming) {
  const Alert alert =
      DecodeAlert(R"({"name":"a","sql":"SELECT 1","buckets":[],"every_seconds":30,"for_seconds":0,)"
                  R"("url":"","format":"webhook","summary":"","link":"","owner":"","id":7})")
          .value();
  EXPECT_EQ(alert, (Alert{.name = "a",
                          .sql = "SELECT 1",
                          .id = 7,
                          .has_sample_labels = true,
                          .may_estimate = true}));
  AlertState state =
      DecodeAlertState(
          R"({"evaluated_at":90,"trouble":"","delivery_trouble":"","warnings":[],"changes":[],)"
          R"("instances":[{"state":"firing","labels":{},"values":{},"active_at":9,"fired_at":9,)"
          R"("resolved_at":0}]})")
          .value();
  EXPECT_EQ(RangeEndOf(alert, state, 120), std::nullopt);
  Advance(alert, {}, 120, &state);
  EXPECT_THAT(state.instances, IsEmpty());
}

TEST(AlertEvaluationTest, StringsAreLabelsWithNamesThatAlertmanagerTakes) {
  using sql::Value;
  const std::string text = std::string(199, 'x') + "\xc3\xa9";
  QueryRows rows;
  rows.result.names = {"http.route", "http_route", "alertname", "5xx", "none", "n"};
  rows.result.rows = {{Value::Text("/a"), Value::Bool(true), Value::Text(text), Value::Double(0.5),
                       Value::Null(), Value::Integer(7)}};
  const AlertRow row{.labels = {{"http_route", "/a"},
                                {"http_route_2", "true"},
                                {"alertname_2", std::string(199, 'x') + "..."}},
                     .values = {{"_5xx", "0.5"}, {"n", "7"}}};
  EXPECT_THAT(EvaluationOf(rows).rows, ElementsAre(row));
  EXPECT_EQ(EvaluationOf(rows).trouble, "");
  rows.is_partial = true;
  EXPECT_THAT(EvaluationOf(rows).trouble, HasSubstr("partial"));
}

TEST(AlertEvaluationTest, RowsThatAreLeftOutAreTrouble) {
  QueryRows rows;
  rows.result.names = {"status"};
  rows.result.rows = {{sql::Value::Integer(500)}, {sql::Value::Integer(503)}};
  EXPECT_THAT(EvaluationOf(rows).trouble, HasSubstr("same labels"));
  std::deque<std::string> texts;
  rows.result.rows.clear();
  for (std::size_t i = 0; i <= kMaxAlertRows; ++i) {
    EXPECT_EQ(EvaluationOf(rows).trouble, "");
    rows.result.rows.push_back({sql::Value::Text(texts.emplace_back(std::to_string(i)))});
  }
  EXPECT_THAT(EvaluationOf(rows).trouble, HasSubstr("more than 100 rows"));
}

TEST(AlertTest, IsReadAsItWasWritten) {
  const Alert alert{.name = "a",
                    .anomalies = AnomalySource{.bucket = "shop", .where = "a = '\"'", .by = "type"},
                    .buckets = {"shop"},
                    .url = "https://pager.example/x",
                    .format = AlertFormat::kAlertmanager,
                    .link = "#/now",
                    .owner = "ann",
                    .id = 7};
  EXPECT_EQ(DecodeAlert(EncodeAlert(alert)).value(), alert);
  for (const char* line : {"", "[]", R"({"name":"a"})"}) {
    EXPECT_EQ(DecodeAlert(line).status().code(), StatusCode::kDataLoss);
    EXPECT_EQ(DecodeAlertState(line).status().code(), StatusCode::kDataLoss);
  }
  EXPECT_FALSE(Validate(Alert{.name = "a", .sql = "SELECT 1", .link = "javascript:x()"}).ok());
}

TEST(OutageMessagesTest, ASeriesThatHasRecoveredIsNotSentAsFiring) {
  Alert alert{.name = "a", .anomalies = AnomalySource(), .resolve_after_seconds = 300};
  alert.url = "http://127.0.0.1/";
  const AlertRow all{.labels = {{"measure", "count"}, {"kind", "down"}}, .values = {}};
  const auto of_series = [&](const char* name) {
    AlertRow row = all;
    row.labels["series"] = name;
    return row;
  };
  AlertState state;
  Advance(alert, {.rows = {all}}, 1000, &state);
  state.changes.clear();
  Advance(alert, {.rows = {all, of_series("back"), of_series("dead")}}, 1030, &state);
  for (std::uint64_t now = 1060; now < 1500; now += 30) {
    Advance(alert, {.rows = {of_series("dead")}}, now, &state);
  }
  std::vector<std::string> unsent;
  for (const AlertChange& change : state.changes) {
    if (!change.is_sent) unsent.push_back(change.instance.row.Label("series"));
  }
  EXPECT_EQ(unsent, (std::vector<std::string>{"dead", ""}));
}

}  // namespace
}  // namespace carillon
