#include "tools/carillon/sql_prompt.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(SqlPromptTest, EndsAStatementAtASemicolonOutsideQuotesAndComments) {
  for (const char* text : {"SELECT 1;\n", "SELECT 'it''s'; -- it's all\n", "SELECT 1; /* ' */"}) {
    EXPECT_TRUE(EndsStatement(text)) << text;
  }
  for (const char* text :
       {"", "SELECT ';\n", "SELECT 1 -- ;\n", "SELECT /* ;", "SELECT 1; \"a\""}) {
    EXPECT_FALSE(EndsStatement(text)) << text;
  }
}

TEST(SqlPromptTest, CompletesAsFarAsTheNamesAgree) {
  const std::vector<std::string> names = {"tuning.wall", "tuning.wait", "\"userId\"", "SELECT"};
  EXPECT_EQ(CompleteSql("SELECT avg(tu", names).common, "tuning.wa");
  EXPECT_EQ(CompleteSql("SELECT avg(tu", names).typed, 2);
  EXPECT_EQ(CompleteSql("SELECT a,useri", names).common, "\"userId\"");
  EXPECT_EQ(CompleteSql("sel", names).common, "SELECT");
  EXPECT_TRUE(CompleteSql("x", names).names.empty());
}

}  // namespace
}  // namespace carillon
