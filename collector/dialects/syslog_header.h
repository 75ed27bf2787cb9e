#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace carillon {

// The fields between "<PRI>" and the tag of a syslog message that does not follow RFC 5424. An
// absent field is empty. The views point into the message.
struct SyslogHeader {
  std::string_view sequence;            // the number that Cisco's devices give a message: "28"
  std::optional<std::int64_t> time_us;  // of a time with a date and a year, by RFC 3339
  std::string_view time_text;           // of all others: "*Mar  1 00:00:02.345", "Oct 11 22:14:15"
  std::string_view hostname;
  std::string_view device;  // UniFi's MAC and model: "f09fc226cf74,U7-Pro-XG-8.6.11+18870"
};

// Whether a word may be the name of a host or a program: it has none of the punctuation that is
// typical of JSON or of "name=value" pairs.
bool IsSyslogName(std::string_view word);

// Parses the header of a syslog message that does not follow RFC 5424 (the fields after "<PRI>",
// such as time and host), and removes it from the front of `text`. The known forms are:
//
//   Oct 11 22:14:15 host ...              RFC 3164
//   2023-11-14T22:13:20+00:00 host ...    rsyslog, RFC 3339
//   Dec 18 15:00:00 2026 host ...         Aruba; Cisco ASA has the year before the time
//   28: *Mar  1 00:00:02.345: %SYS-..     Cisco IOS; also with a host, a zone, or the uptime, and
//                                         behind the time and host of a server that passed it on
//   Aug  7 22:21:57 ap1 MAC,MODEL-VERSION: ..    UniFi; also without a time or a host
//   1 1700000000.123456789 mx84 ...       Meraki
//
// Pure; threads: any.
SyslogHeader TakeSyslogHeader(std::string_view* text);

}  // namespace carillon
