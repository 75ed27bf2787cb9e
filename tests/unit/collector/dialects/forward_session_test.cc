#include "collector/dialects/forward_session.h"
#include "base/text/base64.h"

#include <gtest/gtest.h>

#include "collector/dialects/form.h"
#include "tests/unit/collector/dialects/msgpack_samples.h"

namespace carillon {
namespace {

using namespace samples;  // NOLINT: words of the tests

const std::string kChunk = "p8n9gmxTQVC8/nh2wlKKeQ==";

class ForwardSessionTest : public ::testing::Test {
 protected:
  Status Feed(std::string_view bytes, std::size_t piece = 0) {
    effects_.clear();
    if (piece == 0) piece = bytes.size() + 1;
    for (std::size_t at = 0; at < bytes.size(); at += piece) {
      RETURN_IF_ERROR(session_.Feed(bytes.substr(at, piece), &effects_));
    }
    return OkStatus();
  }
  const StoreEvents& Stored(std::size_t at = 0) { return std::get<StoreEvents>(effects_.at(at)); }
  static std::string ChunkOption(std::string_view chunk) {
    return Map(1) + Text("chunk") + Text(chunk);
  }
  static std::string AckOf(std::string_view chunk) { return Map(1) + Text("ack") + Text(chunk); }

  ForwardSession session_{ForwardOptions{}};
  std::vector<StreamEffect> effects_;
};

TEST_F(ForwardSessionTest, TakesAMessage) {
  ASSERT_TRUE(Feed(Array(3) + Text("app.web") + EventTime(1700000000, 123456789) + Map(1) +
                   Text("a") + Text("b"))
                  .ok());
  ASSERT_EQ(effects_.size(), 1u);
  const EventFields event = Stored().events.event(0);
  EXPECT_EQ(event.stream, "app.web");
  EXPECT_EQ(event.json, R"({"a":"b"})");
  EXPECT_EQ(event.time_us, 1700000000123456);
  EXPECT_EQ(event.id, "");
  EXPECT_EQ(Stored().acknowledgement, "");
}

TEST_F(ForwardSessionTest, AcknowledgesAChunkByteForByte) {
  // Fluentd's chunk ids end in a newline.
  ASSERT_TRUE(Feed(Array(4) + Text("t") + Seconds(5) + Map(0) + Map(2) + Text("size") + "\x01" +
                   Text("chunk") + Text(kChunk + "\n"))
                  .ok());
  EXPECT_EQ(Stored().acknowledgement, AckOf(kChunk + "\n"));
  EXPECT_EQ(Stored().refusal, "");
  EXPECT_EQ(Stored().events.event(0).id, kChunk + ":0");
}

TEST_F(ForwardSessionTest, TakesForwardMode) {
  ASSERT_TRUE(
      Feed(Array(3) + Text("t") + Array(2) + Entry(1, 10) + Entry(2, 20) + ChunkOption(kChunk))
          .ok());
  ASSERT_EQ(Stored().events.size(), 2u);
  EXPECT_EQ(Stored().events.event(1).json, R"({"n":20})");
  EXPECT_EQ(Stored().events.event(1).time_us, 2000000);
  EXPECT_EQ(Stored().events.event(1).id, kChunk + ":1");
}

// Fluent Bit with `retain_metadata_in_forward_mode on`: [[time, metadata], record].
TEST_F(ForwardSessionTest, KeepsTheMetadataOfFluentBit) {
  const std::string metadata = Map(1) + Text("level") + Text("info");
  const std::string record = Map(1) + Text("n") + Byte(7);
  const auto entry = [&record](const std::string& time, const std::string& with) {
    return Array(2) + Array(2) + time + with + record;
  };
  const std::string entries = entry(EventTime(0xffffffff, 0), Map(0)) +  // a group begins
                              entry(EventTime(5, 0), metadata) + entry(EventTime(6, 0), Map(0)) +
                              entry(EventTime(0xfffffffe, 0), Map(0));  // and ends
  for (const std::string& second : {Array(4) + entries, Long(0xc6, entries)}) {
    ASSERT_TRUE(Feed(Array(2) + Text("t") + second).ok());
    ASSERT_EQ(Stored().events.size(), 2u);
    EXPECT_EQ(Stored().events.event(0).json, R"({"n":7,"_metadata":{"level":"info"}})");
    EXPECT_EQ(Stored().events.event(0).time_us, 5000000);
    EXPECT_EQ(Stored().events.event(1).json, R"({"n":7})");
  }
  // One event alone, with a tag of its own.
  ASSERT_TRUE(Feed(Array(3) + Text("t") + Array(2) + EventTime(5, 0) + metadata + Map(0)).ok());
  EXPECT_EQ(Stored().events.event(0).json, R"({"_metadata":{"level":"info"}})");
  EXPECT_EQ(Stored().events.event(0).time_us, 5000000);
}

TEST_F(ForwardSessionTest, TakesPackedEntriesAsBinAndAsText) {
  const std::string packed = Entry(1, 10) + Entry(2, 20) + Entry(3, 30);
  for (const int head : {0xdb, 0xc6}) {
    ASSERT_TRUE(Feed(Array(3) + Text("t") + Long(head, packed) + ChunkOption(kChunk)).ok());
    ASSERT_EQ(Stored().events.size(), 3u);
    EXPECT_EQ(Stored().events.event(2).json, R"({"n":30})");
  }
}

TEST_F(ForwardSessionTest, TakesSeveralCompressedMembers) {
  const std::string option = Map(3) + Text("compressed") + Text("gzip") + Text("chunk") +
                             Text(kChunk) + Text("eventEntryDataSize") + "\x02";
  ASSERT_TRUE(
      Feed(Array(3) + Text("t") + Long(0xc6, Gzip(Entry(1, 1)) + Gzip(Entry(2, 2))) + option).ok());
  ASSERT_EQ(Stored().events.size(), 2u);
  EXPECT_EQ(Stored().acknowledgement, AckOf(kChunk));
}

TEST_F(ForwardSessionTest, TakesZstdFrames) {
  const std::string option =
      Map(2) + Text("compressed") + Text("zstd") + Text("chunk") + Text(kChunk);
  const std::string packed = Zstd(Entry(1, 1)) + Zstd(Entry(2, 2));
  ASSERT_TRUE(Feed(Array(3) + Text("t") + Long(0xc6, packed) + option).ok());
  ASSERT_EQ(Stored().events.size(), 2u);
  EXPECT_EQ(Stored().events.event(1).json, R"({"n":2})");
  const std::string bomb = Zstd(std::string(kMaxForwardBytes + 1, '\0'));
  for (const auto& [bytes, code] :
       {std::pair(packed.substr(0, packed.size() - 1), StatusCode::kInvalidArgument),
        std::pair(packed + "x", StatusCode::kInvalidArgument),
        std::pair(std::string("no frame"), StatusCode::kInvalidArgument),
        std::pair(bomb, StatusCode::kOutOfRange)}) {
    ForwardSession session{ForwardOptions{}};
    const std::string message = Array(3) + Text("t") + Long(0xc6, bytes) + option;
    EXPECT_EQ(session.Feed(message, &effects_).code(), code);
  }
}

TEST_F(ForwardSessionTest, RefusesMetricsAloneAndAcknowledgesThem) {
  const auto option = [](std::string_view signal) {
    return Map(2) + Text("fluent_signal") + std::string(signal) + Text("chunk") + Text(kChunk);
  };
  ASSERT_TRUE(Feed(Array(3) + Text("t") + Long(0xc6, "\xc1 no entries") + option("\x01") +
                   Array(3) + Text("t") + Array(1) + Entry(1, 7) +
                   option(std::string_view("\0", 1)))
                  .ok());
  ASSERT_EQ(effects_.size(), 2u);
  EXPECT_EQ(Stored(0).events.rejected(), 1u);
  EXPECT_EQ(Stored(0).acknowledgement, AckOf(kChunk));
  EXPECT_EQ(Stored(1).events.event(0).json, R"({"n":7})");
}

TEST_F(ForwardSessionTest, ATimeOfZeroIsNow) {
  ASSERT_TRUE(Feed(Array(3) + Text("t") + Seconds(0) + Map(0)).ok());
  EXPECT_EQ(Stored().events.event(0).time_us, std::nullopt);
}

// Connections of Fluent Bit, whose chunks are named by a hash of their content.
class FluentBitTest : public ::testing::Test {
 protected:
  class Connection {
   public:
    Connection(std::shared_ptr<ForwardRepeats> repeats, std::string_view address)
        : session_({.repeats = std::move(repeats)}) {
      session_.SetAddress(address);
    }
    // The id of the first event of a chunk with these entries.
    std::string Send(const std::string& entries, std::string_view tag = "t") {
      return SendAs(Sha512Hex({entries}).substr(0, 32), entries, tag);
    }
    std::string SendAs(std::string_view chunk, const std::string& entries,
                       std::string_view tag = "t") {
      std::vector<StreamEffect> effects;
      const std::string message =
          Array(3) + Text(tag) + Long(0xc6, entries) + Map(1) + Text("chunk") + Text(chunk);
      EXPECT_TRUE(session_.Feed(message, &effects).ok());
      return std::string(std::get<StoreEvents>(effects.at(0)).events.event(0).id);
    }
    void Acknowledge() { session_.HandleAcknowledged(1); }
    void End() {
      std::vector<StreamEffect> effects;
      session_.End(&effects);
    }

   private:
    ForwardSession session_;
  };
  Connection Connect(std::string_view address = "192.0.2.1") { return {repeats_, address}; }

  const std::shared_ptr<ForwardRepeats> repeats_ = std::make_shared<ForwardRepeats>(42);
  const std::string line_ = Entry(1700000000, 1);
};

TEST_F(FluentBitTest, EqualLinesOfTwoHostsHaveTwoIds) {
  Connection one = Connect("192.0.2.1");
  Connection two = Connect("192.0.2.2");
  EXPECT_NE(one.Send(line_), two.Send(line_));
}

TEST_F(FluentBitTest, EqualLinesOfOneHostHaveTwoIds) {
  Connection one = Connect();
  const std::string first = one.Send(line_);
  one.Acknowledge();
  const std::string second = one.Send(line_);
  EXPECT_NE(first, second);
  one.Acknowledge();
  one.End();
  EXPECT_NE(Connect().Send(line_), first);
  EXPECT_NE(Connect().Send(line_), second);
}

TEST_F(FluentBitTest, AChunkThatIsSentAgainWithoutAnAcknowledgementKeepsItsId) {
  std::string first;
  {
    Connection one = Connect();  // ends before anything is written
    first = one.Send(line_);
    one.End();
  }
  {
    Connection two = Connect();  // is reset, so that what was written may not have been read
    EXPECT_EQ(two.Send(line_), first);
    two.Acknowledge();
  }
  Connection three = Connect();
  EXPECT_EQ(three.Send(line_), first);
  three.Acknowledge();
  three.End();
  EXPECT_NE(Connect().Send(line_), first);
}

TEST_F(FluentBitTest, WhatWasLostIsFoundByItsContentItsTagAndItsHostAlone) {
  const std::string first = Connect().Send(line_);
  EXPECT_NE(Connect("192.0.2.2").Send(line_), first);
  EXPECT_NE(Connect().Send(line_, "other"), first);
  // Its message mode gives all records one name.
  const std::string name = Sha512Hex({""}).substr(0, 32);
  const std::string lost = Connect().SendAs(name, Entry(1, 1));
  EXPECT_NE(Connect().SendAs(name, Entry(1, 2)), lost);
  EXPECT_EQ(Connect().SendAs(name, Entry(1, 1)), lost);
}

TEST_F(FluentBitTest, AHashIsRecognizedAsBase64AndARandomNameIsTaken) {
  const std::string digits = Sha512Hex({line_}).substr(0, 32);
  std::string hash;
  for (std::size_t i = 0; i < digits.size(); i += 2) {
    hash.push_back(static_cast<char>(std::stoi(digits.substr(i, 2), nullptr, 16)));
  }
  const std::string name = ToBase64(hash);
  EXPECT_NE(Connect("192.0.2.1").SendAs(name, line_), Connect("192.0.2.2").SendAs(name, line_));
  EXPECT_EQ(Connect("192.0.2.1").SendAs(kChunk, line_), kChunk + ":0");
  EXPECT_EQ(Connect("192.0.2.2").SendAs(kChunk, line_), kChunk + ":0");
}

TEST(ForwardRepeatsTest, KnowsTheNewestLostOnes) {
  ForwardRepeats repeats(7);
  for (std::uint64_t i = 0; i <= ForwardRepeats::kMaxLost; ++i) {
    repeats.HandleLost({.low = i, .high = 0}, 1000 + i);
  }
  EXPECT_EQ(repeats.Take({.low = 0, .high = 0}), 7u);
  EXPECT_EQ(repeats.Take({.low = 1, .high = 0}), 1001u);
  EXPECT_EQ(repeats.Take({.low = 1, .high = 0}), 8u);
}

TEST_F(ForwardSessionTest, BytesMayBeCutAnywhere) {
  const std::string message =
      Array(3) + Text("t") + Array(2) + Entry(1, 10) + Entry(2, 20) + ChunkOption(kChunk);
  for (std::size_t piece = 1; piece < message.size(); ++piece) {
    ASSERT_TRUE(Feed(message + message, piece).ok());
    ASSERT_EQ(effects_.size(), 2u);
    EXPECT_EQ(Stored(1).events.size(), 2u);
  }
}

TEST_F(ForwardSessionTest, RejectsOneRecordAndTakesTheOthers) {
  const std::string deep =
      Array(2) + Seconds(1) + Map(1) + Text("a") + std::string(64, '\x91') + "\x01";
  const std::string number = Array(2) + Seconds(1) + "\x07";
  ASSERT_TRUE(
      Feed(Array(2) + Text("t") + Array(4) + Entry(1, 1) + deep + number + Entry(2, 2)).ok());
  const SentEvents& events = Stored().events;
  EXPECT_EQ(events.rejected(), 2u);
  EXPECT_EQ(events.rejection(1)->text, "entries[1]: the event is nested deeper than 64 levels");
  EXPECT_EQ(events.rejection(2)->text, "entries[2]: the record is not a map");
  EXPECT_EQ(events.event(3).json, R"({"n":2})");
}

TEST_F(ForwardSessionTest, SplitsALargeMessageAndAcknowledgesItsLastPart) {
  std::string packed;
  for (std::size_t i = 0; i < kMaxEventsInRequest + 5; ++i) packed += Entry(1, 1);
  ASSERT_TRUE(Feed(Array(3) + Text("t") + Long(0xdb, packed) + ChunkOption(kChunk)).ok());
  ASSERT_EQ(effects_.size(), 2u);
  EXPECT_EQ(Stored(0).events.size(), kMaxEventsInRequest);
  EXPECT_EQ(Stored(0).acknowledgement, "");
  EXPECT_EQ(Stored(1).events.size(), 5u);
  EXPECT_EQ(Stored(1).events.event(4).id, kChunk + ":10004");
  EXPECT_EQ(Stored(1).acknowledgement, AckOf(kChunk));
}

TEST_F(ForwardSessionTest, AcknowledgesAnEmptyChunk) {
  ASSERT_TRUE(Feed(Array(3) + Text("t") + Array(0) + ChunkOption(kChunk)).ok());
  EXPECT_TRUE(Stored().events.empty());
  EXPECT_EQ(Stored().acknowledgement, AckOf(kChunk));
}

TEST_F(ForwardSessionTest, IgnoresHeartbeats) {
  ASSERT_TRUE(Feed(std::string_view("\0\xc0\0", 3)).ok());
  EXPECT_TRUE(effects_.empty());
}

TEST_F(ForwardSessionTest, RefusesWhatIsNoMessage) {
  const std::vector<std::string> bad = {
      Text("GET / HTTP/1.1"),
      Array(1) + Text("t"),
      Array(5) + Text("t") + "\x01\x01\x01\x01",
      Array(2) + "\x01\x01",
      Array(2) + Text("t") + "\x01",
      Byte(0xc1),
      Array(2) + Text("t") + Array(1) + "\x01",
      Array(3) + Text("t") + Array(0) + "\x01",
      Array(3) + Text("t") + Array(0) + Map(1) + Text("chunk") + "\x01",
      Array(2) + Text("t") + Long(0xdb, "\x92\x01"),
      Array(2) + Text("t") + Long(0xdb, "\xc1"),
      Array(3) + Text("t") + Long(0xdb, "x") + Map(1) + Text("compressed") + Text("gzip"),
      Array(3) + Text("t") + Long(0xdb, "") + Map(1) + Text("compressed") + Text("zip"),
      Array(3) + Text("t") + Array(0) + Map(1) + Text("chunk") + Long(0xdb, std::string(257, 'c')),
      Array(2) + Long(0xdb, std::string(513, 't')) + Array(0)};
  for (const std::string& bytes : bad) {
    ForwardSession session{ForwardOptions{}};
    const Status status = session.Feed(bytes, &effects_);
    EXPECT_EQ(status.code(), StatusCode::kInvalidArgument) << bytes;
    EXPECT_TRUE(Message(status).starts_with("forward: ")) << Message(status);
  }
  EXPECT_TRUE(effects_.empty());
  EXPECT_EQ(Feed(Array(2) + Text("t") + Byte(0xdd) + std::string(4, '\xff')).code(),
            StatusCode::kOutOfRange);
}

class ForwardHandshakeTest : public ::testing::Test {
 protected:
  static ForwardOptions WithKeys(std::vector<ForwardUser> users = {}) {
    return {.shared_keys = {"other", "secret"},
            .users = std::move(users),
            .server_host = "collector",
            .nonce = std::string(16, 'n'),
            .user_salt = std::string(16, 's')};
  }
  static std::string Ping(std::string_view key, std::string_view user = "",
                          std::string_view password = "", std::string_view host = "client") {
    return Array(6) + Text("PING") + Text(host) + Text("salt") +
           Text(Sha512Hex({"salt", host, std::string(16, 'n'), key})) + Text(user) +
           Text(user.empty() ? "" : Sha512Hex({std::string(16, 's'), user, password}));
  }
  static std::string Sent(const StreamEffect& effect) { return std::get<SendBytes>(effect).bytes; }
  std::vector<StreamEffect> effects_;
};

TEST_F(ForwardHandshakeTest, DigestIsSha512) {
  EXPECT_TRUE(Sha512Hex({"a", "bc"}).starts_with("ddaf35a193617abacc417349ae204131"));
}

TEST_F(ForwardHandshakeTest, TakesAClientThatKnowsASharedKey) {
  ForwardSession session(WithKeys());
  session.Begin(&effects_);
  EXPECT_EQ(Sent(effects_.at(0)), Array(2) + Text("HELO") + Map(3) + Text("nonce") + "\xc4\x10" +
                                      std::string(16, 'n') + Text("auth") +
                                      std::string("\xc4\0", 2) + Text("keepalive") + "\xc3");
  ASSERT_TRUE(
      session.Feed(Ping("secret") + Array(3) + Text("t") + Seconds(1) + Map(0), &effects_).ok());
  EXPECT_EQ(Sent(effects_.at(1)),
            Array(5) + Text("PONG") + "\xc3" + Text("") + Text("collector") +
                Text(Sha512Hex({"salt", "collector", std::string(16, 'n'), "secret"})));
  EXPECT_EQ(session.key(), "secret");
  EXPECT_EQ(std::get<StoreEvents>(effects_.at(2)).events.size(), 1u);
}

TEST_F(ForwardHandshakeTest, TakesAUserWithItsPassword) {
  ForwardSession session(WithKeys({{"ann", "a1"}, {"bob", "b2"}}));
  ASSERT_TRUE(session.Feed(Ping("secret", "bob", "b2"), &effects_).ok());
  EXPECT_EQ(session.key(), "bob");
}

TEST_F(ForwardHandshakeTest, TellsTheOthersWhyNot) {
  for (const std::string& ping :
       {Ping("wrong"), Ping("secret"), Ping("secret", "bob", "a1"), Ping("secret", "eve", "a1"),
        Ping("secret", "bob", "b2", "collector")}) {
    effects_.clear();
    ForwardSession session(WithKeys({{"ann", "a1"}, {"bob", "b2"}}));
    EXPECT_EQ(session.Feed(ping, &effects_).code(), StatusCode::kUnauthenticated);
    EXPECT_TRUE(Sent(effects_.at(0)).starts_with(Array(5) + Text("PONG") + "\xc2"));
    EXPECT_EQ(session.key(), "");
  }
}

TEST_F(ForwardHandshakeTest, TakesNoEventsBeforeIt) {
  ForwardSession session(WithKeys());
  EXPECT_EQ(session.Feed(Array(3) + Text("t") + Seconds(1) + Map(0), &effects_).code(),
            StatusCode::kInvalidArgument);
  EXPECT_TRUE(effects_.empty());
}

}  // namespace
}  // namespace carillon
