#include "storage/durable_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "storage/data_directory.h"
#include "storage/new_directory.h"
#include "tests/sim/support/simulated_file_system.h"

namespace carillon {
namespace {

class DurableDirectoryTest : public testing::Test {
 protected:
  bool SurvivesCrash(const std::string& path) {
    Random random(1);
    files_.Crash(CrashManner::kKeepNothing, &random);
    return files_.Exists(path);
  }

  SimulatedFileSystem files_;
};

TEST_F(DurableDirectoryTest, NewParentsSurviveACrash) {
  ASSERT_TRUE(MakeDurableDirectory(&files_, "/srv/carillon/data").ok());
  EXPECT_TRUE(SurvivesCrash("/srv/carillon/data"));
}

TEST_F(DurableDirectoryTest, AFailedSyncOfANewNameIsAnErrorAndIsRepeated) {
  files_.FailCalls(DiskCall::kSyncDirectory, 1);
  EXPECT_EQ(MakeDurableDirectory(&files_, "/data").code(), StatusCode::kUnavailable);
  ASSERT_TRUE(MakeDurableDirectory(&files_, "/data").ok());
  EXPECT_TRUE(SurvivesCrash("/data"));
}

TEST_F(DurableDirectoryTest, AMountPointNeedsNoParentThatCanBeSynced) {
  ASSERT_TRUE(files_.MakeDirectory("/data").ok());
  files_.FailCalls(DiskCall::kSyncDirectory, 1);
  EXPECT_TRUE(MakeDurableDirectory(&files_, "/data").ok());
}

TEST_F(DurableDirectoryTest, ADataDirectoryOpensWithAWarningIfItsParentIsUnreadable) {
  ASSERT_TRUE(MakeDurableDirectory(&files_, "/srv").ok());
  testing::internal::CaptureStderr();
  files_.FailCalls(DiskCall::kSyncDirectory, 1, StatusCode::kPermissionDenied, /*count=*/2);
  EXPECT_TRUE(ClaimDataDirectory(&files_, "/srv/data").ok());
  EXPECT_TRUE(OpenDataDirectory(&files_, "/srv/data", {}, RandomUuid()).ok());
  EXPECT_THAT(testing::internal::GetCapturedStderr(), testing::HasSubstr("/srv: cannot be synced"));
}

}  // namespace
}  // namespace carillon
