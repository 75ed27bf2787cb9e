#include "server/members/writer_reports.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "base/coding.h"

namespace carillon {
namespace {

void AppendWriters(const std::string& report, std::vector<WriterStatus>* writers) {
  for (Decoder decoder(report); decoder.remaining() > 0;) {
    WriterStatus writer{.dc = std::string(decoder.String())};
    writer.number = decoder.Varint();
    writer.sealed = Epoch(decoder.Varint());
    writer.heard_at = decoder.Varint();
    const std::uint64_t state = decoder.Varint();
    for (std::string* text : {&writer.origin.address, &writer.origin.user, &writer.origin.cell}) {
      *text = decoder.String();
    }
    if (decoder.failed() || state > static_cast<std::uint64_t>(WriterState::kLeft)) return;
    writer.state = static_cast<WriterState>(state);
    writers->push_back(std::move(writer));
  }
}

// Requires: `older` was heard no later than `writer`.
void AddOlderNews(WriterStatus older, WriterStatus* writer) {
  writer->sealed = std::max(writer->sealed, older.sealed);
  if (older.state == WriterState::kLeft && writer->state == WriterState::kGivenUp &&
      older.heard_at == writer->heard_at) {
    writer->state = WriterState::kLeft;
  }
  if (writer->name.empty()) writer->name = std::move(older.name);
  writer->is_shared = writer->is_shared || older.is_shared;
  if (writer->origin.cell.empty()) writer->origin.cell = std::move(older.origin.cell);
  if (!writer->origin.address.empty()) return;
  writer->origin.address = std::move(older.origin.address);
  writer->origin.user = std::move(older.origin.user);
}

bool IsListedBefore(const WriterStatus& a, const WriterStatus& b) {
  if (a.state != b.state) return a.state == WriterState::kLive;
  if (a.state == WriterState::kGivenUp) return a.heard_at > b.heard_at;
  return std::tie(a.sealed, a.heard_at) < std::tie(b.sealed, b.heard_at);
}

}  // namespace

std::string EncodeWriters(std::vector<WriterStatus> writers, std::size_t max_bytes) {
  std::ranges::stable_sort(writers, {}, &WriterStatus::sealed);
  Bytes report;
  for (const WriterStatus& writer : writers) {
    const std::size_t before = report.size();
    PutString(&report, writer.dc);
    PutVarint(&report, writer.number);
    PutVarint(&report, writer.sealed.value());
    PutVarint(&report, writer.heard_at);
    PutVarint(&report, static_cast<std::uint64_t>(writer.state));
    PutString(&report, writer.origin.address);
    PutString(&report, writer.origin.user);
    PutString(&report, writer.origin.cell);
    if (report.size() <= max_bytes) continue;
    report.resize(before);
    break;
  }
  return report;
}

std::vector<WriterStatus> MergeWriters(std::vector<WriterStatus> own,
                                       const std::vector<StatusOr<std::string>>& reports) {
  std::map<std::pair<std::string, std::uint64_t>, WriterStatus> merged;
  // Of equal news, this node's counts: only it has just learned the outages of the whole cluster.
  const auto add = [&merged](std::vector<WriterStatus> writers) {
    for (WriterStatus& writer : writers) {
      const auto [known, is_new] = merged.try_emplace({writer.dc, writer.number}, writer);
      if (is_new) continue;
      if (writer.heard_at > known->second.heard_at) std::swap(writer, known->second);
      AddOlderNews(std::move(writer), &known->second);
    }
  };
  // Only a node that has just listed knows whether a writer has returned since it left.
  std::vector<std::pair<std::string, std::uint64_t>> left;
  for (const WriterStatus& writer : own) {
    if (writer.state == WriterState::kLeft) left.emplace_back(writer.dc, writer.number);
  }
  add(std::move(own));
  for (const StatusOr<std::string>& report : reports) {
    std::vector<WriterStatus> writers;
    if (report.ok()) AppendWriters(*report, &writers);
    add(std::move(writers));
  }
  for (const auto& key : left) merged.erase(key);
  std::vector<WriterStatus> listed;
  for (auto& [key, writer] : merged) {
    if (writer.state != WriterState::kLeft) listed.push_back(std::move(writer));
  }
  std::ranges::stable_sort(listed, IsListedBefore);
  return listed;
}

}  // namespace carillon
