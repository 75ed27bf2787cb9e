#include "feed/services/exports/export_files.h"

#include <map>

#include <gmock/gmock.h>

#include "base/model/epoch_set.h"

namespace carillon {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class ExportFilesTest : public testing::Test, public Destination {
 public:
  const std::string& place() const override { return place_; }
  Status Check() override { return OkStatus(); }
  Status Put(const std::string& name, const FileContent& content,
             const IsWanted& /*is_wanted*/) override {
    stored_[name] = Bytes(content.bytes());
    return OkStatus();
  }
  Status Create(const std::string& name, const FileContent& content,
                const IsWanted& is_wanted) override {
    return stored_.contains(name) ? AlreadyExists("{}", name) : Put(name, content, is_wanted);
  }
  StatusOr<std::optional<Bytes>> Get(const std::string& name, FileRange range) override {
    if (!may_read_ || (!may_list_ && !stored_.contains(name))) {
      return MakeStatus(StatusCode::kPermissionDenied, "AccessDenied");
    }
    if (!stored_.contains(name)) return std::nullopt;
    return stored_[name].substr(range.offset, range.length);
  }
  StatusOr<std::optional<std::uint64_t>> SizeOf(const std::string& name) override {
    ASSIGN_OR_RETURN(const std::optional<Bytes> bytes, Read(name, Bytes::npos));
    if (!bytes) return std::nullopt;
    return bytes->size();
  }
  StatusOr<FilePage> List(const FileQuery& /*query*/) override {
    return MakeStatus(StatusCode::kPermissionDenied, "a writer need not be allowed to list");
  }
  Status Remove(const std::string& name) override {
    stored_.erase(name);
    return OkStatus();
  }

 protected:
  ExportFiles Open(const std::string& cluster, const std::string& group = "g",
                   bool overwrite = false) {
    return {this,
            {.owner = {.cluster = cluster, .group = group, .destination = "/as/" + group},
             .owner_file = window_.OwnerName(),
             .is_new = true,
             .overwrite = overwrite,
             .has_group = [this](const std::string& name) { return groups_.contains(name); },
             .warn = [this](const std::string& text) { warnings_.push_back(text); }}};
  }

  // Writes the window's files with these contents, and its manifest.
  Status Write(ExportFiles&& files, const std::vector<Bytes>& contents) {
    std::vector<ExportedFile> entries;
    for (std::uint32_t number = 1; number <= contents.size(); ++number) {
      const FileContent content(contents[number - 1]);
      RETURN_IF_ERROR(files.PutFile(window_, {.number = number}, &content, Always));
      entries.push_back(EntryOf(number, content.bytes().size()));
    }
    return files.PutManifest(window_, entries, Always).status();
  }
  ExportedFile EntryOf(std::uint32_t number, std::uint64_t bytes) const {
    const std::string path = window_.FileName(number);
    return {.name = path.substr(path.rfind('/') + 1), .events = 1, .bytes = bytes};
  }
  static bool Always() { return true; }

  const std::string place_ = "/out";
  WindowFiles window_{.bucket = "events", .window = EpochsFrom(600, 1200), .ending = "zst"};
  std::map<std::string, Bytes> stored_;
  bool may_read_ = true;
  bool may_list_ = true;
  std::set<std::string> groups_ = {"g"};
  std::vector<std::string> warnings_;
};

TEST_F(ExportFilesTest, RefusesAnotherClusterEvenInAnotherWindow) {
  ASSERT_TRUE(Write(Open("a"), {"one"}).ok());
  const auto before = stored_;
  window_.window = EpochsFrom(1200, 1800);
  EXPECT_THAT(Message(Write(Open("b"), {"two"})), HasSubstr("another cluster (a)"));
  EXPECT_FALSE(Write(Open("b", "g", /*overwrite=*/true), {"two"}).ok());
  EXPECT_EQ(stored_, before);
}

TEST_F(ExportFilesTest, RefusesAnotherNameOfTheDestinationWhileItsExportExists) {
  ASSERT_TRUE(Write(Open("a"), {"one"}).ok());
  EXPECT_THAT(Message(Open("a", "h").CheckOwner().status()), HasSubstr("export to /as/g"));
  groups_ = {"h"};
  EXPECT_TRUE(Write(Open("a", "h"), {"one"}).ok());
  EXPECT_TRUE(Open("a", "h").CheckOwner().value());
}

TEST_F(ExportFilesTest, KeepsFilesWithoutAnOwnerAndDoesNotClaimThem) {
  ASSERT_TRUE(Write(Open("a"), {"one", "two"}).ok());
  stored_.erase(window_.OwnerName());
  const auto before = stored_;
  EXPECT_THAT(Message(Write(Open("b"), {"one and more"})), HasSubstr("--overwrite"));
  window_.ending = "gz";
  EXPECT_FALSE(Write(Open("b"), {"one"}).ok());
  EXPECT_EQ(stored_, before);
}

TEST_F(ExportFilesTest, ReplacesAParquetFileThatDiffersOnlyInItsFooter) {
  const auto parquet = [](const Bytes& pages, const Bytes& footer) {
    return "PAR1" + pages + footer + static_cast<char>(footer.size()) + Bytes(3, '\0') + "PAR1";
  };
  window_.ending = "parquet";
  ASSERT_TRUE(Write(Open("a"), {parquet("rows", "footer")}).ok());
  EXPECT_FALSE(Write(Open("a"), {parquet("more", "footer with bounds")}).ok());
  EXPECT_TRUE(Write(Open("a"), {parquet("rows", "footer with bounds")}).ok());
  EXPECT_EQ(stored_[window_.FileName(1)], parquet("rows", "footer with bounds"));
}

TEST_F(ExportFilesTest, KeepsAManifestThatListsUnknownFiles) {
  ASSERT_TRUE(Write(Open("a"), {"one", "two"}).ok());
  const auto before = stored_;
  EXPECT_FALSE(Write(Open("a"), {"one"}).ok());
  EXPECT_EQ(stored_, before);
}

TEST_F(ExportFilesTest, OverwriteLeavesNoEventTwice) {
  ASSERT_TRUE(Write(Open("a"), {"one", "two"}).ok());
  ASSERT_TRUE(Write(Open("a", "g", /*overwrite=*/true), {"one two"}).ok());
  EXPECT_EQ(stored_[window_.FileName(1)], "one two");
  EXPECT_FALSE(stored_.contains(window_.FileName(2)));
}

TEST_F(ExportFilesTest, ReplacesItsOwnFileAfterADeletion) {
  ASSERT_TRUE(Write(Open("a"), {"one two"}).ok());
  const FileContent less("one");
  ASSERT_TRUE(Open("a").PutFile(window_, {.number = 1, .revision = 1}, &less, Always).ok());
  EXPECT_EQ(stored_[window_.FileName(1)], "one");
}

TEST_F(ExportFilesTest, NoticesMissingFilesAndListsThemApart) {
  for (const bool may_list : {true, false}) {
    may_list_ = may_list;
    stored_.clear();
    ASSERT_TRUE(Write(Open("a"), {"one", "two"}).ok());
    ExportFiles files = Open("a");
    EXPECT_THAT(files.FindMissing(window_).value(), testing::IsEmpty());
    stored_.erase(window_.FileName(1));
    EXPECT_THAT(files.PutManifest(window_, {EntryOf(1, 3), EntryOf(2, 3)}, Always).value(),
                ElementsAre(window_.FileName(1)));
    EXPECT_THAT(stored_[window_.ManifestName()], HasSubstr(R"("events":1,"bytes":3,"files":)"));
    stored_[window_.FileName(2)] = "t";
    EXPECT_THAT(files.FindMissing(window_).value(),
                ElementsAre(window_.FileName(2), window_.FileName(1)));
    stored_.clear();
    EXPECT_THAT(files.FindMissing(window_).value(), ElementsAre(window_.ManifestName()));
    EXPECT_THAT(ToString(files.CheckOwner().status()), HasSubstr("carillon group remove g"));
  }
}

TEST_F(ExportFilesTest, KeepsTheRulesWhereItMayOnlyWrite) {
  may_read_ = false;
  ASSERT_TRUE(Write(Open("a"), {"one"}).ok());
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("cannot read")));
  EXPECT_FALSE(Write(Open("b"), {"two"}).ok());
  stored_.erase(window_.OwnerName());
  EXPECT_FALSE(Write(Open("b"), {"two"}).ok());
  EXPECT_EQ(stored_[window_.FileName(1)], "one");
}

}  // namespace
}  // namespace carillon
