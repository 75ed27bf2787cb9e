#pragma once

#include <array>
#include <string_view>

// The built-in patterns for common log formats, which the user need not configure. The syntax of
// their regular expressions is described at LinePattern.
namespace carillon {

struct KnownPattern {
  std::string_view name;
  std::string_view type;
  std::string_view expression;  // empty: AppendAccessLogEvent, which is several times faster
  bool is_loose = false;        // it could match by accident, so most lines must match
};

inline constexpr std::string_view kPlainPattern = "plain";

// The named regex groups of the built-in patterns whose values become JSON numbers. Other groups,
// such as a host or a key, stay strings even if the value is 123.
inline constexpr auto kNumberGroups = std::to_array<std::string_view>(
    {"bytes", "client_port", "object_bytes", "pid", "priority", "received_bytes", "request_seconds",
     "response_seconds", "status", "target_seconds", "target_status", "thread", "total_ms",
     "turnaround_ms"});

// Of two patterns that fit a file about equally well, the earlier one is chosen.
inline constexpr auto kKnownPatterns = std::to_array<KnownPattern>({
    {"s3", "access",
     R"re((?P<owner>[0-9a-f]{64}) (?P<bucket>\S+) \[%{TIME}\] (?P<client>\S+) )re"
     R"re((?P<requester>\S+) (?P<request_id>\S+) (?P<operation>\S+) (?P<key>\S+) )re"
     R"re((?:-|"(?P<request>.*?)") (?P<status>\d+|-) (?P<error>\S+) (?P<bytes>\S+) )re"
     R"re((?P<object_bytes>\S+) (?P<total_ms>\S+) (?P<turnaround_ms>\S+) ?(?P<rest>.*))re"},
    {"access", "access", ""},
    {"alb", "access",
     R"re((?:(?P<scheme>https?|h2|grpcs|wss?) )?%{TIME} (?P<balancer>\S+) )re"
     R"re((?P<client>\S+):(?P<client_port>\d+) (?P<target>\S+) (?P<request_seconds>[-.\d]+) )re"
     R"re((?P<target_seconds>[-.\d]+) (?P<response_seconds>[-.\d]+) (?P<status>\d+|-) )re"
     R"re((?P<target_status>\d+|-) (?P<received_bytes>\d+) (?P<bytes>\d+) )re"
     R"re("(?P<method>\S+) (?P<url>.*?) (?P<protocol>[^\s"]*) ?")re"
     R"re((?: "(?P<agent>(?:[^"\\]|\\.)*)")? ?(?P<rest>.*))re"},
    {"apache-error", "log",
     R"re(\[%{TIME}\] \[(?:(?P<module>\w*):)?)re"
     R"re((?P<level>emerg|alert|crit|error|warn|notice|info|debug|trace\d)\] )re"
     R"re((?:\[pid (?P<pid>\d+)(?::tid (?P<thread>\d+))?\] )?)re"
     R"re((?:\[client (?P<client>\S+)\] )?(?P<message>.*))re"},
    {"glog", "log",
     R"re((?P<level>[IWEF])(?P<time>(?:\d{4}){1,2} \d\d:\d\d:\d\d\.\d+) +(?P<thread>\d+) )re"
     R"re((?P<source>[^\s\]]+)\] ?(?P<message>.*))re"},
    {"logcat", "log",
     R"re((?P<time>\d\d-\d\d \d\d:\d\d:\d\d\.\d+) +(?P<pid>\d+) +(?P<thread>\d+) )re"
     R"re((?P<level>[VDIWEFA]) (?P<tag>[^:]*?) *: ?(?P<message>.*))re"},
    {"logfmt", "log",
     R"re((?P<pairs>(?:[^\s="]+=(?:"(?:[^"\\]|\\.)*"|[^\s"]*) +(?:[^\s="]+ +)*)*?)re"
     R"re((?:time|timestamp|ts|t)=)re"
     R"re((?:"(?P<time>[^"]{8,})"|(?P<time>[^\s"]{10,})).*))re"},
    // The syslog tag ("program[pid]:") is optional. The program name may contain spaces only if a
    // pid follows. The colon in a URL or an address does not end a tag.
    {"syslog", "log",
     R"re((?:<(?P<priority>\d+)>)?%{TIME} )re"
     R"re((?P<host>[^\s:]+|(?:[[:xdigit:]]*:){2,}[[:xdigit:].]*(?:%\S+)?)(?: +|$))re"
     R"re((?:(?P<program>[^\s\[:][^\[:]*)\[(?P<pid>\d+)\]: ?|)re"
     R"re((?P<program>[^\s\[:]+)(?:\[(?P<pid>[^\s\]]+)\])?:(?: |$|(?P<message>[^/\d].*)))?)re"
     R"re((?P<message>.*))re"},
    {"syslog-5424", "log",
     R"re(<(?P<priority>\d+)>1 %{TIME} (?P<host>\S+) (?P<program>\S+) (?P<pid>\S+) )re"
     R"re((?P<message_id>\S+) (?:- |-$)?(?P<message>.*))re"},
    {kPlainPattern, "log", R"re((?:\s|\x1b\[[\d;]*m)*(?:<\d+>|[\[(<"])?%{TIME})re"},
    {"prefixed", "log", R"re((?:\S+\s+){0,3}(?:\S*[\[(|])?%{TIME})re", true},
    {"unix", "log",
     R"re((?:\S+\s+){0,4}?(?:\S*[\[(])?(?P<time>1\d{9}(?:\d{3}|\.\d+)?)(?:[\s\]):|,]|$))re", true},
    // Lines that start with a date and have no time of day. The rest of the line must have no colon
    // before a digit, because that could be a time of day.
    {"dated", "log",
     R"re(\[?(?P<time>\d{4}[-/]\d\d[-/]\d\d)\]?[:,]?(?:\s+[^\d\s](?:[^:]|:\D)*:?)?$)re"},
});

}  // namespace carillon
