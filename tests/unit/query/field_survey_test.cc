#include "query/events/field_survey.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(FieldSurveyTest, NamesFieldsAsSqlWantsThem) {
  FieldSurvey survey;
  survey.Add(R"({"page":"home","userId":7,"tuning":{"wall clock":1.5},"tags":["a"],"a\"b":null})");
  survey.Add(R"({"page":12})");
  survey.Add("no event");
  EXPECT_EQ(survey.events(), 3u);
  EXPECT_EQ(survey.fields().at("page").kinds, (std::set<std::string>{"number", "text"}));
  EXPECT_EQ(survey.fields().at("page").events, 2u);
  EXPECT_EQ(survey.fields().at("\"userId\"").example, "7");
  EXPECT_TRUE(survey.fields().contains("tuning.\"wall clock\""));
  EXPECT_TRUE(survey.fields().contains("\"a\"\"b\""));
  EXPECT_EQ(survey.fields().at("tags").kinds, std::set<std::string>{"list"});
}

TEST(FieldSurveyTest, TellsIntegersFromOtherNumbers) {
  FieldSurvey survey;
  survey.Add(R"({"n":1,"price":1,"id":9223372036854775808})");
  survey.Add(R"({"n":-2,"price":1.5,"id":1})");
  EXPECT_FALSE(survey.fields().at("n").has_fraction);
  EXPECT_TRUE(survey.fields().at("price").has_fraction);
  EXPECT_TRUE(survey.fields().at("id").has_large_integer);
}

TEST(FieldSurveyTest, SeesTheFieldsThatSqlSees) {
  FieldSurvey survey;
  survey.Add(R"({"id":123456789012345678901234567890,"far":[ 1e400 ],"none":{ },"ms":1})");
  survey.Add(R"({"ms":2,"ms":"x","u":{"id":1},"u":{"z":2}})");
  EXPECT_TRUE(survey.fields().at("id").has_large_integer);
  EXPECT_EQ(survey.fields().at("far").example, "[1e400]");
  EXPECT_EQ(survey.fields().at("none").kinds, std::set<std::string>{"object"});
  EXPECT_EQ(survey.fields().at("ms").events, 2U);
  EXPECT_EQ(survey.fields().at("ms").kinds, std::set<std::string>{"number"});
  EXPECT_FALSE(survey.fields().contains("u.z"));
}

TEST(FieldSurveyTest, CutsLongExamplesBetweenCharacters) {
  FieldSurvey survey;
  std::string text;
  for (int i = 0; i < 40; ++i) text += "ü";
  survey.Add("{\"name\":\"" + text + "\"}");
  const std::string example = survey.fields().at("name").example;
  EXPECT_LE(example.size(), FieldSurvey::kMaxExample);
  EXPECT_TRUE(example.ends_with("ü..."));
}

}  // namespace
}  // namespace carillon
