#include "tools/bench/query_events.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <fstream>
#include <iterator>
#include <numbers>

namespace carillon {
namespace {

constexpr std::size_t kShopWords = 5000;
constexpr std::uint64_t kShopProducts = 100'000;

// From 0 to 1, without 1.
double Uniform(Random* random) {
  return std::ldexp(static_cast<double>(random->Next() >> 11), -53);
}

// Below `limit`, with a chance that falls as 1 / rank.
std::uint64_t PopularRank(std::uint64_t limit, Random* random) {
  const double rank = std::pow(static_cast<double>(limit + 1), Uniform(random));
  return std::min(static_cast<std::uint64_t>(rank), limit) - 1;
}

double LogNormal(double median, double sigma, Random* random) {
  const double radius = std::sqrt(-2 * std::log(1 - Uniform(random)));
  return median * std::exp(sigma * radius * std::cos(2 * std::numbers::pi * Uniform(random)));
}

template <std::size_t kCount>
const char* AnyOf(const std::array<const char*, kCount>& names, Random* random) {
  return names[random->Below(kCount)];
}

std::string BrowserOf(Random* user) {
  static constexpr std::array kSystems = {
      "Windows NT 10.0; Win64; x64", "Macintosh; Intel Mac OS X 10_15_7", "X11; Linux x86_64",
      "Linux; Android 14; K", "iPhone; CPU iPhone OS 17_5 like Mac OS X"};
  const char* const system = AnyOf(kSystems, user);
  const std::uint64_t version = 130 - PopularRank(60, user);
  if (user->OneIn(4)) {
    return fmt::format("Mozilla/5.0 ({0}; rv:{1}.0) Gecko/20100101 Firefox/{1}.0", system, version);
  }
  return fmt::format(
      "Mozilla/5.0 ({}) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/{}.0.0.0 Safari/537.36",
      system, version);
}

}  // namespace

ShopEvents::ShopEvents(std::uint64_t seed, std::uint64_t users) : random_(seed), users_(users) {
  constexpr std::string_view kConsonants = "bdfgjklmnprstvz";
  constexpr std::string_view kVowels = "aeiou";
  Random letters(1);
  words_.resize(kShopWords);
  for (std::string& word : words_) {
    for (std::uint64_t left = 2 + letters.Below(3); left > 0; --left) {
      word += kConsonants[letters.Below(kConsonants.size())];
      word += kVowels[letters.Below(kVowels.size())];
    }
  }
}

const std::string& ShopEvents::PopularWord() {
  return words_[PopularRank(kShopWords, &random_)];
}

ShopEvents::Visit ShopEvents::BeginVisit() {
  static constexpr std::array kCountries = {"us", "de", "gb", "fr", "in", "br", "jp",
                                            "nl", "es", "it", "ca", "pl", "au", "se",
                                            "mx", "no", "kr", "pt", "za", "fi"};
  static constexpr std::array kDevices = {"mobile", "mobile", "desktop", "tablet"};
  constexpr std::uint64_t kCities = 100;  // of a country
  // Some users come much more often than others. A user's number decides all about the user.
  const double skewed = std::pow(Uniform(&random_), 2);
  Random user(static_cast<std::uint64_t>(skewed * static_cast<double>(users_)));
  Visit visit;
  visit.user = fmt::format("u{:010x}", user.Next() >> 24);
  const std::uint64_t session = random_.Next() >> 16;
  visit.who = fmt::format(R"("user_id":"{}","session":"{:012x}","customer":{})", visit.user,
                          session, 1 + PopularRank(2000, &user));
  const std::uint64_t country = PopularRank(kCountries.size(), &user);
  const std::string& city = words_[country * kCities + PopularRank(kCities, &user)];
  const char* const device = AnyOf(kDevices, &user);
  const std::uint64_t site = PopularRank(600, &random_);
  visit.origin = fmt::format(R"("referrer":"https://www.{}.example/{}/{}.html",)"
                             R"("geo":{{"country":"{}","city":"{}"}},"device":"{}","agent":"{}")",
                             words_[site], words_[site + 1000], words_[site + 2000],
                             kCountries[country], city, device, BrowserOf(&user));
  return visit;
}

ShopEvents::Request ShopEvents::NextRequest(Visit* visit) {
  static constexpr std::array kOtherPages = {"home", "list", "help"};
  const std::uint64_t percent = random_.Below(100);
  if (visit->has_cart && percent < 40) {
    visit->has_cart = false;
    return {"purchase", "checkout", "/checkout"};
  }
  if (percent < 12) {
    visit->has_cart = true;
    return {"cart", "cart", "/cart"};
  }
  if (percent < 30) {
    const std::string& first = PopularWord();
    return {"search", "search", fmt::format("/search?q={}+{}", first, PopularWord())};
  }
  if (random_.OneIn(2)) {
    const std::uint64_t product = PopularRank(kShopProducts, &random_);
    return {"view", "product",
            fmt::format("/p/{}-{}-{}", words_[product % kShopWords],
                        words_[product * 7 % (kShopWords - 1)], product)};
  }
  const char* const page = AnyOf(kOtherPages, &random_);
  return {"view", page, fmt::format("/{}", page)};
}

void ShopEvents::AppendOutcome(const char* page, std::string* line) {
  static constexpr std::array kFailures = {"timeout", "reset", "refused"};
  static constexpr std::array kSources = {"cache", "cache", "db"};
  // Up to so many requests of a thousand have the status.
  static constexpr std::array<std::pair<std::uint64_t, int>, 5> kStatuses = {
      {{900, 200}, {950, 304}, {985, 404}, {995, 500}, {1000, 503}}};
  const std::uint64_t draw = random_.Below(1000);
  const int status =
      std::ranges::find_if(kStatuses, [&](const auto& one) { return draw < one.first; })->second;
  const double ms = LogNormal(25, 0.9, &random_);
  const double bytes = LogNormal(8000, 1, &random_);
  const auto out = std::back_inserter(*line);
  fmt::format_to(out, R"("status":{},"ms":{:.2f},"bytes":{:.0f},"host":"web-{:02}",)", status, ms,
                 bytes, random_.Below(24));
  const std::uint64_t numbers = random_.Below(1'000'000);
  if (random_.OneIn(100'000)) {
    *line += R"("level":"error","message":"a worker stopped with OutOfMemoryError")";
  } else if (status >= 500) {
    fmt::format_to(out, R"("level":"error","message":"backend 10.4.{}.{}: {} after {:.0f} ms")",
                   numbers % 20, numbers / 20 % 250, AnyOf(kFailures, &random_), ms * 9);
  } else {
    fmt::format_to(out,
                   R"("level":"info","message":"rendered {} with {} items from {} shard {} in )"
                   R"({:.0f} ms")",
                   page, numbers % 60, AnyOf(kSources, &random_), numbers / 60 % 64, ms);
  }
}

void ShopEvents::AppendWideFields(const Request& request, std::string* line) {
  const auto out = std::back_inserter(*line);
  const std::uint64_t campaign = PopularRank(kShopProducts, &random_);
  fmt::format_to(out,
                 R"(,"landing":"https://{}.shop.example{}?utm_source={}&utm_medium=banner&)"
                 R"(utm_campaign={}-{}&click={:016x}","title":")",
                 words_[campaign % 40], request.url, words_[campaign % 97],
                 words_[campaign % kShopWords], campaign, Random(campaign).Next());
  for (std::uint64_t left = 3 + campaign % 8; left > 0; --left) {
    *line += words_[campaign * left % kShopWords] + (left > 1 ? ' ' : '"');
  }
  for (std::uint64_t field = 0; field < 60; ++field) {
    const std::uint64_t values = field % 10 == 0 ? 2000 : field % 3 + 1;
    fmt::format_to(out, R"(,"n_{}":{})", field, PopularRank(values, &random_));
  }
}

void ShopEvents::AppendPayload(std::uint64_t type, const Visit& visit, std::string* line) {
  static constexpr std::array kActions = {"created", "created", "edited", "closed", "deleted"};
  const auto out = std::back_inserter(*line);
  const std::uint64_t project = PopularRank(kShopProducts / 5, &random_);
  const std::string name =
      fmt::format("{}/{}", words_[project % 700], words_[project % kShopWords]);
  fmt::format_to(out,
                 R"(,"payload":{{"action":"{0}","sender":{{"login":"{1}","is_admin":false,)"
                 R"("url":"https://code.example/users/{1}"}},"project":{{"name":"{2}",)"
                 R"("n_stars":{3},"url":"https://code.example/projects/{2}"}},"part_{4}":{{)",
                 AnyOf(kActions, &random_), visit.user, name, 100'000 / (project + 1), type);
  for (std::uint64_t object = 0; object < 3; ++object) {
    const std::string& key = words_[type * 3 + object];
    fmt::format_to(out,
                   R"({0}"o{1}":{{"n_id":{2},"state":"{3}","links":{{"self":"{4}/{5}/{2}",)"
                   R"("events":"{4}/{5}/{2}/events","comments":"{4}/{5}/{2}/comments"}},)"
                   R"("is_open":true,"labels":["{5}"]}})",
                   object == 0 ? "" : ",", object, project + random_.Below(4), PopularWord(),
                   "https://code.example/projects/" + name, key);
  }
  *line += "}}";
}

void ShopEvents::AppendEvent(std::uint64_t time_ms, EventShape shape, Visit* visit,
                             std::string* line) {
  static constexpr std::array kTags = {"new", "sale", "gift", "coupon", "beta", "app", "mail"};
  const Request request = NextRequest(visit);
  const std::uint64_t high = random_.Next();
  const std::uint64_t low = random_.Next();
  last_id_ = fmt::format("{:08x}-{:04x}-{:04x}-{:04x}-{:012x}", high >> 32, high >> 16 & 0xffff,
                         high & 0xffff, low & 0xffff, low >> 16);
  last_user_ = visit->user;
  const std::uint64_t type = shape == EventShape::kDeep ? 1 + PopularRank(24, &random_) : 0;
  const auto out = std::back_inserter(*line);
  fmt::format_to(out,
                 R"({{"timestamp":{},"type":"{}","subtype":"{}","id":"{}",{},"page":"{}",)"
                 R"("url":"{}",{},)",
                 time_ms, type == 0 ? "WEB" : fmt::format("T{}", type), request.subtype, last_id_,
                 visit->who, request.page, request.url, visit->origin);
  AppendOutcome(request.page, line);
  if (std::string_view(request.subtype) == "purchase") {
    fmt::format_to(out, R"(,"price":{:.2f})", LogNormal(33, 0.8, &random_));
  }
  if (random_.Below(10) < 3) {
    fmt::format_to(out, R"(,"tags":["{}")", AnyOf(kTags, &random_));
    while (random_.OneIn(2)) fmt::format_to(out, R"(,"{}")", AnyOf(kTags, &random_));
    *line += ']';
  }
  if (shape == EventShape::kWide) AppendWideFields(request, line);
  if (shape == EventShape::kDeep) AppendPayload(type, *visit, line);
  *line += "}\n";
}

Status ShopEvents::Write(const std::string& path, const EpochRange& seconds, std::uint64_t events,
                         EventShape shape) {
  constexpr std::uint64_t kSecondsBetweenRequests = 20;  // of a visit
  const std::uint64_t length = seconds.limit.value() - seconds.first.value();
  const std::size_t at_once = 1 + events * kSecondsBetweenRequests / length;
  while (visits_.size() < at_once) visits_.push_back(BeginVisit());
  std::ofstream file(path);
  std::string line;
  for (std::uint64_t i = 0; i < events; ++i) {
    const double share = (static_cast<double>(i) + Uniform(&random_)) / static_cast<double>(events);
    const auto ms = static_cast<std::uint64_t>(share * static_cast<double>(length * 1000));
    Visit& visit = visits_[random_.Below(at_once)];
    line.clear();
    AppendEvent(seconds.first.value() * 1000 + std::min(ms, length * 1000 - 1), shape, &visit,
                &line);
    file << line;
    if (random_.OneIn(6)) visit = BeginVisit();
  }
  return file.flush() ? OkStatus() : Unavailable("cannot write {}", path);
}

}  // namespace carillon
