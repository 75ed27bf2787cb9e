#include "feed/services/history/backup_query.h"

#include <algorithm>
#include <deque>

#include "base/contains.h"
#include "base/model/shortfall.h"
#include "base/process/parallel.h"
#include "base/reason.h"
#include "feed/services/backup/check.h"
#include "feed/services/backup/gaps.h"
#include "feed/services/backup/restore_source.h"
#include "query/compute.h"
#include "query/events/field_check.h"
#include "query/parser/estimate_advice.h"
#include "query/parser/log_definitions.h"
#include "query/stages/stages.h"

namespace carillon {
namespace {

class BackupQueryRun {
 public:
  BackupQueryRun(backup::Repository* repository, const BackupQuery& query,
                 BackupQueryProgress* progress)
      : repository_(repository), query_(query), progress_(progress) {}

  StatusOr<BackupAnswer> Answer() {
    RETURN_IF_ERROR(repository_->ReadIdentity().status());
    ASSIGN_OR_RETURN(const auto found, repository_->FindState());
    if (found) state_ = found->second;
    const sql::Sources sources{
        .read = [this](const auto& query) { return Read(*query, /*checks_fields=*/true); },
        .read_quietly =
            [this](const auto& query) { return Read(*query, /*checks_fields=*/false); }};
    sql::StatementDefinitions definitions([this](const std::string& name) {
      const backup::SavedBucket* const bucket = state_.FindBucket(name);
      return bucket == nullptr ? LogColumnDefinitions() : bucket->properties.log_columns;
    });
    sql::SqlOptions options = query_.options;
    options.definitions = &definitions;
    StatusOr<sql::Result> result = AnswerInStages(query_.sql, options, sources, limits_);
    if (!result.ok()) return sql::WithAdviceToEstimate(result.status(), query_.sql);
    for (std::string& warning : WarningsOf(*result)) Warn(std::move(warning));
    return BackupAnswer{*std::move(result), std::move(warnings_), is_partial_};
  }

 private:
  // Every `of`th piece of the chunks of an hour, from the piece `number` on.
  struct Share {
    backup::BucketHour hour;
    std::size_t number = 0;
    std::size_t of = 1;
  };

  void Warn(std::string warning) {
    if (!warning.empty() && !Contains(warnings_, warning)) warnings_.push_back(std::move(warning));
  }

  Status CheckWhole(const backup::BucketLife& bucket, const EpochRange& range) {
    ASSIGN_OR_RETURN(std::string unfinished, DescribeUnfinishedPass(repository_, bucket));
    if (!unfinished.empty()) {
      RETURN_IF_ERROR(FallShort(std::move(unfinished), "let carillon backup finish"));
    }
    ASSIGN_OR_RETURN(const backup::FoundGaps found, ReadGaps(repository_, bucket));
    if (!found.damage.empty()) return DataLoss("{}", ToString(found.damage.begin()->second));
    for (std::string& gap : found.gaps.Describe(bucket.name, range)) {
      RETURN_IF_ERROR(FallShort(std::move(gap), backup::kAdviceOnGaps));
    }
    return OkStatus();
  }

  Status FallShort(std::string cause, std::string_view remedy) {
    if (!query_.allow_partial) {
      return WithReason(DataLoss("{}; {}{}", cause, remedy, kRefusalOfPartialMark),
                        ErrorReason::kPartialAnswer);
    }
    is_partial_ = true;
    Warn(std::move(cause));
    return OkStatus();
  }

  StatusOr<sql::Result> Read(const sql::Query& query, bool checks_fields) {
    const sql::Query& source = SourceOf(query);
    if (source.explain != sql::Explain::kNo) return InvalidArgument("EXPLAIN needs a cluster");
    const backup::SavedBucket* const bucket = state_.FindBucket(source.bucket);
    if (bucket == nullptr || !bucket->has_events) {
      return NotFound("the backup has no bucket '{}'. In a backup, FROM names no view or type",
                      source.bucket);
    }
    RETURN_IF_ERROR(CheckWhole(bucket->life, SecondsOf(source.times)));
    ASSIGN_OR_RETURN(const std::vector<Share> shares,
                     SharesOf(bucket->life, SecondsOf(source.times)));
    std::deque<sql::Partial> partials;  // one for each thread
    while (partials.size() < query_.threads) partials.emplace_back(&source, limits_);
    RETURN_IF_ERROR(ForEachInParallel(repository_->environment(), query_.threads, shares.size(),
                                      [&](std::size_t index, std::size_t thread) {
                                        return ScanShare(source, shares[index], &partials[thread]);
                                      }));
    for (; partials.size() > 1; partials.pop_back()) {
      RETURN_IF_ERROR(partials.front().Merge(std::move(partials.back())));
    }
    if (checks_fields) WarnOfUnknownFields(source, *partials.front().warnings());
    return Finish(query, partials.front(), limits_);
  }

  // Hours are divided only if there are fewer than threads, since each share reads the catalogs.
  StatusOr<std::vector<Share>> SharesOf(const backup::BucketLife& bucket, const EpochRange& range) {
    ASSIGN_OR_RETURN(std::set<std::uint64_t> hours, repository_->ListHoursWithFiles(bucket));
    std::erase_if(hours, [&](std::uint64_t hour) {
      return EpochsOfHour(hour).limit <= range.first || EpochsOfHour(hour).first >= range.limit;
    });
    std::vector<Share> shares;
    for (const std::uint64_t hour : hours) {
      const std::size_t of = (query_.threads + hours.size() - 1) / hours.size();
      for (std::size_t number = 0; number < of; ++number)
        shares.push_back({{bucket, hour}, number, of});
    }
    return shares;
  }

  Status ScanShare(const sql::Query& source, const Share& share, sql::Partial* partial) {
    backup::RestoreSource saved(repository_, share.hour.bucket);
    ASSIGN_OR_RETURN(const backup::LoadedHour* const hour, saved.Open(share.hour.hour));
    if (!hour->damage.empty()) return DataLoss("{}", ToString(hour->damage.front()));
    sql::Scan scan(&source, partial);
    std::vector<ChunkInfo> chunks;
    for (const backup::Line& line : hour->catalog.LinesIn(SecondsOf(source.times))) {
      // By seconds, so that a chunk and its remainder are in one share, whenever that is listed.
      if (line.second / kSecondsOfPiece % share.of != share.number) continue;
      ChunkInfo chunk = hour->catalog.InfoOf(line);
      if (!line.IsListedAt(backup::kLatest) || backup::IsViewPiece(chunk.key)) continue;
      progress_->listed_events += line.events;
      if (MayCount(source, chunk.key)) chunks.push_back(std::move(chunk));
    }
    return saved.ReadEvents(chunks, [&](std::size_t i, const StatusOr<Bytes>& events) -> Status {
      RETURN_IF_ERROR(events.status());
      RETURN_IF_ERROR(scan.Add(chunks[i].key, *events));
      progress_->events += chunks[i].events;
      progress_->value_bytes += chunks[i].value_bytes;
      return query_.poll();
    });
  }

  void WarnOfUnknownFields(const sql::Query& source, const sql::Warnings& warnings) {
    if (!warnings.missing_fields()) return;
    std::vector<sql::FieldPath> missing = FieldsOf(source);
    std::erase_if(missing, [&](const sql::FieldPath& path) {
      return !Contains(*warnings.missing_fields(), FieldIdOf(path));
    });
    const sql::FieldCheck check(&source, std::move(missing));
    for (std::string& text : check.Texts(source.chunk_conditions > 0)) Warn(std::move(text));
  }

  static constexpr std::uint32_t kSecondsOfPiece = 20;

  backup::Repository* const repository_;
  const BackupQuery& query_;
  BackupQueryProgress* const progress_;
  const sql::Limits limits_;
  backup::SavedState state_;
  std::vector<std::string> warnings_;
  bool is_partial_ = false;
};

}  // namespace

StatusOr<BackupAnswer> QueryBackup(backup::Repository* repository, const BackupQuery& query,
                                   BackupQueryProgress* progress) {
  return BackupQueryRun(repository, query, progress).Answer();
}

}  // namespace carillon
