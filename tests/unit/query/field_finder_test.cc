#include "query/stages/field_finder.h"

#include <random>

#include <gmock/gmock.h>

#include "query/compute.h"
#include "tests/effort.h"
#include "tests/unit/query/answer.h"

namespace carillon::sql {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

// Three users have signed up. Two of them have visited, before more anonymous visits than a sample
// holds.
class FieldFinderTest : public ::testing::Test {
 protected:
  FieldFinderTest() {
    for (int user = 1; user <= 3; ++user) {
      Add("signup", 100, fmt::format(R"({{"user_id":{},"referrer":"/","home":"/cart"}})", user));
    }
    Add("visit", 200, R"({"user_id":1,"page":"/cart","referrer":"/cart","coupon":5})");
    Add("visit", 201, R"({"user_id":2,"page":"/cart"})");
    Add("visit", 300, R"({"page":"/"})", FieldFinder::kSampleEvents + 100);
  }

  void Add(const std::string& bucket, std::size_t second, const std::string& event,
           std::size_t count = 1) {
    std::string events;
    for (std::size_t i = 0; i < count; ++i) events += event + "\n";
    chunks_.push_back({.key = fmt::format("{}:1:0:web:x:chunk{}", second, chunks_.size()),
                       .events = std::move(events),
                       .bucket = bucket});
  }

  // The rows, and a line for each warning.
  std::string Ask(const std::string& sql) {
    Sources sources = SourcesOfChunks(&chunks_);
    sources.may_read_all = may_read_all_;
    sources.count_events = [this, count = sources.count_events](const Query& source) {
      return *count(source) + (is_large_ && source.bucket == "visit" ? kMaxLookupEvents : 0);
    };
    scanned_from_.clear();
    sources.read_quietly = [this, read = sources.read](const std::shared_ptr<const Query>& query) {
      if (query->limit == 1) scanned_from_.push_back(SecondsOf(query->times).first.value());
      return read(query);
    };
    const StatusOr<Result> result = AnswerInStages(sql, {.now_us = kTestNowUs}, sources, {});
    std::string text = RowsOf(result);
    if (!result.ok()) return text;
    for (const std::string& warning : WarningsOf(*result)) text += "\n" + warning;
    return text;
  }
  std::string CountSignups(const std::string& condition) {
    return Ask("SELECT count(*) FROM signup s WHERE " + condition);
  }

  std::vector<TestChunk> chunks_;
  bool is_large_ = false;  // the visits are too many to scan them all
  bool may_read_all_ = false;
  std::vector<std::uint64_t> scanned_from_;  // the first second of each scan for a field
};

TEST_F(FieldFinderTest, ASubqueryOwnsAFieldThatOnlyOlderEventsHave) {
  for (const bool is_large : {false, true}) {
    is_large_ = is_large;
    EXPECT_EQ(CountSignups("user_id IN (SELECT user_id FROM visit WHERE epoch >= 150)"), "2");
    EXPECT_EQ(
        CountSignups("NOT EXISTS (SELECT FROM visit WHERE user_id = s.user_id AND epoch >= 150)"),
        "1");
    EXPECT_EQ(Ask("SELECT DISTINCT (SELECT count(*) FROM visit WHERE page = referrer AND "
                  "epoch >= 150) FROM signup"),
              "1");
    EXPECT_THAT(scanned_from_, ::testing::ElementsAre(is_large ? 150 : 0));
  }
}

TEST_F(FieldFinderTest, AFieldThatNoEventOfTheSubqueryHasIsTheOuterQuerys) {
  const std::string visited = "EXISTS (SELECT FROM visit WHERE page = home{})";
  const auto count = [&](std::string_view range) {
    return CountSignups(fmt::format(fmt::runtime(visited), range));
  };
  EXPECT_EQ(count(" AND epoch >= 150"), "3");
  is_large_ = true;
  EXPECT_EQ(count(" AND epoch >= 150"),
            "3\nhome is taken from the outer query, but unread events of the subquery's "
            "table may have the field: write s.home or visit.home");
  EXPECT_THAT(count(""), HasSubstr("but unread events"));
  EXPECT_THAT(scanned_from_, ::testing::IsEmpty());
  may_read_all_ = true;
  EXPECT_EQ(count(""), "3");
}

TEST_F(FieldFinderTest, AQuietRangeDoesNotFailTheStatement) {
  for (const std::string outer : {"signup", "(SELECT DISTINCT user_id FROM signup)"}) {
    for (const std::string condition :
         {"user_id IN (SELECT user_id FROM visit WHERE epoch >= 250)",
          "EXISTS (SELECT FROM visit WHERE epoch >= 250 AND s.user_id = user_id)"}) {
      const std::string sql = fmt::format("SELECT count(*) FROM {} s WHERE {}", outer, condition);
      is_large_ = false;
      EXPECT_EQ(Ask(sql), "0") << sql;
      is_large_ = true;
      EXPECT_THAT(Ask(sql), StartsWith("0\nuser_id is read as a field of the subquery")) << sql;
    }
  }
  EXPECT_EQ(Ask("SELECT count(coupon) FROM signup, visit v WHERE v.epoch >= 250"), "0");
}

TEST_F(FieldFinderTest, AnOuterColumnThatTheSubqueryCannotUseIsRefused) {
  EXPECT_THAT(Ask("SELECT 1 IN (SELECT count(*) FROM visit WHERE coupon = n OR page = '/') "
                  "FROM generate_series(1, 2) n"),
              HasSubstr("n is a column of the outer query"));
  EXPECT_THAT(CountSignups("EXISTS (SELECT FROM visit WHERE home = '/')"),
              HasSubstr("home is a column of the outer query"));
}

TEST_F(FieldFinderTest, AFieldThatIsRareInBothTablesStaysInside) {
  is_large_ = true;
  Add("signup", 400, "{}", FieldFinder::kSampleEvents);
  EXPECT_EQ(CountSignups("EXISTS (SELECT FROM visit WHERE epoch >= 250 AND page = referrer)"), "0");
  is_large_ = false;
  EXPECT_THAT(CountSignups("EXISTS (SELECT FROM visit WHERE home = '/')"),
              StartsWith("0\nhome is"));
}

TEST_F(FieldFinderTest, AGuessBesideASubqueryInFromIsMarked) {
  is_large_ = true;
  EXPECT_THAT(CountSignups("EXISTS (SELECT FROM (TABLE visit LIMIT 5) v WHERE page = home)"),
              HasSubstr("write v.home for that field, or s.home"));
  EXPECT_THAT(Ask("SELECT count(*) FROM (SELECT referrer FROM signup) s WHERE EXISTS "
                  "(SELECT FROM visit WHERE epoch >= 250 AND page = referrer)"),
              HasSubstr("referrer is taken from the outer query"));
}

TEST_F(FieldFinderTest, AJoinFindsTheFieldsOfOlderEvents) {
  is_large_ = true;
  const std::string join =
      " FROM signup s LEFT JOIN visit v ON v.user_id = s.user_id AND v.epoch >= 150";
  EXPECT_EQ(Ask("SELECT sum(coupon), count(home)" + join), "5|3");
  EXPECT_THAT(scanned_from_, ::testing::ElementsAre(150, 150));
  EXPECT_EQ(Ask("SELECT count(referrer)" + join),
            "3\nreferrer is taken from s, but may be in several tables: write s.referrer or "
            "v.referrer");
  EXPECT_EQ(Ask("SELECT count(*)" + join + " AND coupon = 5 WHERE v.type IS NULL"), "2");
}

TEST_F(FieldFinderTest, ABareNameEqualsTheQualifiedOneWhateverFollows) {
  constexpr std::string_view kConditions[] = {
      "user_id IN (SELECT {0}user_id FROM visit v WHERE {1})",
      "user_id NOT IN (SELECT {0}user_id FROM visit v WHERE {1} AND {0}user_id > 0)",
      "EXISTS (SELECT FROM visit v WHERE {0}user_id = s.user_id AND {1})",
      "EXISTS (SELECT FROM visit v WHERE {0}user_id BETWEEN s.user_id AND s.user_id + 1 AND {1})",
      "user_id = (SELECT max({0}user_id) FROM visit v WHERE {1})",
      "user_id < (SELECT count(*) FROM (TABLE visit) v WHERE {1} AND {0}referrer LIKE '/%')"};
  for (std::uint64_t seed = 0; seed < Scaled(20); ++seed) {
    std::mt19937_64 random(seed);
    Add("visit", 310 + seed, R"({"user_id":3,"referrer":"/"})", seed % 3 / 2);
    Add("visit", 310 + seed, "{}", random() % FieldFinder::kSampleEvents);
    is_large_ = random() % 2 == 0;
    const std::string range = fmt::format("epoch >= {}", 150 + random() % 200);
    for (const std::string_view condition : kConditions) {
      const std::string bare = CountSignups(fmt::format(fmt::runtime(condition), "", range));
      EXPECT_EQ(bare.substr(0, bare.find('\n')),
                CountSignups(fmt::format(fmt::runtime(condition), "v.", range)))
          << "seed " << seed << ": " << condition;
    }
  }
}

}  // namespace
}  // namespace carillon::sql
