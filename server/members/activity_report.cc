#include "server/members/activity_report.h"

#include <simdjson.h>

#include "base/process/work.h"
#include "base/text/json_writer.h"
#include "server/access/request_log.h"
#include "server/members/process_use.h"
#include "server/node/node.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxRequests = 20;  // the oldest

std::uint64_t Microseconds(Duration time) {
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(time).count());
}

void AddUses(const std::vector<RequestUse>& uses, JsonWriter* json) {
  json->Key("has_all_uses").Bool(true).Key("uses").BeginArray();
  for (const RequestUse& use : uses) {
    json->BeginObject().Field("who", AsUtf8(use.who)).Field("call", use.call);
    json->Field("object", AsUtf8(use.object)).Field("requests", use.counts.requests);
    json->Field("took_us", Microseconds(use.counts.time));
    json->Field("answered_us", Microseconds(use.counts.answered));
    json->Field("bytes_in", use.counts.bytes_in).Field("bytes_out", use.counts.bytes_out);
    json->EndObject();
  }
  json->EndArray();
}

void AddRequests(const std::vector<RequestReport>& requests, JsonWriter* json) {
  json->Key("requests").BeginArray();
  for (const RequestReport& request : requests) {
    json->BeginObject().Field("took_us", Microseconds(request.took));
    json->Field("who", AsUtf8(request.who)).Field("address", AsUtf8(request.address));
    json->Field("call", request.call).Field("object", AsUtf8(request.object));
    json->Field("subject", AsUtf8(request.subject)).Field("waits", WaitsText(request)).EndObject();
  }
  json->EndArray();
}

}  // namespace

std::string AsUtf8(std::string_view text) {
  std::string valid(text);
  if (simdjson::validate_utf8(text)) return valid;
  for (char& c : valid) c = static_cast<unsigned char>(c) < 0x80 ? c : '?';
  return valid;
}

std::string ActivityJson(ServerCore* core, const std::string& name,
                         const std::vector<std::string>& directories) {
  const StoreStats stats = core->store().stats();
  const FileSystemsSpace space = SpaceUnder(directories);
  const DiskLoad disk = core->disk_load();
  const auto cpu = std::chrono::duration<double>(CpuSecondsUsed());
  JsonWriter json;
  json.BeginObject().Field("name", name);
  json.Field("up_us", Microseconds(SystemClock().Now().time_since_epoch()));
  json.Field("cpu_us", Microseconds(std::chrono::duration_cast<Duration>(cpu)));
  json.Key("work").BeginArray();
  for (const auto& [kind, seconds] : CpuSecondsByWork()) {
    json.BeginObject().Field("kind", kind);
    json.Field("cpu_us", static_cast<std::uint64_t>(seconds * 1e6)).EndObject();
  }
  json.EndArray();
  json.Field("disk_us", Microseconds(disk.busy)).Field("disks", core->store().disks());
  json.Field("disk_waiting_bytes", disk.waiting_bytes);
  json.Field("disk_free_bytes", space.free_bytes).Field("disk_bytes", space.bytes);
  json.Key("disk_full").Bool(stats.disk_full).Key("disk_failed").Bool(stats.failed);
  json.Field("peer_bytes", static_cast<std::uint64_t>(core->metrics()->peer_bytes()));
  json.Field("requests_under_way", core->node()->counters().in_flight);
  if (core->requests() != nullptr) {
    const RequestLog::Activity activity = core->requests()->Look(kMaxRequests);
    AddUses(activity.uses, &json);
    AddRequests(activity.requests, &json);
  }
  return json.EndObject().Take();
}

}  // namespace carillon
