// A user's program, written for release 0.10.0. It calls every function of the client.
// `uses_client HOST:PORT` runs it against a new node that has the buckets "events", "removals", and
// "orders", each with a consumer group named BUCKET-readers. If it does not compile or run, the
// programs of users do not either: change it only together with an upgrade step in CHANGELOG.md.
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <carillon/base/bucket.h>
#include <carillon/base/bytes.h>
#include <carillon/base/chunk_info.h>
#include <carillon/base/chunk_key.h>
#include <carillon/base/claim.h>
#include <carillon/base/clock.h>
#include <carillon/base/event_origin.h>
#include <carillon/base/ids.h>
#include <carillon/base/random.h>
#include <carillon/base/status.h>
#include <carillon/chunk_decoder.h>
#include <carillon/client.h>
#include <carillon/crunch/chunk_codec.h>
#include <carillon/crunch/dictionary.h>
#include <carillon/crunch/dictionary_cache.h>
#include <carillon/group.h>
#include <carillon/group_member.h>
#include <carillon/login.h>
#include <carillon/range_removal.h>
#include <carillon/retry.h>
#include <carillon/second_writer.h>
#include <carillon/sql.h>

namespace {

using namespace carillon;  // as users do
using std::chrono::milliseconds;
using std::chrono::seconds;

void Check(bool holds, const char* what) {
  if (holds) return;
  std::fprintf(stderr, "changed since 0.10.0: %s\n", what);
  std::exit(1);
}

void Check(const Status& status, const char* what) {
  if (!status.ok()) std::fprintf(stderr, "%s\n", ToString(status).c_str());
  Check(status.ok(), what);
}

template <typename T>
T ValueOf(StatusOr<T> result, const char* what) {
  Check(result.status(), what);
  return *std::move(result);
}

const Epoch kFirst(static_cast<std::uint64_t>(std::time(nullptr)) - 300);
const Epoch kSecond(kFirst.value() + 1);
const EpochRange kBoth{kFirst, Epoch(kFirst.value() + 2)};
const std::string kLines = "{\"n\":1}\n{\"n\":2}\n";
const Bytes kValue = EncodeChunkValue(kLines);

// A commit needs this checksum, and no installed header computes it.
std::uint32_t ChecksumOf(ByteSpan bytes) {
  std::uint32_t crc = ~0u;
  for (const unsigned char byte : bytes) {
    crc ^= byte;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0x82F63B78u : 0);
  }
  return ~crc;
}

ChunkInfo InfoOf(std::uint64_t number) {
  return ChunkInfo{.key = {.epoch = kFirst,
                           .dc = "1",
                           .cell = "cell0",
                           .type = "WEB",
                           .subtype = "app",
                           .number = number},
                   .events = 2,
                   .raw_bytes = kLines.size(),
                   .value_bytes = static_cast<std::uint32_t>(kValue.size()),
                   .value_crc = ChecksumOf(kValue)};
}

Status ParseKeyAndTtl(std::string_view key, std::string_view ttl) {
  ASSIGN_OR_RETURN(const ChunkKey parsed, ParseChunkKey(key));
  RETURN_IF_ERROR(Validate(parsed));
  ASSIGN_OR_RETURN(const std::uint64_t ttl_seconds, ParseTtl(ttl));
  return FormatTtl(ttl_seconds) == ttl ? OkStatus() : Internal("{} is printed differently", ttl);
}

void UseBasicTypes() {
  const std::string key = "1428415043:1:cell0:WEB:app:chunk7";
  Check(ParseKeyAndTtl(key, "8d"), "ParseChunkKey, ParseTtl");
  Check(ToString(*ParseChunkKey(key)) == key, "ToString of a key");
  const Status bad = Annotate(ParseKeyAndTtl("no key", "8d"), "mine");
  Check(bad.code() == StatusCode::kInvalidArgument && Message(bad).starts_with("mine") &&
            CodeName(bad.code()) == "INVALID_ARGUMENT",
        "Status");
  Check(CheckName("type", "WEB").ok() && CheckSubtype("").ok() && IsInNameList("B", "A,B"),
        "names");
  Check(IsRemoval(RemovalLine(InfoOf(1).key).key) &&
            RemovedBy(RemovalOf(InfoOf(1).key)) == InfoOf(1).key,
        "removals");
  Check(
      ValueOf(ParseSyncMode(ToString(SyncMode::kInterval)), "ParseSyncMode") == SyncMode::kInterval,
      "SyncMode");
  Check(Validate(BucketProperties{}).ok() && BucketProperties{}.AcksWanted() == 2,
        "BucketProperties");
  Rope rope(SharedBytes(Bytes("abcd")).Slice(1, 2));
  rope.Append(SharedBytes(Bytes("e")));
  Check(rope.Flatten() == "bce", "SharedBytes, Rope");
  Check(WallSeconds(SystemClock().WallNow()) > kFirst.value(), "SystemClock");
  Check(Random(RandomSeed()).Below(10) < 10, "Random");
  const EventOrigin origin{.source = 1, .record = 2, .run = 0};
  Check(IsChunkNumberOf(NextChunkNumber(ChunkNumberOf(origin, kLines)), origin, kLines),
        "ChunkNumberOf");
}

void UseRetries() {
  Check(IsRetryable(Unavailable("down")) && !IsRetryable(InvalidArgument("bad")), "IsRetryable");
  Check(IsOneNodesWord(NotFound("no bucket")), "IsOneNodesWord");
  Backoff backoff(RetryPolicy{.max_attempts = 2}, /*seed=*/1);
  Check(backoff.Next(Unavailable("down"), seconds(10)).has_value() &&
            !backoff.Next(Unavailable("down"), seconds(10)) && backoff.attempts() == 2,
        "Backoff");
}

void UseCodec() {
  Check(ValueOf(DecodeChunkValue(kValue), "DecodeChunkValue") == kLines, "decoded lines");
  Check(DictionaryIdOf(kValue) == 0 && DecodedBytesOf(kValue) == kLines.size(), "a frame's header");
  Check(ForEachEvent(kLines, [](std::string_view) { return true; }) == 2, "ForEachEvent");
  Check(CheckEvent("{}", 1000), "CheckEvent");
  const std::vector<EncodedChunk> chunks = EncodeLines(kLines, 1000);
  Check(chunks.size() == 1 && chunks[0].value == kValue && chunks[0].events == 2 &&
            chunks[0].raw_bytes == kLines.size(),
        "EncodeLines");
  CompressionRatio ratio;
  ratio.Learn(kLines.size(), kValue.size());
  Check(ratio.RawTarget(1000) > 1000, "CompressionRatio");
  Check(Dictionary::Load("no dictionary").status().code() == StatusCode::kDataLoss, "Dictionary");
  const ChunkKey key = DictionaryKeyOf(InfoOf(1).key, "mine", 7);
  DictionaryCache cache;
  Check(!cache.Keep(key, NotFound("not stored")).ok() && cache.Find(key) == nullptr,
        "DictionaryCache");
}

// CARILLON_PROFILE must name a file that does not exist, so that no real profile is replaced.
Profile UseProfile(const char* endpoints) {
  const char* path = std::getenv("CARILLON_PROFILE");
  Check(path != nullptr && ProfilePath() == path, "ProfilePath");
  Check(!ValueOf(ReadProfile(), "ReadProfile"), "a missing profile");
  Check(WriteProfile({.endpoints = ValueOf(ParseEndpoints(endpoints), "ParseEndpoints"),
                      .login = Login{.certs = "", .user = "", .password = "", .token = ""}}),
        "WriteProfile");
  Check(Login{.token_file = ""}.token_file.empty(), "Login::token_file");
  const std::optional<Profile> profile = ValueOf(ReadProfile(), "ReadProfile");
  Check(profile && profile->endpoints.front() == endpoints, "a written profile");
  return *profile;
}

std::unique_ptr<Client> Connect(const Profile& profile) {
  Check(std::string(kDefaultEndpoint) == ClientOptions().endpoints.front(), "kDefaultEndpoint");
  const ClientOptions options{
      .endpoints = profile.endpoints,
      .timeout = seconds(20),
      .attempt_timeout = seconds(15),
      .retry = {.max_attempts = 6, .first_delay = milliseconds(50), .max_delay = seconds(5)},
      .ring_aware = true,
      .keep_freed_memory = false,
      .login = profile.login};
  return ValueOf(Client::Connect(options), "Connect");
}

void UseBuckets(Client* client) {
  const BucketChange wanted{.n_val = 1,
                            .w = 1,
                            .ttl_seconds = 86400,
                            .sync = SyncMode::kAlways,
                            .max_chunk_bytes = 100'000,
                            .quota_bytes_per_second = 0};
  const NamedBucket made = ValueOf(client->CreateBucket("mine", wanted), "CreateBucket");
  Check(made.name == "mine" && made.properties.ttl_seconds == 86400, "a new bucket");
  const NamedBucket changed =
      ValueOf(client->SetBucket("mine", {.ttl_seconds = 3600}), "SetBucket");
  Check(changed.properties.ttl_seconds == 3600 && changed.properties.n_val == 1, "a change");
  Check(ValueOf(client->ListBuckets(), "ListBuckets").size() >= 2, "all buckets");
}

void WriteChunks(Client* client) {
  const PutReply put =
      ValueOf(client->PutChunk("mine", InfoOf(1).key, SharedBytes(kValue)), "PutChunk");
  Check(!put.already_stored && put.replicas_written == 1 && put.bytes_between_nodes == 0,
        "PutReply");
  std::promise<StatusOr<PutReply>> second;
  client->PutChunkAsync("mine", InfoOf(2).key, SharedBytes(kValue),
                        [&second](StatusOr<PutReply> reply) { second.set_value(reply); });
  Check(second.get_future().get().status(), "PutChunkAsync");
  Commit commit{.bucket = "mine", .epoch = kFirst, .dc = "1", .chunks = {InfoOf(1)}, .seal = {}};
  Check(Validate(commit), "Validate of a commit");
  Check(client->CommitSecond(commit), "CommitSecond");
  commit.chunks = {InfoOf(2)};
  commit.seal = Seal{.writer = 9, .epoch = kFirst};
  std::promise<Status> committed;
  client->CommitSecondAsync(commit, [&committed](Status status) { committed.set_value(status); });
  Check(committed.get_future().get(), "CommitSecondAsync");
}

void ClaimIds(Client* client) {
  using Verdicts = std::vector<ClaimVerdict>;
  const ClaimId id(RandomUuid());
  const ClaimOrder request{.bucket = "mine", .owner = ClaimOwner(Uuid{{4}}), .ids = {id}};
  Check(Validate(request), "Validate of a claim");
  Check(ValueOf(client->Claim(request), "Claim") == Verdicts{ClaimVerdict::kMine}, "a first claim");
  std::promise<StatusOr<Verdicts>> other;
  client->ClaimAsync({.bucket = "mine", .owner = ClaimOwner(Uuid{{5}}), .ids = {id}}, seconds(15),
                     [&other](StatusOr<Verdicts> verdicts) { other.set_value(verdicts); });
  Check(ValueOf(other.get_future().get(), "ClaimAsync") == Verdicts{ClaimVerdict::kTaken},
        "a second claim");
}

const Filter kFilter{.dc = "1", .cell = "cell0", .type = "WEB,API", .subtype = "app"};

void ReadChunks(Client* client) {
  const ListQuery query{.bucket = "mine",
                        .range = kBoth,
                        .filter = kFilter,
                        .max_chunks = 100,
                        .allow_partial = false,
                        .omit_chunks = false,
                        .separate_lost = true};
  const SecondsPage page = ValueOf(client->ListSeconds(query), "ListSeconds");
  Check(page.seconds.size() == 1 && !page.next_from && !page.partial && page.watermarks.size() <= 1,
        "SecondsPage");
  Check(page.digests.size() == 1 && page.idle_dcs.size() <= 1 && page.lost.empty(), "SecondsPage");
  const Second& only = page.seconds.front();
  Check(only.epoch == kFirst && only.dc == "1" && only.revision == RevisionOf(only.chunks) &&
            only.chunks == std::vector<ChunkInfo>{InfoOf(1), InfoOf(2)},
        "Second");
  Check(ValueOf(client->GetChunk("mine", InfoOf(1).key), "GetChunk") == kValue, "a value");
  std::vector<StatusCode> codes;
  Check(client->GetChunks("mine", {InfoOf(1).key, InfoOf(3).key},
                          [&codes](const ChunkKey&, StatusOr<Bytes> value) {
                            codes.push_back(value.status().code());
                          }),
        "GetChunks");
  Check(codes == std::vector{StatusCode::kOk, StatusCode::kNotFound}, "one of two chunks");
}

void ReadRange(Client* client) {
  const std::unique_ptr<RangeStream> range = client->ReadRange(RangeQuery{.bucket = "mine",
                                                                          .range = kBoth,
                                                                          .filter = kFilter,
                                                                          .max_events = 0,
                                                                          .allow_partial = false});
  ChunkDecoder decoder(client, "mine");
  std::string lines;
  int ends = 0;
  while (const std::optional<RangeItem> item = ValueOf(range->Next(), "Next")) {
    if (item->chunk) {
      Check(item->status, "a chunk of a range");
      lines += ValueOf(decoder.Decode(item->chunk->key, item->value), "ChunkDecoder");
    } else {
      [[maybe_unused]] const bool complete = item->complete;  // depends on the node's uptime
      Check(item->epoch == kFirst && item->dc == "1" && item->revision != 0, "a second's end");
      ++ends;
    }
  }
  Check(lines == kLines + kLines && ends == 1 && !range->partial(), "ReadRange");
}

void WriteEvents(Client* client) {
  const SecondWriterOptions options{.bucket = "events",
                                    .dc = "2",
                                    .cell = "cell1",
                                    .max_chunk_bytes = 100'000,
                                    .max_buffered_bytes = 1u << 20,
                                    .max_open_seconds = 16,
                                    .max_in_flight = 4,
                                    .writer = 7,
                                    .dictionaries = false,
                                    .wait_for_dictionaries = true};
  const std::unique_ptr<SecondWriter> writer = SecondWriter::Create(client, options);
  Check(writer->Add(kFirst, "WEB", "", R"({"n":1})"), "Add");
  Check(writer->CommitSecond(kFirst, /*seal=*/false), "SecondWriter::CommitSecond");
  Check(writer->AddFrom({.source = 1, .record = 0}, kSecond, "WEB", "app", R"({"n":2})"),
        "AddFrom");
  Check(writer->Finish(), "Finish");
  const SecondWriterStats stats = writer->stats();
  Check(stats.events == 2 && stats.raw_bytes > 0 && stats.chunks == 2 && stats.value_bytes > 0 &&
            stats.seconds >= 2 && stats.dictionaries == 0,
        "SecondWriterStats");
}

void FollowCompleteSeconds(Client* client) {
  const std::unique_ptr<SecondWriter> writer =
      SecondWriter::Create(client, {.bucket = "events", .dc = "named", .name = "web7"});
  Check(writer->Add(kFirst, "NAMED", "", R"({"n":1})"), "Add under a name");
  Check(writer->Finish(), "Finish under a name");
  const std::unique_ptr<LiveStream> stream = client->Follow({.bucket = "events",
                                                             .from = kFirst,
                                                             .filter = {.dc = "named"},
                                                             .complete = true,
                                                             .to = kSecond,
                                                             .wait_seconds = 5,
                                                             .allow_partial = false});
  std::string lines;
  int marks = 0;
  while (const std::optional<LiveItem> item = ValueOf(stream->Next(), "LiveStream::Next")) {
    Check(item->status, "LiveItem::status");
    if (item->chunk) lines += ValueOf(DecodeChunkValue(item->value), "LiveItem::value");
    if (item->mark) ++marks;
  }
  Check(lines == "{\"n\":1}\n" && marks > 0 && !stream->partial(), "Follow");
}

void Query(Client* client) {
  using Kind = SqlValue::Kind;
  const SqlQuestion query{
      .sql =
          "SELECT count(*) AS events, avg(n), min(type), min(time), max(n) > 1, min(missing), "
          "interval '1 min' FROM mine WHERE n >= $1 AND type = $2",
      .parameters = {{.kind = Kind::kInteger, .integer = 1}, {.kind = Kind::kText, .text = "WEB"}},
      .all = true,
      .allow_partial = false};
  const SqlProgressCallback go_on = [](const SqlProgress&) { return true; };
  const SqlAnswer answer = ValueOf(client->Query(query, go_on), "Query");
  Check(answer.columns.size() == 7 && answer.columns[0] == "events" && answer.rows.size() == 1 &&
            !answer.partial && answer.complete_to.value() <= WallSeconds(SystemClock().WallNow()),
        "SqlAnswer");
  Check(answer.estimated_columns.empty(), "SqlAnswer::estimated_columns");
  const std::vector<SqlValue>& row = answer.rows[0];
  Check(row[0].kind == Kind::kInteger && row[0].integer == 4, "an integer");
  Check(row[1].kind == Kind::kDouble && row[1].number == 1.5, "a double");
  Check(row[2].kind == Kind::kText && row[2].text == "WEB", "a string");
  Check(row[3].kind == Kind::kTime &&
            row[3].integer == static_cast<std::int64_t>(kFirst.value()) * 1'000'000,
        "a time");
  Check(row[4].kind == Kind::kBool && row[4].integer == 1, "a boolean");
  Check(row[5].kind == Kind::kNull && row[6].kind == Kind::kInterval, "null and an interval");
  const SqlProgress& read = answer.read;
  Check(read.chunks == 2 && read.events == 4 && read.value_bytes > 0 && read.unreadable == 0 &&
            read.listed_events == 4 && read.kept_events == 0,
        "SqlProgress");
  const SqlAnswer event =
      ValueOf(client->Query({.sql = "SELECT event FROM mine LIMIT 1", .all = true}), "Query");
  Check(event.warnings.empty(), "SqlAnswer::warnings");
  Check(event.rows.size() == 1 && event.rows[0][0].kind == Kind::kJson, "JSON");
}

// Gets the two chunks of WriteEvents.
void Consume(Client* client) {
  BatchOrder request{.group = "events-readers",
                     .member = "me",
                     .done = {},
                     .held = {},
                     .returned = {},
                     .max_batches = 4,
                     .wait = seconds(1),
                     .leaves = false,
                     .trouble = MemberTrouble{.text = "", .since = Epoch(0)}};
  std::size_t chunks = 0;
  for (int turn = 0; chunks < 2 && turn < 45; ++turn) {
    const BatchAnswer answer = ValueOf(client->TakeBatches(request), "TakeBatches");
    Check(answer.lost.empty() && answer.lease > Duration(0), "BatchAnswer");
    request.done.clear();
    for (const TakenBatch& batch : answer.batches) {
      [[maybe_unused]] const EpochRange window = batch.window;
      [[maybe_unused]] const bool late = batch.late;
      Check(
          batch.bytes > 0 && batch.removed.empty() && batch.results.empty() && batch.digest.empty(),
          "TakenBatch");
      chunks += batch.chunks.size();
      request.done.emplace_back(batch.id, "");
    }
  }
  Check(chunks == 2, "the chunks of a group");
  request.max_batches = 0;
  request.wait = {};
  const GroupStatus status = ValueOf(client->TakeBatches(request), "TakeBatches").status;
  Check(status.bucket == "events" && status.position > kFirst && status.open == 0 &&
            status.open_bytes == 0 && status.oldest_open == Epoch(0) && status.trouble.empty() &&
            status.members.size() == 1,
        "GroupStatus");
  const MemberStatus& member = status.members.front();
  Check(member.name == "me" && member.batches == 0 && member.trouble.text.empty(), "MemberStatus");
}

const EpochRange kOne{kFirst, kSecond};

// Stores one chunk of three events in the bucket "removals".
ChunkInfo FollowChanges(Client* client) {
  const BucketChanges before = ValueOf(client->ListChanges("removals", ""), "ListChanges");
  const std::unique_ptr<SecondWriter> writer = SecondWriter::Create(client, {.bucket = "removals"});
  for (const char* event : {R"({"n":1})", R"({"n":2})", R"({"n":3})"}) {
    Check(writer->Add(kFirst, "WEB", "", event), "Add");
  }
  Check(writer->Finish().ok() && writer->stats().deleted_events == 0, "Finish");
  const BucketChanges after =
      ValueOf(client->ListChanges("removals", before.cursor), "ListChanges");
  Check(!after.changed.empty() && !after.has_gap && after.silent_members == 0, "BucketChanges");
  Check(!ValueOf(client->GetClusterId(), "GetClusterId").IsNil(), "the cluster's id");
  const HoursPage hours = ValueOf(client->ListHours("removals", kOne), "ListHours");
  Check(hours.tokens.size() == 1 && !hours.next_from && !hours.partial, "HoursPage");
  const SecondsPage page =
      ValueOf(client->ListSeconds({.bucket = "removals", .range = kOne}), "ListSeconds");
  Check(page.seconds.size() == 1, "the second of three events");
  int values = 0;
  const Client::EachValue count = [&](std::size_t, StatusOr<Bytes> value) {
    values += value.ok();
    return true;
  };
  Check(client->ReadChunks("removals", page.seconds[0].chunks, count).ok() && values == 1,
        "ReadChunks");
  return page.seconds[0].chunks[0];
}

void UseGroupMember(Client* client) {
  GroupMember member(client, "removals-readers", "me", BatchReading::kEvents);
  const auto next = [&] {
    std::optional<TakenBatch> batch;
    while (!batch) batch = ValueOf(member.Next(seconds(1)), "GroupMember::Next");
    return *batch;
  };
  member.GiveBack(next());
  member.SetTrouble("");
  const TakenBatch batch = next();
  Check(batch.chunks.size() == 1 && !member.IsLost(batch) && member.TakeLossWarning().empty(),
        "GroupMember");
  Check(member.Finish(batch), "GroupMember::Finish");
  [[maybe_unused]] const auto finish_with_lost_chunks = [&] {
    return member.Finish(batch, "", batch.removed);
  };
}

void Remove(Client* client, const ChunkInfo& chunk) {
  const auto ignore = [](const RemovedSoFar&) {};
  Check(ReplaceChunk(client, "removals", chunk, kLines, 1000).ok(), "ReplaceChunk");
  const ChooseLines first = [](const ChunkKey&, ByteSpan) { return Bytes("{\"n\":1}\n"); };
  const RangeQuery range{.bucket = "removals", .range = kOne};
  Check(ValueOf(RemoveEvents(client, range, 1000, first, ignore), "RemoveEvents").events == 1,
        "a removed event");
  const ListQuery list{.bucket = "removals", .range = kOne};
  const RemovedSoFar removed = ValueOf(RemoveRange(client, list, ignore), "RemoveRange");
  Check(removed.seconds == 1 && removed.chunks == 1 && removed.value_bytes > 0, "RemovedSoFar");
  const SecondsPage page = ValueOf(client->ListSeconds(list), "ListSeconds");
  Check(!page.removed.empty() && !page.removed_crcs.empty(), "removed chunks");
}

void UseEdges(Client* client) {
  const auto now = static_cast<std::uint64_t>(std::time(nullptr));
  NamedBucket events;
  for (const NamedBucket& bucket : ValueOf(client->ListBuckets(), "ListBuckets")) {
    if (bucket.name == "events") events = bucket;
  }
  Check(events.edges.has_value(), "NamedBucket::edges");
  const BucketEdges edges = events.EdgesOrUnknown(now);
  Check(edges.stored <= edges.shown && edges.shown <= edges.whole, "BucketEdges");
  Check(edges.ShownFor(60) > edges.shown && edges.HiddenAt(Epoch(now)) > now, "ShownFor, HiddenAt");
  const BucketEdges hour = EdgesOf({.ttl_seconds = 3600}, now);
  Check(!hour.ShowsExpiredSeconds() && FirstTaken(3600, now) >= hour.shown, "EdgesOf, FirstTaken");

  const std::unique_ptr<SecondWriter> writer =
      SecondWriter::Create(client, {.bucket = "events", .skips_expired = true});
  const Epoch expired(edges.shown.value() - 86400);
  Check(writer->Add(expired, "WEB", "", R"({"n":1})").ok() && writer->Finish().ok(), "Finish");
  Check(writer->stats().expired_events == 1, "SecondWriterStats::expired_events");
}

void DefineLogColumns(Client* client) {
  const LogColumnDefinitions columns = {{"_level", "outcome"}};
  BucketChange change;
  change.log_columns = columns;
  Check(ValueOf(client->SetBucket("orders", change), "SetBucket").properties.log_columns == columns,
        "log_columns");
}

void SkipBatch(Client* client) {
  const std::string group = "orders-readers";
  const std::unique_ptr<SecondWriter> writer = SecondWriter::Create(client, {.bucket = "orders"});
  Check(writer->Add(kFirst, "WEB", "", R"({"n":1})").ok() && writer->Finish().ok(), "Add");
  BatchAnswer taken;
  for (int i = 0; i < 600 && taken.batches.empty(); ++i) {
    std::this_thread::sleep_for(milliseconds(100));
    const StatusOr<BatchAnswer> seen = client->TakeBatches({.group = group});
    if (!seen.ok() || seen->status.waiting == 0) continue;
    taken = ValueOf(client->TakeBatches({.group = group, .member = "one", .max_batches = 1}),
                    "TakeBatches");
  }
  Check(taken.batches.size() == 1 && taken.status.waiting == 0 && taken.status.loss.empty(),
        "GroupStatus::waiting");
  BatchOrder order{.group = group, .batch = taken.batches[0].id, .lost_chunks = {}};
  const BatchAnswer shown = ValueOf(client->TakeBatches(order), "TakeBatches");
  Check(shown.batches.size() == 1 && shown.status.open == 1, "BatchOrder::batch");
  order.skip = true;
  Check(ValueOf(client->TakeBatches(order), "TakeBatches").status.open == 0, "BatchOrder::skip");
}

}  // namespace

int main(int count, char** arguments) {
  Check(count == 2, "usage: uses_client HOST:PORT");
  UseBasicTypes();
  UseRetries();
  UseCodec();
  const std::unique_ptr<Client> client = Connect(UseProfile(arguments[1]));
  UseBuckets(client.get());
  WriteChunks(client.get());
  ClaimIds(client.get());
  ReadChunks(client.get());
  ReadRange(client.get());
  WriteEvents(client.get());
  Query(client.get());
  Consume(client.get());
  const ChunkInfo chunk = FollowChanges(client.get());
  UseGroupMember(client.get());
  Remove(client.get(), chunk);
  UseEdges(client.get());
  DefineLogColumns(client.get());
  SkipBatch(client.get());
  FollowCompleteSeconds(client.get());
  const ClientCounters counters = client->counters();
  Check(!counters.requests.empty() && counters.bytes_received > 0 &&
            counters.reroutes <= counters.retries &&
            counters.ring_fetches <= counters.bytes_received,
        "ClientCounters");
  std::puts("all is as it was");
}
