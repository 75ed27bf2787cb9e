#pragma once

#include <string>
#include <string_view>

#include "base/status.h"

namespace carillon {

// Appends to `json` the event that a line of a common or combined access log
// (host ident user [time] "request" status bytes ["referer" "agent"]) stands for:
//
//   {"host":..,"ident":..,"user":..,"time":..,"method":..,"path":..,"protocol":..,
//    "status":200,"bytes":1234,"referer":..,"agent":..}
//
// Behind a virtual host (Apache's vhost_combined), which becomes "vhost", the rest is the same.
// A request that is not METHOD PATH HTTP/x stays whole, as "request"; "-" for status or bytes is
// null; what follows bytes and is not two quoted texts is kept, as "rest". Escapes inside quotes
// (\", \xHH) are kept as they are in the file. Nothing of the line is lost: it can be put together
// again from the fields.
//
// Forwarded addresses ("192.0.2.1, 198.51.100.7") are one host. A status of three digits is a
// number even if it begins with 0. Bytes that are not UTF-8 become U+FFFD.
//
// `time`, if given, becomes the part of `line` that is its time.
// INVALID_ARGUMENT: the line does not have these parts. `json` is unchanged then.
Status AppendAccessLogEvent(std::string_view line, std::string* json,
                            std::string_view* time = nullptr);

}  // namespace carillon
