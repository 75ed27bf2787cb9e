#include <memory>

#include "base/model/chunk_info.h"
#include "base/text/json_writer.h"
#include "storage/accepted_loss.h"
#include "storage/offline_store.h"
#include "storage/rocksdb_key_value.h"
#include "storage/segment_reader.h"
#include "storage/segment_scanner.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

const VerbText kSegmentText = {
    .name = "segment",
    .group = kForAdmins,
    .description = "Inspect segment files, and accept the loss of some",
    .examples =
        "  carillon segment dump /var/lib/carillon/segments/0000000000000001.seg\n"
        "  carillon segment losses /var/lib/carillon\n"
        "  carillon segment accept-loss /var/lib/carillon --yes",
};

std::string_view TypeName(RecordType type) {
  switch (type) {
    case RecordType::kChunk:
      return "chunk";
    case RecordType::kManifest:
      return "manifest";
    case RecordType::kSync:
      return "sync";
    case RecordType::kSeal:
      return "seal";
    case RecordType::kDrop:
      return "drop";
    case RecordType::kClaims:
      return "claims";
  }
  return "unknown";
}

std::string PrintableKey(const Bytes& key) {
  std::string text = key;
  for (char& c : text) {
    if (c < 0x20 || c == 0x7f) c = ' ';
  }
  return text;
}

std::string Line(const ScanItem& item, bool json) {
  const bool record = item.kind == ScanItem::Kind::kRecord;
  const std::string problem =
      record ? std::string(Message(item.value_status)) : std::string(item.reason);
  const std::string_view type = record ? TypeName(item.header.type)
                                       : (item.kind == ScanItem::Kind::kDamage ? "DAMAGE" : "end");
  if (!json) {
    if (!record) {
      return fmt::format("{:>12} {:>10} {:8} {}\n", item.offset, item.limit - item.offset, type,
                         problem);
    }
    return fmt::format("{:>12} {:>10} {:8} seq {} {} expire {} crc {:08x}{}{}\n", item.offset,
                       item.limit - item.offset, type, item.header.sequence, PrintableKey(item.key),
                       item.header.expire_at, item.header.value_crc,
                       item.is_erased ? " erased" : (problem.empty() ? "" : " DAMAGED: "), problem);
  }
  JsonWriter out;
  out.BeginObject()
      .Field("offset", item.offset)
      .Field("bytes", item.limit - item.offset)
      .Field("type", type);
  if (record) {
    out.Field("sequence", item.header.sequence)
        .Field("key", PrintableKey(item.key))
        .Field("epoch", item.header.epoch)
        .Field("expire_at", item.header.expire_at)
        .Field("value_bytes", item.header.value_bytes)
        .Field("value_crc32c", fmt::format("{:08x}", item.header.value_crc))
        .Field("ring_position", item.header.ring_position);
  }
  if (!problem.empty()) out.Field("problem", problem);
  if (item.is_erased) out.Field("erased", true);
  out.EndObject();
  return out.Take() + "\n";
}

Outcome RunDump(Session* session, const std::string& path) {
  ASSIGN_OR_RETURN(const auto reader, SegmentReader::Open(MachineFileSystem(), path));
  const SegmentHeader& header = reader->header();
  if (!session->json()) {
    RETURN_IF_ERROR(session->out().Write(fmt::format(
        "segment {} of node {}, cluster {}, ttl class {}, created {}\n{:>12} {:>10} record\n",
        header.id, header.node, header.cluster, header.ttl_class, header.created, "offset",
        "bytes")));
  }
  SegmentScanner scanner(&reader->file(), header, kSegmentHeaderBytes, /*read_values=*/true);
  bool damaged = false;
  while (true) {
    ASSIGN_OR_RETURN(ScanItem item, scanner.Next());
    // Its removal or drop may lie in another segment; `carillon check` looks for it.
    item.is_erased = item.is_erased && item.header.type == RecordType::kChunk;
    if (item.is_erased) item.value_status = OkStatus();
    const bool end = item.kind == ScanItem::Kind::kEnd;
    damaged = damaged || item.kind == ScanItem::Kind::kDamage || !item.value_status.ok() ||
              (end && !item.clean);
    if (!end || !item.clean) RETURN_IF_ERROR(session->out().Write(Line(item, session->json())));
    if (end) return damaged ? ExitCode::kPartial : ExitCode::kDone;
  }
}

std::string Seconds(const EpochRange& seconds) {
  return seconds.first == Epoch(0) ? fmt::format("all before {}", seconds.limit)
                                   : fmt::format("{} to {}", seconds.first, seconds.limit);
}

Outcome RunLosses(Session* session, const std::vector<std::string>& directories, bool accept,
                  bool yes) {
  const auto indexes = NewRocksdbFactory({});
  ASSIGN_OR_RETURN(const auto store, OpenOffline(MachineFileSystem(), indexes.get(), directories));
  const std::vector<Loss> losses = store->Losses();
  JsonWriter json;
  json.BeginObject().Key("losses").BeginArray();
  for (const Loss& loss : losses) {
    json.BeginObject().Field("what", loss.what).Field("from", loss.seconds.first.value());
    json.Field("to", loss.seconds.limit.value()).EndObject();
    if (session->json()) continue;
    RETURN_IF_ERROR(session->out().Write(
        fmt::format("{}; seconds that may miss commits: {}\n", loss.what, Seconds(loss.seconds))));
  }
  json.EndArray().EndObject();
  if (session->json()) RETURN_IF_ERROR(session->out().Write(json.Take() + "\n"));
  if (losses.empty()) {
    if (!session->json()) RETURN_IF_ERROR(session->out().Write("nothing is lost\n"));
  } else if (accept && yes) {
    RETURN_IF_ERROR(NoteAcceptedLoss(MachineFileSystem(), directories.front(), losses));
    RETURN_IF_ERROR(store->AcceptLosses());
  } else if (accept) {
    PrintError("nothing was changed: add --yes to accept the losses permanently");
  }
  RETURN_IF_ERROR(store->Close());
  return losses.empty() || (accept && yes) ? ExitCode::kDone : ExitCode::kPartial;
}

}  // namespace

void AddSegment(CommandParser* parser, Session* session) {
  auto path = std::make_shared<std::string>();
  Command segment = parser->root().AddVerb(kSegmentText);
  Command dump =
      segment.AddVerb({"dump", "", "Print every record of a segment file",
                       "  carillon segment dump FILE\nExit code 3: something in it is damaged."});
  dump.Positional("FILE", path.get(), "a segment file");
  dump.OnRun([=] { return RunDump(session, *path); });
  auto directories = std::make_shared<std::vector<std::string>>();
  auto yes = std::make_shared<bool>(false);
  Command losses = segment.AddVerb(
      {"losses", "", "Show what a node has lost, and which seconds may miss commits",
       "  carillon segment losses DIR...\nGive all data directories of the node, which must be "
       "stopped. Exit code 3: something is lost."});
  losses.Positionals("DIR", directories.get(), "the data directories of a node");
  losses.OnRun([=] { return RunLosses(session, *directories, false, false); });
  Command accept = segment.AddVerb(
      {"accept-loss", "", "Accept a node's losses, so that lists are complete again",
       "  carillon segment accept-loss DIR... --yes\n"
       "Give all data directories of the node, which must be stopped. Data that other\n"
       "replicas have is copied back; the rest is lost permanently."});
  accept.Positionals("DIR", directories.get(), "the data directories of a node");
  accept.Flag("--yes", yes.get(), "do it");
  accept.OnRun([=] { return RunLosses(session, *directories, true, *yes); });
  segment.RequireVerb();
}

}  // namespace carillon
