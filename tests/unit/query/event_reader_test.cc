#include "query/events/event_reader.h"

#include <array>
#include <map>

#include <gtest/gtest.h>

#include "base/random.h"

namespace carillon::sql {
namespace {

// The values as JSON with spaces between them; "unreadable": it is no object.
std::string ReadAsJson(EventReader* reader, std::size_t count, std::string_view event,
                       std::string_view behind = {}) {
  const std::string lines = std::string(event) + std::string(behind);
  std::vector<Value> values(count);
  if (!reader->Read({lines.data(), event.size()}, lines.size(), values)) return "unreadable";
  std::string text;
  for (const Value& value : values) {
    if (!text.empty()) text += ' ';
    AppendJson(value, &text);
  }
  return text;
}

// A string that looks like JSON, with escapes at any distance from the end of a block of 64 bytes.
std::string MisleadingString(Random* random) {
  static constexpr std::array kTokens = {
      R"(\")", R"(\\)", R"(\"id\":1)", "{", "}", "[", "]", ":", ",", "x", "xxxxxxxxxxxxxxxxx"};
  std::string text = "\"";
  for (std::uint64_t i = random->Below(12); i > 0; --i) {
    text += kTokens[random->Below(kTokens.size())];
  }
  return text + '"';
}

TEST(EventReaderTest, FindsFieldsInAnyOrderAmongAnyOthers) {
  EventReader reader({{.parts = {"id"}},
                      {.parts = {"user_id"}},
                      {.parts = {"geo", "city"}},
                      {.parts = {"tags", "1"}}});
  Random random(1);
  for (int i = 0; i < 5000; ++i) {
    std::array<std::string, 4> want = {"null", "null", "null", "null"};
    std::multimap<std::uint64_t, std::string> members;  // by a random number
    const auto add = [&](std::string_view name, const std::string& value) {
      const char* const space = random.OneIn(8) ? " \t" : "";
      members.emplace(random.Next(), fmt::format(R"({0}"{1}"{0}:{0}{2}{0})", space, name, value));
    };
    const auto any = [&] {
      return i % 2 == 0 ? MisleadingString(&random)
                        : '"' + std::string(random.Below(70), ':') + '"';
    };
    if (!random.OneIn(4)) add(random.OneIn(8) ? "\\u0069d" : "id", want[0] = any());
    if (random.OneIn(2)) add("user", fmt::format(R"({{"id":{}}})", want[1] = any()));
    if (random.OneIn(2)) add("user_id", want[1] = std::to_string(i));
    if (random.OneIn(2)) add("geo", fmt::format(R"({{"id":0,"city":{}}})", want[2] = any()));
    if (random.OneIn(2)) add("tags", fmt::format(R"([{{"1":0}},{}])", want[3] = any()));
    if (random.OneIn(2)) add("other", fmt::format(R"([{{"id":0,"user_id":[{}]}}])", any()));
    for (std::uint64_t left = random.Below(4); left > 0; --left) {
      add(std::string(left * 30 - 30, 'i'), any());
    }
    std::string event = "{";
    for (const auto& [place, member] : members) event += (event.size() > 1 ? "," : "") + member;
    event += '}';
    const std::string next = "\n{\"id\":0,\"user_id\":0,\"s\":" + any() + "}\n";
    ASSERT_EQ(ReadAsJson(&reader, 4, event, next.substr(0, random.Below(100))),
              fmt::format("{} {} {} {}", want[0], want[1], want[2], want[3]))
        << event;
  }
  EXPECT_TRUE(reader.Ambiguity().ok());
}

TEST(EventReaderTest, FindsNamesOfAnySizeAtAnyPlace) {
  for (const std::size_t size : {0, 1, 2, 30, 61, 62, 63, 64, 65, 200}) {
    const std::string name(size, 'n');
    EventReader reader({{.parts = {name}, .folds = false}});
    for (std::size_t before = 0; before < 130; ++before) {
      const std::string event =
          fmt::format(R"({{"a":"{}","{}":1}})", std::string(before, 'x'), name);
      ASSERT_EQ(ReadAsJson(&reader, 1, event), "1") << event;
    }
  }
}

TEST(EventReaderTest, RefusesWhatIsNoObjectAlsoIfTheFieldComesFirst) {
  EventReader reader({{.parts = {"a"}}});
  EXPECT_EQ(ReadAsJson(&reader, 1, " {\"a\":1} \r"), "1");
  for (const char* line : {"", "text", "[1]", R"({"a":1,"b":"cut)", "{a:1}", R"({"a":x})",
                           R"({"b":"})", R"({"b":{})"}) {
    EXPECT_EQ(ReadAsJson(&reader, 1, line, "\n{\"a\":2}}"), "unreadable") << line;
  }
}

// Most events are read only as far as needed, and some to their end.
TEST(EventReaderTest, TheFirstOfARepeatedNameCountsInEveryEvent) {
  EventReader reader({{.parts = {"a"}}, {.parts = {"u", "id"}}});
  for (int i = 0; i < 70; ++i) {
    EXPECT_EQ(ReadAsJson(&reader, 2, R"({"a":1,"a":2})"), "1 null");
    EXPECT_EQ(ReadAsJson(&reader, 2, R"({"u":{"id":6,"id":7},"a":1,"a":2})"), "1 6");
    EXPECT_EQ(ReadAsJson(&reader, 2, R"({"u":{"z":1},"u":{"id":7}})"), "null null");
  }
}

TEST(EventReaderTest, NoticesASecondSpellingInAnyEvent) {
  EventReader reader({{.parts = {"userid"}}});
  for (int i = 0; i < 5; ++i) EXPECT_EQ(ReadAsJson(&reader, 1, R"({"userId":1})"), "1");
  EXPECT_TRUE(reader.Ambiguity().ok());
  EXPECT_EQ(ReadAsJson(&reader, 1, R"({"UserID":2})"), "2");
  EXPECT_EQ(reader.Ambiguity().code(), StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace carillon::sql
