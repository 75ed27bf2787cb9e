#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/random.h"
#include "base/status.h"

namespace carillon {

enum class EventShape : std::uint8_t {
  kShop,
  kWide,  // also a long URL, a title, and 60 numbers
  kDeep,  // also `payload`, with objects up to four deep, whose fields differ among 24 types
};

// The events of a web shop for `carillon bench query`: about 550 bytes and 20 fields each. Users
// make visits of about six requests. Some fields have few values (page, status, host), and others
// have many (user_id, session, url, message) or one for each event (id). The same calls write the
// same events. One caller at a time.
class ShopEvents {
 public:
  ShopEvents(std::uint64_t seed, std::uint64_t users);

  // Writes `events` lines to a new file, spread evenly over `seconds` and in the order of time.
  // UNAVAILABLE: the file cannot be written.
  Status Write(const std::string& path, const EpochRange& seconds, std::uint64_t events,
               EventShape shape = EventShape::kShop);

  // The id and the user of the last event that was written.
  const std::string& last_id() const { return last_id_; }
  const std::string& last_user() const { return last_user_; }

 private:
  struct Visit {
    std::string user;
    std::string who;     // the fields that name the user and the visit
    std::string origin;  // those that describe the user's place and browser
    bool has_cart = false;
  };
  struct Request {
    const char* subtype;
    const char* page;
    std::string url;
  };

  Visit BeginVisit();
  Request NextRequest(Visit* visit);
  void AppendOutcome(const char* page, std::string* line);
  void AppendWideFields(const Request& request, std::string* line);
  void AppendPayload(std::uint64_t type, const Visit& visit, std::string* line);
  void AppendEvent(std::uint64_t time_ms, EventShape shape, Visit* visit, std::string* line);
  const std::string& PopularWord();

  Random random_;
  const std::uint64_t users_;
  std::vector<std::string> words_;
  std::vector<Visit> visits_;  // the visits in progress
  std::string last_id_;
  std::string last_user_;
};

}  // namespace carillon
