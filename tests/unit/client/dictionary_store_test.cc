#include "client/write/dictionary_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/chunk/dictionary_trainer.h"
#include "tests/unit/client/map_server.h"

namespace carillon {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;

class DictionaryStoreTest : public ::testing::Test {
 protected:
  static std::shared_ptr<const Dictionary> Train() {
    DictionaryTrainer trainer;
    for (int i = 0; !trainer.IsReady(); ++i) {
      trainer.Add(fmt::format(R"({{"page":"/index.html","agent":"Mozilla/5.0","n":{}}})", i) +
                  '\n');
    }
    return *Dictionary::Load(trainer.Train().value());
  }
  static ChunkKey PlaceOf(const std::string& type) {
    return DictionaryKeyOf({Epoch(100), "1", "cell0", type, "app", 7}, "events", 0);
  }

  MapServer server_;
  std::unique_ptr<Client> client_ =
      *Client::Connect({.endpoints = {server_.endpoint()}, .retry = {.max_attempts = 1}});
  const DictionaryStore store_ = DictionariesIn(client_.get());
};

TEST_F(DictionaryStoreTest, FindsTheDictionariesOfAPlace) {
  const auto dictionary = Train();
  EXPECT_THAT(*store_.find(PlaceOf("WEB")), IsEmpty());
  ChunkKey key = PlaceOf("WEB");
  key.number = dictionary->id();
  ASSERT_EQ(store_.store(key, dictionary->bytes()), OkStatus());
  const auto found = store_.find(PlaceOf("WEB"));
  ASSERT_TRUE(found.ok());
  ASSERT_THAT(*found, SizeIs(1));
  EXPECT_EQ(found->front()->id(), dictionary->id());
  EXPECT_THAT(*store_.find(PlaceOf("APP")), IsEmpty());
}

TEST_F(DictionaryStoreTest, ADictionaryIsStoredOnlyWhenOthersFindIt) {
  const auto dictionary = Train();
  ChunkKey key = PlaceOf("WEB");
  key.number = dictionary->id();
  // The chunk is taken, its commit is not.
  server_.FailNext({grpc::Status::OK, {grpc::StatusCode::RESOURCE_EXHAUSTED, "full"}});
  EXPECT_EQ(StoreDictionary(client_.get(), key, dictionary->bytes()).code(),
            StatusCode::kResourceExhausted);
  EXPECT_THAT(server_.values(), SizeIs(1));
  EXPECT_THAT(*store_.find(PlaceOf("WEB")), IsEmpty());
}

}  // namespace
}  // namespace carillon
