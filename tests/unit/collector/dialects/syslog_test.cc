// Syslog and RELP.
#include <gtest/gtest.h>

#include "collector/dialects/relp_session.h"
#include "collector/dialects/syslog_session.h"

namespace carillon {
namespace {

class SyslogTest : public ::testing::Test {
 protected:
  Status Feed(std::string_view bytes, std::size_t piece = 1 << 30) {
    for (std::size_t at = 0; at < bytes.size(); at += piece) {
      effects_.clear();
      RETURN_IF_ERROR(session_.Feed(bytes.substr(at, piece), &effects_));
      for (StreamEffect& effect : effects_) Keep(std::get<StoreEvents>(effect).events);
    }
    return OkStatus();
  }
  void Keep(const SentEvents& events) {
    for (std::size_t i = 0; i < events.size(); ++i) {
      const EventFields event = events.event(i);
      jsons_.emplace_back(event.json);
      streams_.emplace_back(event.stream);
      times_.push_back(event.time_us.value_or(-1));
    }
  }
  // The event of one message.
  std::string Json(std::string_view message) {
    jsons_.clear();
    streams_.clear();
    times_.clear();
    EXPECT_TRUE(Feed(fmt::format("{} {}", message.size(), message)).ok());
    return jsons_.size() == 1 ? jsons_[0] : "";
  }

  SyslogSession session_;
  std::vector<StreamEffect> effects_;
  std::vector<std::string> jsons_;
  std::vector<std::string> streams_;
  std::vector<std::int64_t> times_;
};

TEST_F(SyslogTest, ReadsRfc5424) {
  EXPECT_EQ(
      Json("<165>1 2023-11-14T22:13:20.003Z mymachine.example.com evntslog 12 ID47 "
           "[exampleSDID@32473 iut=\"3\" eventSource=\"App\\\"li\\]c\"][x@1] \xef\xbb\xbfhello"),
      R"({"facility":"local4","severity":"notice","hostname":"mymachine.example.com",)"
      R"("app_name":"evntslog","proc_id":"12","msg_id":"ID47","structured_data":)"
      R"({"exampleSDID@32473":{"iut":"3","eventSource":"App\"li]c"},"x@1":{}},)"
      R"("message":"hello"})");
  EXPECT_EQ(streams_[0], "evntslog");
  EXPECT_EQ(times_[0], 1700000000003000);
  EXPECT_EQ(Json("<14>1 - - - - - - "), R"({"facility":"user","severity":"info","message":""})");
  EXPECT_EQ(times_[0], -1);
}

TEST_F(SyslogTest, ReadsRfc3164Leniently) {
  EXPECT_EQ(
      Json("<34>Oct 11 22:14:15 mymachine su[7]: 'su root' failed"),
      R"({"facility":"auth","severity":"crit","syslog_timestamp":"Oct 11 22:14:15",)"
      R"("hostname":"mymachine","app_name":"su","proc_id":"7","message":"'su root' failed"})");
  EXPECT_EQ(streams_[0], "su");
  EXPECT_EQ(
      Json("<13>2023-11-14T22:13:20+00:00 h tag: m"),
      R"({"facility":"user","severity":"notice","hostname":"h","app_name":"tag","message":"m"})");
  EXPECT_EQ(times_[0], 1700000000000000);
  EXPECT_EQ(Json("<13>Oct  1 22:14:15 tag: m"),
            R"({"facility":"user","severity":"notice","syslog_timestamp":"Oct  1 22:14:15",)"
            R"("app_name":"tag","message":"m"})");
  EXPECT_EQ(Json("<14>Nov 14 22:13:20 h2 app2[9] hello"),
            R"({"facility":"user","severity":"info","syslog_timestamp":"Nov 14 22:13:20",)"
            R"("hostname":"h2","app_name":"app2","proc_id":"9","message":"hello"})");
  EXPECT_EQ(Json("<13>just words"),
            R"({"facility":"user","severity":"notice","message":"just words"})");
  EXPECT_EQ(Json("no priority"), R"({"message":"no priority"})");
  EXPECT_EQ(Json("<999>x"), R"({"message":"<999>x"})");
}

// Cisco writes "seq no:timestamp: %facility-severity-MNEMONIC:description".
TEST_F(SyslogTest, ReadsWhatDevicesOfCiscoWrite) {
  EXPECT_EQ(Json("<189>28: *Mar  1 00:00:02.345: %SYS-5-CONFIG_I: Configured from console"),
            R"({"facility":"local7","severity":"notice","syslog_timestamp":"*Mar  1 00:00:02.345",)"
            R"("sequence":"28","app_name":"%SYS-5-CONFIG_I","message":"Configured from console"})");
  EXPECT_EQ(streams_[0], "SYS");  // and not one for each message, or each of its names
  EXPECT_EQ(times_[0], -1);
  EXPECT_EQ(Json("<166>Dec 18 2026 15:00:00 asa1 : %ASA-6-302013: Built"),
            R"({"facility":"local4","severity":"info","syslog_timestamp":"Dec 18 2026 15:00:00",)"
            R"("hostname":"asa1","app_name":"%ASA-6-302013","message":"Built"})");
  EXPECT_EQ(streams_[0], "ASA");
  const std::pair<const char*, const char*> others[] = {
      // With service sequence-numbers, with a host, with a zone, since it was started, without.
      {"<189>29: 000021: Mar  1 18:46:11: %SYS-5-X: m", R"("Mar  1 18:46:11","sequence":"000021")"},
      {"<189>29: sw1: .Mar  1 18:46:11.123 PST: %SYS-5-X: m",
       R"(".Mar  1 18:46:11.123 PST","sequence":"29","hostname":"sw1")"},
      {"<189>29: 1w2d: %SYS-5-X: m", R"("1w2d","sequence":"29")"},
      {"<189>29: 00:00:46: %SYS-5-X: m", R"("00:00:46","sequence":"29")"},
      // Nexus, ASA without a host and in the format EMBLEM.
      {"<189>: 2026 Dec 18 15:00:00 UTC: %SYS-5-X: m", R"("2026 Dec 18 15:00:00 UTC")"},
      {"<166>Dec 18 2026 15:00:00: %SYS-5-X: m", R"("Dec 18 2026 15:00:00")"},
      {"<166>:Dec 18 15:00:00 UTC: %SYS-5-X: m", R"("Dec 18 15:00:00 UTC")"}};
  for (const auto& [message, header] : others) {
    const std::string json = Json(message);
    EXPECT_NE(json.find(fmt::format(
                  R"("syslog_timestamp":{},"app_name":"%SYS-5-X","message":"m"}})", header)),
              std::string::npos)
        << message << "\n"
        << json;
  }
  EXPECT_NE(Json("<189>30: %SYS-5-X: m").find(R"("sequence":"30","app_name":"%SYS-5-X")"),
            std::string::npos);
  // IOS XR names the node, and the process before the name.
  EXPECT_NE(Json("<189>31: RP/0/RSP0/CPU0:Dec 18 15:00:00.123 : ifmgr[234]: %PKT-3-X : m")
                .find(R"("Dec 18 15:00:00.123","sequence":"31","hostname":"RP/0/RSP0/CPU0",)"
                      R"("app_name":"ifmgr","proc_id":"234","message":"%PKT-3-X : m")"),
            std::string::npos)
      << jsons_[0];
}

TEST_F(SyslogTest, ReadsWhatHerokuAndArubaWrite) {
  // RFC 5424 without structured data (heroku/logplex).
  EXPECT_EQ(Json("<190>1 2023-11-14T22:13:20.003+00:00 host app web.3 - State changed"),
            R"({"facility":"local7","severity":"info","hostname":"host","app_name":"app",)"
            R"("proc_id":"web.3","message":"State changed"})");
  EXPECT_EQ(times_[0], 1700000000003000);
  EXPECT_NE(Json("<190>1 2023-11-14T22:13:20Z host app web.3 - [info] listening")
                .find(R"("message":"[info] listening")"),
            std::string::npos);
  EXPECT_EQ(Json("<143>Dec 18 15:00:00 2026 aruba1 sapd[2345]: <NOTI> up"),
            R"({"facility":"local1","severity":"debug",)"
            R"("syslog_timestamp":"Dec 18 15:00:00 2026","hostname":"aruba1",)"
            R"("app_name":"sapd","proc_id":"2345","message":"<NOTI> up"})");
}

// `logging origin-id`, and rsyslog or syslog-ng that pass on what a device wrote.
TEST_F(SyslogTest, ReadsWhatDevicesOfCiscoWriteThroughOthers) {
  const std::pair<const char*, const char*> messages[] = {
      {"<189>28: sw1: 000021: *Mar  1 18:46:11.123 UTC: %SYS-5-X: m",
       R"("*Mar  1 18:46:11.123 UTC","sequence":"000021","hostname":"sw1")"},
      {"<189>Dec 18 15:00:00 10.1.1.1 28: *Mar  1 18:46:11.123: %SYS-5-X: m",
       R"("*Mar  1 18:46:11.123","sequence":"28","hostname":"10.1.1.1")"},
      {"<189>Dec 18 15:00:00 10.1.1.1 28: sw1: *Mar  1 18:46:11: %SYS-5-X: m",
       R"("*Mar  1 18:46:11","sequence":"28","hostname":"sw1")"},
      {"<189>Dec 18 15:00:00 10.1.1.1 .Mar  1 18:46:11: %SYS-5-X: m",
       R"(".Mar  1 18:46:11","hostname":"10.1.1.1")"},
      {"<189>Dec 18 15:00:00 10.1.1.1 28: %SYS-5-X: m",
       R"("Dec 18 15:00:00","sequence":"28","hostname":"10.1.1.1")"}};
  for (const auto& [message, header] : messages) {
    EXPECT_EQ(Json(message), fmt::format(R"({{"facility":"local7","severity":"notice",)"
                                         R"("syslog_timestamp":{},"app_name":"%SYS-5-X",)"
                                         R"("message":"m"}})",
                                         header))
        << message;
  }
  EXPECT_NE(Json("<13>2023-11-14T22:13:20Z sw1 28: *Mar  1 18:46:11: %SYS-5-X: m")
                .find(R"("syslog_timestamp":"*Mar  1 18:46:11")"),
            std::string::npos);
  EXPECT_EQ(times_[0], 1700000000000000);
}

TEST_F(SyslogTest, WhatHasNoTagStaysWhole) {
  for (const char* message :
       {R"({"a":1})", R"({"a": 1, "b": [2]})", "http://example.com is up", "C:\\\\temp is full",
        R"(level=info msg="a: b")", "2026-10-11 22:14:15 ERROR x: y", "a\tb: c", "<x>: y"}) {
    const std::string json = Json(fmt::format("<13>Oct 11 22:14:15 HOST {}", message));
    JsonDocument document;
    ASSERT_TRUE(document.Parse(json).ok());
    EXPECT_EQ(document.root()["hostname"].Text(), "HOST");
    EXPECT_EQ(document.root()["message"].Text(), message);
    EXPECT_EQ(streams_[0], "");
  }
  EXPECT_EQ(Json(R"(<13>Oct 11 22:14:15 {"a":1, "b":2})"),
            R"({"facility":"user","severity":"notice","syslog_timestamp":"Oct 11 22:14:15",)"
            R"("message":"{\"a\":1, \"b\":2}"})");
  // Readers of ArcSight's format want all of it.
  EXPECT_NE(Json("<13>Oct 11 22:14:15 HOST CEF:0|Vendor|Product|1|100|worm|10|src=10.0.0.1")
                .find(R"("app_name":"CEF","message":"CEF:0|Vendor|)"),
            std::string::npos);
}

TEST_F(SyslogTest, AHostMayBeAnAddressOfIpv6) {
  for (const char* host : {"::ffff:10.1.1.1", "::1", "fe80::1%eth0", "2001:db8::5"}) {
    EXPECT_EQ(Json(fmt::format("<13>Oct 11 22:14:15 {} su: hi", host)),
              fmt::format(R"({{"facility":"user","severity":"notice","syslog_timestamp":)"
                          R"("Oct 11 22:14:15","hostname":"{}","app_name":"su","message":"hi"}})",
                          host));
  }
}

// Lines of philhagen/sof-elk#408, Azure-Sentinel#2681, crowdsecurity/hub#940, and
// graylog-guide-ubiquity-unify-ap#2.
TEST_F(SyslogTest, ReadsWhatUniFisDevicesWrite) {
  const std::string begin = R"({"facility":"user","severity":"info",)";
  EXPECT_EQ(Json("<14>Aug  7 22:21:57 AP-3AU7ProXG aabbccddeeff,U7-Pro-XG-8.6.11+18870: "
                 "hostapd[6885]: wifi0ap1: STA 00:99:88:77:66:55 WPA: x"),
            begin + R"("syslog_timestamp":"Aug  7 22:21:57","hostname":"AP-3AU7ProXG",)"
                    R"("device":"aabbccddeeff,U7-Pro-XG-8.6.11+18870","app_name":"hostapd",)"
                    R"("proc_id":"6885","message":"wifi0ap1: STA 00:99:88:77:66:55 WPA: x"})");
  EXPECT_EQ(streams_[0], "hostapd");  // and none for each device
  const std::string tail = R"(,"app_name":"hostapd","message":"m"})";
  const std::string timed = begin + R"("syslog_timestamp":"Jul 14 17:44:32",)";
  EXPECT_EQ(Json("<14>Jul 14 17:44:32 fcecda13e5c7,UAP-AC-LR-5.43.38+12731: hostapd: m"),
            timed + R"("device":"fcecda13e5c7,UAP-AC-LR-5.43.38+12731")" + tail);
  EXPECT_EQ(Json("<14>Jul 14 17:44:32 U7PG2,7483c2b9d7c2,v4.3.28.11361: hostapd: m"),
            timed + R"("device":"U7PG2,7483c2b9d7c2,v4.3.28.11361")" + tail);
  EXPECT_EQ(Json("<14>Jul 14 17:44:32 (\"US24,f09fc20fd52c,v4.0.1.9421\") hostapd: m"),
            timed + R"("device":"US24,f09fc20fd52c,v4.0.1.9421")" + tail);
  EXPECT_EQ(
      Json("<14>Bedroom aabbccddeeff,USW_FLEX_MINI-2.0.0.704: hostapd: m"),
      begin + R"("hostname":"Bedroom","device":"aabbccddeeff,USW_FLEX_MINI-2.0.0.704")" + tail);
}

// Snare's "Windows Event Output Format"; Meraki's "Syslog Event Types and Log Samples".
TEST_F(SyslogTest, ReadsWhatSnareAndMerakiWrite) {
  for (const char* between : {" ", "\t"}) {
    EXPECT_EQ(Json(fmt::format("<14>Nov 27 09:58:51 propc12{}MSWinEventLog\t4\tSystem\t2174\t"
                               "Fri Nov 27 09:58:51 2015\t7036\tService: x",
                               between)),
              R"({"facility":"user","severity":"info","syslog_timestamp":"Nov 27 09:58:51",)"
              R"("hostname":"propc12","app_name":"MSWinEventLog","message":)"
              R"("4\tSystem\t2174\tFri Nov 27 09:58:51 2015\t7036\tService: x"})");
  }
  EXPECT_EQ(Json("<134>1 1700000000.003012210 MX84 flows src=192.168.1.2 protocol=udp"),
            R"({"facility":"local0","severity":"info","hostname":"MX84",)"
            R"("message":"flows src=192.168.1.2 protocol=udp"})");
  EXPECT_EQ(times_[0], 1700000000003012);
}

TEST_F(SyslogTest, ANumberIsNoTagAndNoTime) {
  for (const char* message : {"42: is the answer", "12:30:45 backup started", "7[8]: nine"}) {
    EXPECT_EQ(Json(fmt::format("<13>{}", message)),
              fmt::format(R"({{"facility":"user","severity":"notice","message":"{}"}})", message));
    EXPECT_EQ(streams_[0], "");
  }
  EXPECT_EQ(Json("<13>2023-11-14 22:13:20 h tag: m"),
            R"({"facility":"user","severity":"notice","hostname":"h","app_name":"tag",)"
            R"("message":"m"})");
  EXPECT_EQ(times_[0], 1700000000000000);
  EXPECT_NE(Json("<13>Oct 11 22:14:15 APP: m").find(R"("app_name":"APP","message":"m")"),
            std::string::npos);
}

TEST_F(SyslogTest, NothingOfABrokenMessageIsLost) {
  for (const std::string_view message :
       {"<14>1 2023 h a p m - x", "<14>1 - h a p m [x", "<14>1 - h a p m [x y=\"1] z", "<14>1 - h",
        "<14>1 - h a p m [x y=\"1\"]z", "<14>1 ", "<14>1 - h a p m [x y] z=\"1\"]"}) {
    EXPECT_NE(Json(message).find(message.substr(message.size() - 2)), std::string::npos)
        << Json(message);
  }
  EXPECT_EQ(Json(std::string_view("<14>a\0\xff", 7)),
            "{\"facility\":\"user\",\"severity\":\"info\",\"message\":\"a\\u0000\xef\xbf\xbd\"}");
}

TEST_F(SyslogTest, TakesBothFramingsCutAnywhere) {
  const std::string bytes = "<13>one\r\n6 <13>2\n<13>three\n\n7 <13>4\n5";
  for (std::size_t piece = 1; piece <= bytes.size(); ++piece) {
    session_ = SyslogSession();
    jsons_.clear();
    ASSERT_TRUE(Feed(bytes, piece).ok());
    ASSERT_EQ(jsons_.size(), 4u) << piece;
    EXPECT_NE(jsons_[0].find(R"("message":"one")"), std::string::npos);
    EXPECT_NE(jsons_[1].find(R"("message":"2")"), std::string::npos);
    EXPECT_NE(jsons_[3].find(R"("message":"4\n5")"), std::string::npos);
  }
}

TEST_F(SyslogTest, WaitsForTheSpaceAfterACountOfAnyLength) {
  for (std::size_t digits = 1; digits <= 10; ++digits) {
    ASSERT_TRUE(Feed(fmt::format("{:0{}} <13>x", 5, digits), 1).ok()) << digits;
    EXPECT_EQ(jsons_.size(), digits);
  }
}

TEST_F(SyslogTest, TakesALastLineWithoutItsEnd) {
  ASSERT_TRUE(Feed("<13>one\n<13>two").ok());
  ASSERT_EQ(jsons_.size(), 1u);
  effects_.clear();
  session_.End(&effects_);
  Keep(std::get<StoreEvents>(effects_.at(0)).events);
  EXPECT_NE(jsons_.at(1).find("two"), std::string::npos);
  ASSERT_TRUE(Feed("10 <13>").ok());
  effects_.clear();
  session_.End(&effects_);
  EXPECT_TRUE(effects_.empty());
}

TEST_F(SyslogTest, CutsOffWhatIsTooLongAndTakesWhatFollows) {
  const std::string longest(kMaxSyslogBytes - 5, 'x');
  const std::string frame = "<13>" + longest + "\u00e4" + std::string(300'000, 'y');
  for (const std::string& bytes :
       {frame + "\n<13>next\n", fmt::format("{} {}8 <13>next", frame.size(), frame)}) {
    for (const std::size_t piece : {std::size_t{1000}, std::size_t{65'536}, bytes.size()}) {
      session_ = SyslogSession();
      jsons_.clear();
      for (std::size_t at = 0; at < bytes.size(); at += piece) {
        ASSERT_TRUE(Feed(bytes.substr(at, piece)).ok());
      }
      ASSERT_EQ(jsons_.size(), 2u) << piece;
      EXPECT_NE(jsons_[0].find(longest + "\""), std::string::npos);  // no half of a character
      EXPECT_NE(jsons_[1].find(R"("message":"next")"), std::string::npos);
    }
  }
}

TEST_F(SyslogTest, LimitsMessages) {
  EXPECT_EQ(Feed("12345678901 x").code(), StatusCode::kInvalidArgument);
  session_ = SyslogSession();
  EXPECT_EQ(Feed("12x").code(), StatusCode::kInvalidArgument);
  session_ = SyslogSession();
  EXPECT_TRUE(Feed(std::string(kMaxSyslogBytes, 'x') + "\n").ok());
}

class RelpTest : public ::testing::Test {
 protected:
  Status Feed(std::string_view bytes, std::size_t piece = 1 << 30) {
    for (std::size_t at = 0; at < bytes.size(); at += piece) {
      std::vector<StreamEffect> effects;
      const Status status = session_.Feed(bytes.substr(at, piece), &effects);
      for (StreamEffect& effect : effects) {
        const StoreEvents& store = std::get<StoreEvents>(effect);
        answers_ += store.acknowledgement;
        for (std::size_t i = 0; i < store.events.size(); ++i) {
          jsons_.emplace_back(store.events.event(i).json);
        }
      }
      RETURN_IF_ERROR(status);
    }
    return OkStatus();
  }
  // As rsyslog 8.2302's omrelp says it.
  static std::string Open() {
    const std::string data =
        "relp_version=0\nrelp_software=librelp,1.11.0,http://librelp.adiscon.com\ncommands=syslog";
    return fmt::format("1 open {} {}\n", data.size(), data);
  }
  static constexpr char kOpened[] =
      "1 rsp 60 200 OK\nrelp_version=0\nrelp_software=carillon\ncommands=syslog\n";

  RelpSession session_;
  std::string answers_;
  std::vector<std::string> jsons_;
};

TEST_F(RelpTest, AcknowledgesEachFrameHoweverTheBytesAreCut) {
  const std::string bytes = Open() + "2 syslog 7 <13>one\n3 syslog 9 <13>t\nwo \n4 close 0\n";
  for (std::size_t piece = 1; piece <= bytes.size(); ++piece) {
    session_ = RelpSession();
    answers_.clear();
    jsons_.clear();
    ASSERT_TRUE(Feed(bytes, piece).ok()) << piece;
    EXPECT_EQ(answers_,
              std::string(kOpened) + "2 rsp 6 200 OK\n3 rsp 6 200 OK\n4 rsp 0\n0 serverclose 0\n");
    ASSERT_EQ(jsons_.size(), 2u);
    EXPECT_EQ(jsons_[1], R"({"facility":"user","severity":"notice","message":"t\nwo "})");
  }
}

TEST_F(RelpTest, FramesOfOnePieceAreKeptTogether) {
  ASSERT_TRUE(Feed(Open()).ok());
  std::vector<StreamEffect> effects;
  ASSERT_TRUE(session_.Feed("2 syslog 1 a\n3 syslog 1 b\n4 syslog 1", &effects).ok());
  ASSERT_EQ(effects.size(), 1u);
  const StoreEvents& store = std::get<StoreEvents>(effects[0]);
  EXPECT_EQ(store.events.size(), 2u);
  EXPECT_EQ(store.acknowledgement, "2 rsp 6 200 OK\n3 rsp 6 200 OK\n");
  EXPECT_EQ(store.refusal, "");
}

TEST_F(RelpTest, CutsOffAFrameThatIsTooLongSoThatTheQueueBehindItMoves) {
  const std::string data = "<13>" + std::string(700'000, 'x');
  const std::string bytes =
      Open() + fmt::format("2 syslog {} {}\n3 syslog 8 <13>next\n", data.size(), data);
  for (const std::size_t piece : {std::size_t{777}, std::size_t{65'536}, bytes.size()}) {
    session_ = RelpSession();
    answers_.clear();
    jsons_.clear();
    ASSERT_TRUE(Feed(bytes, piece).ok()) << piece;
    EXPECT_EQ(answers_, std::string(kOpened) + "2 rsp 6 200 OK\n3 rsp 6 200 OK\n");
    ASSERT_EQ(jsons_.size(), 2u);
    EXPECT_NE(jsons_[0].find(std::string(kMaxSyslogBytes - 4, 'x') + "\""), std::string::npos);
    EXPECT_NE(jsons_[1].find("next"), std::string::npos);
  }
}

TEST_F(RelpTest, RefusesWhatIsNoRelp) {
  for (const std::string_view bytes :
       {"GET / HTTP/1.1\r\n", "x open 0\n", "1 open x\n", "1  0\n", "1 syslog 0\n",
        "1 open 3 abcd\n", "1234567890 open 0\n", "1 open 1234567890 \n",
        "11111111111111111111111111111111111111111111111111111111"}) {
    session_ = RelpSession();
    EXPECT_EQ(Feed(bytes).code(), StatusCode::kInvalidArgument) << bytes;
  }
  session_ = RelpSession();
  EXPECT_EQ(Feed("1 open 999999999 x").code(), StatusCode::kOutOfRange);
  session_ = RelpSession();
  answers_.clear();
  ASSERT_TRUE(Feed(Open() + "2 starttls 0\n").ok());
  EXPECT_EQ(answers_, std::string(kOpened) + "2 rsp 19 500 unknown command\n");
  EXPECT_FALSE(Feed("3 open 0\n").ok());
}

}  // namespace
}  // namespace carillon
