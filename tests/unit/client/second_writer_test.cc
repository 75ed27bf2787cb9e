#include "client/second_writer.h"

#include <algorithm>
#include <string>
#include <thread>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <zstd.h>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/chunk/dictionary_trainer.h"
#include "base/model/removed_chunk.h"
#include "client/chunk_decoder.h"
#include "client/write/client_second_writer.h"
#include "client/write/writer_seals.h"
#include "tests/unit/client/map_server.h"

namespace carillon {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

const grpc::Status kAway(grpc::StatusCode::UNAVAILABLE, "away");

// As another version of zstd might.
Bytes PackAtLevel(ByteSpan lines, int level) {
  Bytes value(ZSTD_compressBound(lines.size()), '\0');
  value.resize(ZSTD_compress(value.data(), value.size(), lines.data(), lines.size(), level));
  return value;
}

std::uint64_t NowSeconds() {
  return WallSeconds(SystemClock().WallNow());
}

class SecondWriterTest : public ::testing::Test {
 protected:
  // By default, no dismissal takes the answers of FailNext.
  std::unique_ptr<SecondWriter> Make(SecondWriterOptions options,
                                     Duration return_time = std::chrono::hours(1)) {
    options.name = name_;
    return std::make_unique<ClientSecondWriter>(client_.get(), std::move(options),
                                                ClientSecondWriter::Sealing::kOwn, return_time);
  }
  void Open(SecondWriterOptions options) { writer_ = Make(std::move(options)); }
  Status Add(std::uint64_t epoch, std::string_view event) {
    return writer_->Add(Epoch(epoch), "WEB", "app", event);
  }
  // Every event of the range, sorted.
  std::vector<std::string> Stored() {
    std::vector<std::string> events;
    const auto stream = client_->ReadRange({.range = {Epoch(0), Epoch(1'000'000)}});
    for (auto item = stream->Next(); item.ok() && *item; item = stream->Next()) {
      if (!(*item)->chunk) continue;
      const auto raw = DecodeChunkValue((*item)->value);
      EXPECT_TRUE(raw.ok());
      const std::size_t count = ForEachEvent(*raw, [&](std::string_view event) {
        events.emplace_back(event);
        return true;
      });
      EXPECT_EQ(count, (*item)->chunk->events);
      EXPECT_EQ(raw->size(), (*item)->chunk->raw_bytes);
    }
    std::sort(events.begin(), events.end());
    return events;
  }

  // Of data; and those that only say that a writer comes or goes.
  std::vector<v1::CommitSecondRequest> Commits(bool with_chunks = true) const {
    auto commits = server_.commits();
    std::erase_if(commits, [&](const auto& one) { return one.chunks().empty() == with_chunks; });
    return commits;
  }

  // The slots of a name belong to the whole machine.
  const std::string name_ = fmt::format("test{}", RandomWriter());
  MapServer server_;
  std::unique_ptr<Client> client_ =
      *Client::Connect({.endpoints = {server_.endpoint()},
                        .retry = {.max_attempts = 5, .first_delay = std::chrono::milliseconds(1)}});
  std::unique_ptr<SecondWriter> writer_ = Make({.writer = 7});
};

TEST_F(SecondWriterTest, StoresEveryEventOnceAndCommitsEverySecond) {
  std::vector<std::string> sent;
  Open({.max_chunk_bytes = 2000, .max_open_seconds = 5, .max_in_flight = 4});
  for (int i = 0; i < 5000; ++i) {
    sent.push_back(fmt::format(R"({{"id":{},"hash":{}}})", i, i * 2654435761u));
    ASSERT_TRUE(Add(100 + static_cast<std::uint64_t>(i * 7 % 20), sent.back()).ok());
  }
  ASSERT_TRUE(writer_->Finish().ok());
  std::sort(sent.begin(), sent.end());
  EXPECT_TRUE(Stored() == sent);
  EXPECT_EQ(writer_->stats().events, 5000u);
  EXPECT_EQ(writer_->stats().chunks, server_.values().size());
  EXPECT_EQ(writer_->stats().seconds, Commits().size());
  for (const auto& [key, value] : server_.values()) EXPECT_LE(value.size(), 2000u);
}

TEST_F(SecondWriterTest, CommitsThousandsOfSecondsThatCloseAtOnce) {
  constexpr std::uint64_t kSeconds = 2000;
  Open({.max_open_seconds = kSeconds, .max_in_flight = 4});
  for (std::uint64_t i = 0; i < kSeconds; ++i) ASSERT_TRUE(Add(100 + i, "{}").ok());
  ASSERT_TRUE(writer_->Finish().ok());
  EXPECT_EQ(writer_->stats().seconds, kSeconds);
  EXPECT_EQ(Commits().size(), kSeconds);
}

TEST_F(SecondWriterTest, PutsADictionaryBeforeTheChunksThatNeedIt) {
  std::vector<std::string> sent;
  std::uint64_t epoch = 1000;
  // Until one is in use, and for some seconds more.
  for (std::uint64_t after = 0; after < 20; ++epoch) {
    after += writer_->stats().dictionaries;
    for (int i = 0; i < 5; ++i) {
      sent.push_back(
          fmt::format(R"({{"type":"WEB","hash":{},"page":"/index.html","agent":"Mozilla/5.0"}})",
                      (epoch * 20 + static_cast<std::uint64_t>(i)) * 2654435761u));
      ASSERT_TRUE(Add(epoch, sent.back()).ok());
    }
    ASSERT_TRUE(writer_->CommitSecond(Epoch(epoch), false).ok());
  }
  ASSERT_TRUE(writer_->Finish().ok());
  const auto values = server_.values();
  ChunkDecoder decoder(client_.get(), "events");
  std::vector<std::string> read;
  std::size_t with = 0;
  for (const auto& [text, value] : values) {
    const ChunkKey key = *ParseChunkKey(text);
    if (key.epoch == Epoch(0)) continue;
    with += DictionaryIdOf(value) != 0;
    const auto lines = decoder.Decode(key, value);
    ASSERT_TRUE(lines.ok()) << lines.status();
    ForEachEvent(*lines, [&](std::string_view event) {
      read.emplace_back(event);
      return true;
    });
  }
  EXPECT_GE(with, 19u);
  std::sort(sent.begin(), sent.end());
  std::sort(read.begin(), read.end());
  EXPECT_TRUE(read == sent);
}

TEST_F(SecondWriterTest, NamesADictionaryThatIsNotThere) {
  DictionaryTrainer trainer;
  for (int i = 0; !trainer.IsReady(); ++i) {
    trainer.Add(fmt::format(R"({{"page":"/index.html","agent":"Mozilla/5.0","n":{}}})", i) + '\n');
  }
  const auto dictionary = *Dictionary::Load(trainer.Train().value());
  const ChunkKey key{Epoch(100), "1", "cell0", "WEB", "app", 7};
  const Status status = ChunkDecoder(client_.get(), "events")
                            .Decode(key, EncodeChunkValue("{}\n", dictionary.get()))
                            .status();
  EXPECT_EQ(status.code(), StatusCode::kNotFound);
  EXPECT_THAT(std::string(Message(status)),
              HasSubstr(fmt::format("0:1:cell0:WEB:events:chunk{}", dictionary->id())));
}

// A load of a file that was killed between its chunks and their commit, and one after it.
TEST_F(SecondWriterTest, TakesOverTheSameLinesInAnotherPacking) {
  std::vector<std::string> events;
  Bytes lines;
  for (std::uint64_t i = 0; i < 100; ++i) {
    events.push_back(fmt::format(R"({{"page":"/index.html","n":{}}})", 100 + i * i % 97));
    lines += events.back() + '\n';
  }
  const ChunkKey key{Epoch(100), "1", "cell0", "WEB", "app", ChunkNumberOf({9, 4}, lines)};
  const Bytes packed = PackAtLevel(lines, 19);
  ASSERT_NE(packed, EncodeChunkValue(lines));
  ASSERT_TRUE(client_->PutChunk("events", key, SharedBytes(Bytes(packed))).ok());
  for (std::uint64_t i = 0; i < events.size(); ++i) {
    ASSERT_TRUE(writer_->AddFrom({9, 4 + i}, Epoch(100), "WEB", "app", events[i]).ok());
  }
  ASSERT_TRUE(writer_->Finish().ok());
  EXPECT_THAT(server_.values(), SizeIs(1));
  ASSERT_THAT(Commits(), SizeIs(1));
  EXPECT_EQ(Commits()[0].chunks(0).value_crc32c(), Crc32c(packed));
  std::sort(events.begin(), events.end());
  EXPECT_EQ(Stored(), events);
}

TEST_F(SecondWriterTest, TakesOverAnotherPackingThatOnlyTheCommitMeets) {
  std::string event = "{";
  for (int i = 0; i < 100; ++i) event += fmt::format(R"("page{}":{},)", i, i * i % 97);
  event.back() = '}';
  const Bytes lines = event + '\n';
  const ChunkKey key{Epoch(100), "1", "cell0", "WEB", "app", ChunkNumberOf({9, 4}, lines)};
  const Bytes packed = PackAtLevel(lines, 19);
  ASSERT_NE(packed, EncodeChunkValue(lines));
  ASSERT_TRUE(client_->PutChunk("events", key, SharedBytes(Bytes(packed))).ok());
  server_.FindConflictsAtCommit();
  ASSERT_TRUE(writer_->AddFrom({9, 4}, Epoch(100), "WEB", "app", event).ok());
  ASSERT_EQ(writer_->Finish(), OkStatus());
  ASSERT_THAT(Commits(), SizeIs(1));
  EXPECT_EQ(Commits()[0].chunks(0).value_crc32c(), Crc32c(packed));
  EXPECT_THAT(Stored(), ElementsAre(event));
}

TEST_F(SecondWriterTest, FailsRatherThanCommitOtherLinesThatOnlyTheCommitMeets) {
  const ChunkKey key{Epoch(100), "1", "cell0", "WEB", "app", ChunkNumberOf({9, 4}, "{\"n\":1}\n")};
  ASSERT_TRUE(client_->PutChunk("events", key, SharedBytes(EncodeChunkValue("{\"n\":2}\n"))).ok());
  server_.FindConflictsAtCommit();
  ASSERT_TRUE(writer_->AddFrom({9, 4}, Epoch(100), "WEB", "app", "{\"n\":1}").ok());
  EXPECT_EQ(writer_->Finish().code(), StatusCode::kFailedPrecondition);
  EXPECT_THAT(Commits(), IsEmpty());
}

TEST_F(SecondWriterTest, KeepsOtherLinesThatHaveTheNumberOfItsOwn) {
  ChunkKey key{Epoch(100), "1", "cell0", "WEB", "app", ChunkNumberOf({9, 4}, "{\"n\":1}\n")};
  const Bytes other = EncodeChunkValue("{\"other\":1}\n");
  ASSERT_TRUE(client_->PutChunk("events", key, SharedBytes(Bytes(other))).ok());
  ASSERT_TRUE(writer_->AddFrom({9, 4}, Epoch(100), "WEB", "app", "{\"n\":1}").ok());
  ASSERT_TRUE(writer_->Finish().ok());
  EXPECT_THAT(server_.values(), SizeIs(2));
  EXPECT_THAT(Stored(), ElementsAre("{\"n\":1}"));
}

// However often they are loaded, and however often they were removed.
TEST_F(SecondWriterTest, LinesThatWereRemovedGetTheNextNumberOfTheirOwn) {
  ChunkKey key{Epoch(100), "1", "cell0", "WEB", "app", ChunkNumberOf({9, 4}, "{\"n\":1}\n")};
  server_.Preload(key, "");
  key.number = NextChunkNumber(key.number);
  server_.Preload(key, "");
  key.number = NextChunkNumber(key.number);
  for (int load = 0; load < 2; ++load) {
    ASSERT_TRUE(writer_->AddFrom({9, 4}, Epoch(100), "WEB", "app", "{\"n\":1}").ok());
    ASSERT_TRUE(writer_->Finish().ok());
    ASSERT_THAT(Commits(), SizeIs(load + 1));
    EXPECT_EQ(Commits()[load].chunks(0).key(), ToString(key));
  }
  EXPECT_THAT(server_.values(), SizeIs(3));
}

TEST_F(SecondWriterTest, AChunkThatWasDeletedBeforeARepeatedCommitCountsAsDelivered) {
  const ChunkKey first{Epoch(100), "1", "cell0", "WEB", "app", std::uint64_t{7} << 32};
  const std::string removed(Message(IsNumberOfRemoved(first)));
  ASSERT_TRUE(Add(100, "{}").ok());
  const grpc::Status ok;  // for the put, and the list and the commit that announce the writer
  const grpc::Status commit(grpc::StatusCode::FAILED_PRECONDITION, "chunk " + removed);
  server_.FailNext({ok, ok, ok, commit, commit});
  ASSERT_TRUE(writer_->Finish().ok());
  EXPECT_THAT(Stored(), IsEmpty());
  EXPECT_EQ(writer_->stats().deleted_events, 1u);
}

TEST_F(SecondWriterTest, AChunkThatWasDeletedBeforeARepeatedPutCountsAsDelivered) {
  const ChunkKey first{Epoch(100), "1", "cell0", "WEB", "app", std::uint64_t{7} << 32};
  const grpc::Status put(grpc::StatusCode::ALREADY_EXISTS,
                         std::string(Message(IsNumberOfRemoved(first))));
  ASSERT_TRUE(Add(100, "{}").ok());
  server_.FailNext({put, put});
  ASSERT_TRUE(writer_->Finish().ok());
  EXPECT_THAT(server_.values(), IsEmpty());
  EXPECT_THAT(Stored(), IsEmpty());
  EXPECT_EQ(writer_->stats().deleted_events, 1u);
}

TEST_F(SecondWriterTest, EventsOfTwoSourcesShareNoChunk) {
  for (const std::uint64_t source : {8u, 9u, 0u}) {
    ASSERT_TRUE(writer_->AddFrom({source, 0}, Epoch(100), "WEB", "app", "{}").ok());
  }
  ASSERT_TRUE(writer_->Finish().ok());
  EXPECT_THAT(server_.values(), SizeIs(3));
}

TEST_F(SecondWriterTest, StoresNothingBeforeASecondIsClosed) {
  ASSERT_TRUE(Add(100, "{}").ok());
  writer_.reset();
  EXPECT_THAT(server_.values(), IsEmpty());
  EXPECT_THAT(server_.commits(), IsEmpty());
}

TEST_F(SecondWriterTest, NumbersItsChunksWithItsWriter) {
  ASSERT_TRUE(Add(100, "{}").ok());
  ASSERT_TRUE(writer_->Finish().ok());
  EXPECT_EQ(server_.values().begin()->first, "100:1:cell0:WEB:app:chunk30064771072");
}

TEST_F(SecondWriterTest, SealsASecondAfterTheOnesBeforeIt) {
  ASSERT_TRUE(Add(99, "{}").ok());
  ASSERT_TRUE(Add(100, "{}").ok());
  ASSERT_TRUE(writer_->CommitSecond(Epoch(100), true).ok());
  ASSERT_TRUE(writer_->Finish().ok());
  const auto commits = Commits();
  ASSERT_THAT(commits, SizeIs(2));
  EXPECT_EQ(commits[0].epoch(), 99u);
  EXPECT_FALSE(commits[0].has_seal());
  EXPECT_EQ(commits[1].seal().epoch(), 100u);
  EXPECT_EQ(commits[1].seal().name(), name_);
  EXPECT_EQ(Add(100, "{}").code(), StatusCode::kFailedPrecondition);
}

TEST_F(SecondWriterTest, GoesOnAfterFailuresThatPass) {
  server_.FailNext({kAway, kAway, kAway});
  ASSERT_TRUE(Add(100, "{}").ok());
  EXPECT_TRUE(writer_->Finish().ok());
  EXPECT_THAT(Stored(), SizeIs(1));
}

TEST_F(SecondWriterTest, TakesAnotherNumberWhenItsOwnIsSomebodyElses) {
  for (std::uint64_t i = 0; i < 20; ++i) {
    server_.Preload({Epoch(100), "1", "cell0", "WEB", "app", (std::uint64_t{7} << 32) + i},
                    "other bytes");
  }
  ASSERT_TRUE(Add(100, "{}").ok());
  ASSERT_TRUE(writer_->Finish().ok());
  EXPECT_THAT(server_.values(), SizeIs(21));
  EXPECT_EQ(server_.values().at("100:1:cell0:WEB:app:chunk30064771072"), "other bytes");
  EXPECT_THAT(Stored(), SizeIs(1));
}

TEST_F(SecondWriterTest, GivesUpWhenEveryNumberIsSomebodyElses) {
  server_.FailNext(
      std::vector<grpc::Status>(200, {grpc::StatusCode::ALREADY_EXISTS, "somebody else's"}));
  ASSERT_TRUE(Add(100, "{}").ok());
  EXPECT_EQ(writer_->Finish().code(), StatusCode::kAborted);
  EXPECT_EQ(server_.calls(), kMaxNextNumbers + 2);
}

TEST_F(SecondWriterTest, IsBrokenAfterTheFirstFailure) {
  server_.FailNext({{grpc::StatusCode::OUT_OF_RANGE, "too old"}});
  ASSERT_TRUE(Add(100, "{}").ok());
  const Status failure = writer_->Finish();
  EXPECT_EQ(failure.code(), StatusCode::kOutOfRange);
  EXPECT_THAT(ToString(failure), HasSubstr("put 100:1:cell0:WEB:app:chunk"));
  EXPECT_EQ(Add(101, "{}"), failure);
  EXPECT_EQ(writer_->Finish(), failure);
  EXPECT_THAT(server_.commits(), IsEmpty());
}

TEST_F(SecondWriterTest, RefusesABadEventAndGoesOn) {
  EXPECT_EQ(Add(100, "a\nb").code(), StatusCode::kInvalidArgument);
  EXPECT_TRUE(Add(100, "{}").ok());
  EXPECT_TRUE(writer_->Finish().ok());
  EXPECT_EQ(writer_->stats().events, 1u);
}

TEST_F(SecondWriterTest, CanBeUsedOnAfterFinish) {
  for (const char* event : {"1", "2", "3"}) {
    ASSERT_TRUE(Add(100, event).ok());
    ASSERT_TRUE(writer_->Finish().ok());
  }
  EXPECT_THAT(Stored(), SizeIs(3));
  EXPECT_THAT(Commits(), SizeIs(3));
}

TEST_F(SecondWriterTest, AnnouncesItselfBeforeItsFirstCommitAndSaysGoodbyeAtItsEnd) {
  ASSERT_TRUE(Add(100, "{}").ok());
  ASSERT_TRUE(writer_->Finish().ok());
  const auto commits = server_.commits();
  ASSERT_THAT(commits, SizeIs(4));
  EXPECT_TRUE(commits[0].chunks().empty());
  EXPECT_EQ(commits[0].seal().name(), name_);
  EXPECT_NE(commits[0].seal().process(), 0u);
  EXPECT_FALSE(commits[0].seal().leaves());
  EXPECT_EQ(commits[1].chunks().size(), 1);
  EXPECT_EQ(commits[2].seal().name(), kEndedWriter);
  EXPECT_EQ(commits[2].seal().epoch(), 100u);
  EXPECT_TRUE(commits[2].seal().leaves());
  // The name has promised nothing, so that its next process can still hold that second.
  EXPECT_EQ(commits[3].seal().name(), name_);
  EXPECT_EQ(commits[3].seal().epoch(), Seal::kNothing.value());
  EXPECT_TRUE(commits[3].seal().leaves());
  ASSERT_TRUE(Add(101, "{}").ok());
  ASSERT_TRUE(writer_->Finish().ok());
  EXPECT_EQ(server_.commits().back().seal().name(), name_);
}

TEST_F(SecondWriterTest, TwoLiveWritersOfOneNameSealUnderDifferentNames) {
  const auto other = Make({});
  ASSERT_TRUE(other->CommitSecond(Epoch(100), true).ok());
  ASSERT_TRUE(other->Finish().ok());
  EXPECT_EQ(server_.commits().back().seal().name(), name_ + ".slot2");
}

TEST_F(SecondWriterTest, AnIdleWriterDismissesTheNamesThatNoLiveWriterHas) {
  auto other = Make({}, /*return_time=*/Duration::zero());
  while (server_.commits().size() < 3) std::this_thread::yield();
  other.reset();
  writer_.reset();
  client_.reset();  // waits for the calls
  std::vector<std::string> names;
  for (const auto& commit : server_.commits()) {
    EXPECT_TRUE(commit.seal().leaves());
    names.push_back(commit.seal().name());
  }
  std::ranges::sort(names);
  EXPECT_THAT(names, ElementsAre(name_ + ".slot2", name_ + ".slot3", name_ + ".slot4"));
}

TEST_F(SecondWriterTest, SaysGoodbyeWhenItIsDestroyedAfterACommit) {
  ASSERT_TRUE(Add(100, "{}").ok());
  ASSERT_TRUE(writer_->CommitSecond(Epoch(100), true).ok());
  while (Commits().empty()) std::this_thread::yield();
  writer_.reset();
  EXPECT_TRUE(server_.commits().back().seal().leaves());
}

TEST_F(SecondWriterTest, AnnouncesItselfWhenItAcceptsAPunctualEvent) {
  ASSERT_TRUE(Add(NowSeconds() + 100, "{}").ok());
  while (server_.commits().empty()) std::this_thread::yield();
  writer_.reset();
  const auto commits = server_.commits();
  ASSERT_THAT(commits, SizeIs(2));
  EXPECT_FALSE(commits[0].seal().leaves());
  EXPECT_TRUE(commits[1].seal().leaves());
  EXPECT_EQ(commits[1].seal().epoch(), Seal::kNothing.value());
}

TEST_F(SecondWriterTest, RepeatsAFailedAnnouncementAndCommitsMeanwhile) {
  const grpc::Status ok;  // for the put and the list
  server_.FailNext({ok, ok, kAway, kAway, kAway, kAway, kAway});
  ASSERT_TRUE(Add(100, "{}").ok());
  ASSERT_TRUE(writer_->CommitSecond(Epoch(100), false).ok());
  while (Commits().empty()) std::this_thread::yield();
  ASSERT_TRUE(Add(101, "{}").ok());
  ASSERT_TRUE(writer_->Finish().ok());
  const auto commits = server_.commits();
  ASSERT_THAT(commits, SizeIs(5));
  EXPECT_TRUE(commits[1].has_seal() && !commits[1].seal().leaves());
  EXPECT_EQ(commits[2].chunks().size(), 1);
}

TEST_F(SecondWriterTest, SaysGoodbyeAfterAnAnnouncementWithoutAnAnswer) {
  const grpc::Status ok;
  server_.FailNext({ok, ok, kAway, kAway, kAway, kAway, kAway});
  ASSERT_TRUE(Add(100, "{}").ok());
  ASSERT_TRUE(writer_->Finish().ok());
  EXPECT_TRUE(server_.commits().back().seal().leaves());
}

TEST_F(SecondWriterTest, SaysGoodbyeAfterASealOfACompleteSecond) {
  server_.SetWatermark("1", 200);
  ASSERT_TRUE(writer_->CommitSecond(Epoch(100), true).ok());
  ASSERT_TRUE(writer_->Finish().ok());
  const auto commits = server_.commits();
  ASSERT_THAT(commits, SizeIs(2));
  EXPECT_EQ(commits[1].seal().writer(), commits[0].seal().writer());
  EXPECT_TRUE(commits[1].seal().leaves());
}

TEST_F(SecondWriterTest, ABrokenWriterLeavesAndPromisesNothing) {
  ASSERT_TRUE(Add(100, "{}").ok());
  ASSERT_TRUE(writer_->CommitSecond(Epoch(100), false).ok());
  while (Commits().empty()) std::this_thread::yield();
  server_.FailNext({{grpc::StatusCode::INVALID_ARGUMENT, "too large"}});
  ASSERT_TRUE(Add(99, "{}").ok());
  ASSERT_FALSE(writer_->Finish().ok());
  writer_.reset();
  EXPECT_TRUE(server_.commits().back().seal().leaves());
  EXPECT_EQ(server_.commits().back().seal().epoch(), Seal::kNothing.value());
}

TEST_F(SecondWriterTest, SealsTheSecondOfFinishWhenThatSecondHasEnded) {
  const std::uint64_t now = NowSeconds();
  ASSERT_TRUE(Add(now, "{}").ok());
  ASSERT_TRUE(writer_->Finish().ok());
  const auto seals_now = [now](const auto& commit) { return commit.seal().epoch() >= now; };
  while (std::ranges::none_of(server_.commits(), seals_now)) std::this_thread::yield();
  EXPECT_GT(NowSeconds(), now);
  EXPECT_TRUE(server_.commits().back().seal().leaves());
}

TEST_F(SecondWriterTest, OnlyTheEndOfAWriterSealsTheCurrentSecond) {
  WriterSeals seals(client_.get(), "events", "1", name_);
  seals.Join(Epoch(100));
  seals.NoteEvents(Epoch(100));
  EXPECT_EQ(seals.TakeGoodbye(WriterSeals::End::kForNow, Epoch(100)).at(0).seal,
            SealOf(kEndedWriter, Epoch(99), Seal::kLeaves));
  EXPECT_FALSE(seals.IsOwedSealDue(Epoch(100)));
  EXPECT_TRUE(seals.IsOwedSealDue(Epoch(101)));
  EXPECT_EQ(seals.TakeGoodbye(WriterSeals::End::kFinally, Epoch(100)).at(0).seal,
            SealOf(kEndedWriter, Epoch(100), Seal::kLeaves));
  EXPECT_THAT(seals.TakeGoodbye(WriterSeals::End::kFinally, Epoch(101)), IsEmpty());
}

}  // namespace
}  // namespace carillon
