#include "server/feed/view_upkeep.h"

#include <gtest/gtest.h>

#include "server/feed/view_refresh.h"

namespace carillon {
namespace {

constexpr std::uint64_t kHour = ViewPiece::kHour;
constexpr std::uint64_t kDay = ViewPiece::kDay;
constexpr std::uint64_t kFirst = 100 * kDay;
const MaintainedView kPages{.name = "pages", .sql = "SELECT", .bucket = "events", .first = kFirst};

HourName HourOf(const std::string& bucket, std::uint64_t epoch) {
  return {.bucket = bucket, .hour = epoch / kHour};
}

class ViewUpkeepTest : public testing::Test {
 protected:
  ViewUpkeepTest() { upkeep_.SetViews({kPages}); }

  // "hour 1, hour 0": what is looked at now, and how that ends.
  std::string LookAtAll(const Status& status = OkStatus(), std::uint64_t took = 0) {
    std::string text;
    while (const auto piece = upkeep_.Next(now_, [this](const auto&) { return ours_; })) {
      text += fmt::format("{} {}, ", piece->piece.seconds == kDay ? "day" : "hour",
                          (piece->piece.start - kFirst) / kHour);
      upkeep_.HandleLooked(*piece, status, now_, took);
    }
    return text;
  }

  ViewUpkeep upkeep_;
  bool ours_ = true;
  std::uint64_t now_ = kFirst + 2 * kHour + 5;
};

TEST_F(ViewUpkeepTest, LooksAtWhatIsOverTheNewestFirst) {
  EXPECT_EQ(LookAtAll(), "hour 1, hour 0, ");
  EXPECT_EQ(LookAtAll(), "");
  now_ += 60;
  EXPECT_EQ(LookAtAll(), "hour 1, ");
}

TEST_F(ViewUpkeepTest, LooksAtAnHourAndAtANewViewWithoutWaitingForOtherTurns) {
  now_ = kFirst + kHour + 4;
  EXPECT_EQ(LookAtAll(), "");
  ++now_;
  EXPECT_EQ(LookAtAll(), "hour 0, ");
  MaintainedView other = kPages;
  other.name = "other";
  upkeep_.SetViews({kPages, other});
  EXPECT_EQ(LookAtAll(), "hour 0, ");
  now_ = kFirst + 2 * kHour;
  LookAtAll();
  now_ += 5;
  EXPECT_EQ(LookAtAll(), "hour 1, hour 1, ");
}

TEST_F(ViewUpkeepTest, LooksAtOnceAtWhatHasChanged) {
  LookAtAll();
  upkeep_.HandleChange(HourOf("events", kFirst + 7));
  upkeep_.HandleChange(HourOf("others", kFirst + kHour));
  upkeep_.HandleChange(HourOf("events", kFirst - kHour));
  EXPECT_EQ(LookAtAll(), "hour 0, ");
  now_ = kFirst + kDay + kHour;
  LookAtAll();
  upkeep_.HandleChange(HourOf("pages", kFirst + 3 * kHour));
  EXPECT_EQ(LookAtAll(), "day 0, hour 3, ");
}

TEST_F(ViewUpkeepTest, LeavesAPieceAloneThatTakesLong) {
  LookAtAll(OkStatus(), 10);
  upkeep_.HandleChange(HourOf("events", kFirst));
  EXPECT_EQ(LookAtAll(), "");
  now_ += 90;
  EXPECT_EQ(LookAtAll(), "hour 0, hour 1, ");
}

TEST_F(ViewUpkeepTest, ALookThatWasHeldUpDelaysChangesByHalfAMinute) {
  LookAtAll(OkStatus(), 600);
  upkeep_.HandleChange(HourOf("events", kFirst));
  now_ += 30;
  EXPECT_EQ(LookAtAll(), "hour 0, ");
}

TEST_F(ViewUpkeepTest, TriesAgainSoonIfThatCanHelp) {
  LookAtAll(Unavailable("away"));
  now_ += 5;
  EXPECT_EQ(LookAtAll(InvalidArgument("too large")), "hour 1, hour 0, ");
  now_ += 5;
  EXPECT_EQ(LookAtAll(), "");
}

TEST_F(ViewUpkeepTest, LooksAtWhatBecameItsOwn) {
  ours_ = false;
  EXPECT_EQ(LookAtAll(), "");
  ours_ = true;
  EXPECT_EQ(LookAtAll(), "");
  upkeep_.HandleNewHomes();
  now_ += 1;
  EXPECT_EQ(LookAtAll(), "hour 1, hour 0, ");
}

class ViewRefreshTest : public testing::Test {
 protected:
  static SecondsAnswer Listed(std::uint64_t revision) {
    return {.seconds = {{.epoch = Epoch(kFirst), .dc = "1", .revision = revision}}};
  }
  ViewRefresh::Store MakeFrom(ViewRefresh* look, std::uint64_t revision) {
    EXPECT_TRUE(std::holds_alternative<ViewRefresh::Make>(look->HandleListed(Listed(revision))));
    return std::get<ViewRefresh::Store>(look->HandleMade(MadeOf(Listed(revision))));
  }
  static ViewRefresh::Made MadeOf(const SecondsAnswer& page) {
    ViewRefresh::Made made{.partial = "groups"};
    for (const Second& second : page.seconds) made.listed.Add(second);
    return made;
  }
  static SecondsAnswer Seconds(std::initializer_list<std::uint64_t> of_hour) {
    SecondsAnswer page;
    for (const std::uint64_t second : of_hour) {
      page.seconds.push_back({.epoch = Epoch(kFirst + second), .dc = "1"});
    }
    return page;
  }
  // Whether an hour of the seconds 10 and 20 is replaced when `listed` are there, and `made` a
  // moment later.
  bool IsReplaced(const SecondsAnswer& listed, const SecondsAnswer& made) {
    ViewRefresh first(kPages, hour_);
    (void)first.HandleListed(SecondsAnswer{});
    (void)first.HandleListed(Seconds({10, 20}));
    const ChunkKey kept =
        std::get<ViewRefresh::Store>(first.HandleMade(MadeOf(Seconds({10, 20})))).key;
    ViewRefresh look(kPages, hour_);
    (void)look.HandleListed(
        SecondsAnswer{.seconds = {{.epoch = Epoch(kFirst), .dc = "1", .chunks = {{.key = kept}}}}});
    return std::holds_alternative<ViewRefresh::Make>(look.HandleListed(listed)) &&
           std::holds_alternative<ViewRefresh::Store>(look.HandleMade(MadeOf(made)));
  }
  const ViewPiece hour_{.start = kFirst};
};

TEST_F(ViewRefreshTest, MakesAnHourOnceForEachRevision) {
  ViewRefresh first(kPages, hour_);
  EXPECT_EQ(std::get<ViewRefresh::List>(first.Start()).bucket, "pages");
  EXPECT_EQ(std::get<ViewRefresh::List>(first.HandleListed(SecondsAnswer{})).bucket, "events");
  const ViewRefresh::Store stored = MakeFrom(&first, 1);
  EXPECT_TRUE(stored.replaced.empty());
  EXPECT_TRUE(std::get<Status>(first.HandleStored(OkStatus())).ok());

  const SecondsAnswer own{
      .seconds = {{.epoch = Epoch(kFirst), .dc = "1", .chunks = {{.key = stored.key}}}}};
  ViewRefresh second(kPages, hour_);
  (void)second.HandleListed(own);
  EXPECT_TRUE(std::get<Status>(second.HandleListed(Listed(1))).ok());
  ViewRefresh third(kPages, hour_);
  (void)third.HandleListed(own);
  const ViewRefresh::Store replacing = MakeFrom(&third, 2);
  EXPECT_EQ(replacing.replaced, std::vector{stored.key});
  EXPECT_EQ(VersionOf(replacing.key), VersionOf(stored.key) + 1);
}

TEST_F(ViewRefreshTest, AnHourOutlivesItsEvents) {
  const SecondsAnswer more = Seconds({5, 10, 20});
  EXPECT_TRUE(IsReplaced(more, more));
  for (const SecondsAnswer& left : {Seconds({}), Seconds({10}), Seconds({20, 30, 40})}) {
    EXPECT_FALSE(IsReplaced(left, more));
    EXPECT_FALSE(IsReplaced(more, left));
  }
}

TEST_F(ViewRefreshTest, ReplacesGroupsOfAnotherSelect) {
  const ChunkKey other = KeyOf(hour_, 1, 0xabc, 0xdef);
  ViewRefresh look(kPages, hour_);
  (void)look.HandleListed(
      SecondsAnswer{.seconds = {{.epoch = Epoch(kFirst), .dc = "1", .chunks = {{.key = other}}}}});
  EXPECT_EQ(MakeFrom(&look, 1).replaced, std::vector{other});
}

// Somebody stored other bytes under the number and did not commit them: groups have no order.
TEST_F(ViewRefreshTest, PassesOverNumbersThatAreTaken) {
  ViewRefresh look(kPages, hour_);
  (void)look.HandleListed(SecondsAnswer{});
  const ViewRefresh::Store first = MakeFrom(&look, 1);
  const auto next = std::get<ViewRefresh::Store>(look.HandleStored(AlreadyExists("other bytes")));
  EXPECT_EQ(VersionOf(next.key), VersionOf(first.key) + 1);
  EXPECT_EQ(next.partial.view(), "groups");
}

}  // namespace
}  // namespace carillon
