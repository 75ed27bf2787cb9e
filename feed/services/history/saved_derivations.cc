#include "feed/services/history/saved_derivations.h"

#include <algorithm>
#include <functional>
#include <vector>

#include "base/model/system_buckets.h"
#include "feed/hooks/hook.h"
#include "feed/services/backup/restore_source.h"
#include "query/parser/sql.h"
#include "query/plan/view.h"

namespace carillon {
namespace {

// Calls `visit` with each saved chunk of `type` in second 0 of a system bucket.
Status ForEachSavedDefinition(backup::Repository* repository, const backup::SavedBucket& bucket,
                              std::string_view type,
                              const std::function<void(std::string_view)>& visit) {
  backup::RestoreSource source(repository, bucket.life);
  ASSIGN_OR_RETURN(const backup::LoadedHour* const loaded, source.Open(0));
  if (!loaded->damage.empty()) return DataLoss("{}", ToString(loaded->damage.front()));
  std::vector<ChunkInfo> chunks;
  for (const backup::Line& line : loaded->catalog.lines) {
    if (line.has_value() && line.second == 0 && loaded->catalog.KeyOf(line).type == type) {
      chunks.push_back(loaded->catalog.InfoOf(line));
    }
  }
  return source.ReadEvents(chunks, [&](std::size_t /*index*/, const StatusOr<Bytes>& line) {
    if (line.ok()) visit(*line);
    return line.status();
  });
}

}  // namespace

bool Derivation::IsAlertRow(const ChunkKey& key) const {
  return is_alert_history && key.type == kAlertHistoryType && !other_alerts.contains(key.cell);
}

bool Derivation::Has(const ChunkKey& key) const {
  return (is_view && backup::IsViewPiece(key)) || IsAlertRow(key) ||
         (key.cell == kAnswerCell && hooks.contains(key.subtype));
}

StatusOr<std::map<std::string, Derivation>> FindSavedDerivations(backup::Repository* repository,
                                                                 const backup::SavedState& state,
                                                                 const std::string& bucket) {
  std::map<std::string, Derivation> derived;
  const auto add_view = [&](std::string_view line) {
    const auto view = sql::DecodeView(line);
    if (!view.ok()) return;
    const auto select = sql::ParseSql(view->second.sql, {.was_accepted = true});
    if (select.ok() && (*select)->bucket == bucket) derived[view->first].is_view = true;
  };
  const auto add_hook = [&](std::string_view line) {
    const StatusOr<Hook> hook = DecodeHook(line);
    if (hook.ok() && hook->bucket == bucket && !hook->store.empty()) {
      derived[hook->StoreBucket()].hooks.insert(hook->name);
    }
  };
  Derivation history{.is_alert_history = true};
  const auto add_alert = [&](std::string_view line) {
    StatusOr<Alert> alert = DecodeAlert(line);
    if (alert.ok() && std::ranges::contains(alert->buckets, bucket)) {
      history.alerts.push_back(*std::move(alert));
    } else if (alert.ok()) {
      history.other_alerts.insert(alert->RecordCell());
    }
  };
  for (const backup::SavedBucket& one : state.buckets) {
    if (!one.has_events) continue;
    if (one.life.name == kAlertRulesBucket) {
      RETURN_IF_ERROR(ForEachSavedDefinition(repository, one, kAlertType, add_alert));
    }
    if (one.life.name == kViewsBucket) {
      RETURN_IF_ERROR(ForEachSavedDefinition(repository, one, kViewType, add_view));
    } else if (one.life.name == kHooksBucket) {
      RETURN_IF_ERROR(ForEachSavedDefinition(repository, one, kHookType, add_hook));
    }
  }
  if (bucket != kAlertHistoryBucket) derived.try_emplace(kAlertHistoryBucket, std::move(history));
  return derived;
}

}  // namespace carillon
