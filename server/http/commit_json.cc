#include "server/http/commit_json.h"

#include <algorithm>
#include <limits>

#include "server/http/json_reader.h"

namespace carillon {
namespace {

constexpr std::uint64_t kMaxCount = std::numeric_limits<std::int64_t>::max();

Status ReadChunkMember(std::string_view name, simdjson::dom::element value, ChunkInfo* chunk) {
  if (name == "key") {
    ASSIGN_OR_RETURN(const std::string_view text, JsonText(name, value));
    ASSIGN_OR_RETURN(chunk->key, ParseChunkKey(text));
  } else if (name == "events") {
    ASSIGN_OR_RETURN(chunk->events, JsonUnsigned(name, value, kMaxCount));
  } else if (name == "raw_bytes") {
    ASSIGN_OR_RETURN(chunk->raw_bytes, JsonUnsigned(name, value, kMaxCount));
  } else if (name == "value_bytes") {
    ASSIGN_OR_RETURN(const std::uint64_t bytes,
                     JsonUnsigned(name, value, std::numeric_limits<std::uint32_t>::max()));
    chunk->value_bytes = static_cast<std::uint32_t>(bytes);
  } else if (name == "value_crc32c") {
    ASSIGN_OR_RETURN(const std::string_view text, JsonText(name, value));
    ASSIGN_OR_RETURN(chunk->value_crc, ParseCrcHex(name, text));
  } else {
    return InvalidArgument("unknown member '{}'", name);
  }
  return OkStatus();
}

Status ReadSealMember(std::string_view name, simdjson::dom::element value, Seal* seal) {
  if (name == "writer" && value.is_string()) {
    ASSIGN_OR_RETURN(const std::string_view text, JsonText(name, value));
    RETURN_IF_ERROR(CheckName("writer", text));
    *seal = SealOf(text, seal->epoch, seal->writer);
  } else if (name == "writer") {
    ASSIGN_OR_RETURN(const std::uint64_t number, JsonUnsigned(name, value, kMaxCount));
    seal->writer |= number & (Seal::kMarks - 1);
  } else if (name == "leaves") {
    ASSIGN_OR_RETURN(const bool leaves, JsonFlag(name, value));
    if (leaves) seal->writer |= Seal::kLeaves;
  } else if (name == "all_buckets") {
    ASSIGN_OR_RETURN(const bool all, JsonFlag(name, value));
    if (all) seal->writer |= Seal::kOfAllBuckets;
  } else if (name == "epoch") {
    ASSIGN_OR_RETURN(const std::uint64_t epoch, JsonUnsigned(name, value, kMaxEpoch));
    seal->epoch = Epoch(epoch);
  } else {
    return InvalidArgument("unknown member '{}'", name);
  }
  return OkStatus();
}

Status CheckAllOnce(std::vector<std::string_view> names,
                    std::initializer_list<std::string_view> needed) {
  std::sort(names.begin(), names.end());
  const auto twice = std::adjacent_find(names.begin(), names.end());
  if (twice != names.end()) return InvalidArgument("member '{}' is given twice", *twice);
  std::vector<std::string_view> missing(needed);
  std::erase_if(missing, [&](auto name) { return std::ranges::binary_search(names, name); });
  if (missing.empty()) return OkStatus();
  return InvalidArgument("missing: {}", fmt::join(missing, ", "));
}

template <typename T>
Status ReadAll(std::string_view field, simdjson::dom::element object,
               std::initializer_list<std::string_view> needed,
               Status (*read)(std::string_view, simdjson::dom::element, T*), T* out) {
  std::vector<std::string_view> names;
  const auto visit = [&](std::string_view name, simdjson::dom::element value) {
    names.push_back(name);
    return read(name, value, out);
  };
  RETURN_IF_ERROR(Annotate(ForEachMember(field, object, visit), field));
  return Annotate(CheckAllOnce(std::move(names), needed), field);
}

Status ReadChunks(simdjson::dom::element value, Commit* commit) {
  simdjson::dom::array chunks;
  if (value.get(chunks) != simdjson::SUCCESS) return InvalidArgument("chunks is not an array");
  for (const simdjson::dom::element chunk : chunks) {
    if (commit->chunks.size() >= kMaxChunksPerCommit) {
      return InvalidArgument("more than {} chunks in one commit", kMaxChunksPerCommit);
    }
    RETURN_IF_ERROR(ReadAll(fmt::format("chunks[{}]", commit->chunks.size()), chunk,
                            {"key", "events", "raw_bytes", "value_bytes", "value_crc32c"},
                            ReadChunkMember, &commit->chunks.emplace_back()));
  }
  return OkStatus();
}

Status ReadRemoved(simdjson::dom::element value, Commit* commit) {
  simdjson::dom::array keys;
  if (value.get(keys) != simdjson::SUCCESS) return InvalidArgument("removed is not an array");
  for (const simdjson::dom::element element : keys) {
    if (commit->chunks.size() >= kMaxChunksPerCommit) {
      return InvalidArgument("more than {} chunks in one commit", kMaxChunksPerCommit);
    }
    ASSIGN_OR_RETURN(const std::string_view text, JsonText("removed", element));
    ASSIGN_OR_RETURN(ChunkKey key, ParseChunkKey(text));
    commit->chunks.push_back(RemovalLine(std::move(key)));
  }
  return OkStatus();
}

}  // namespace

Status ParseCommitJson(ByteSpan body, Commit* commit) {
  bool has_chunks = false;
  bool has_removed = false;
  return ForEachMember(body, [&](std::string_view name, simdjson::dom::element value) {
    if (name == "chunks" && !std::exchange(has_chunks, true)) return ReadChunks(value, commit);
    if (name == "removed" && !std::exchange(has_removed, true)) return ReadRemoved(value, commit);
    if (name == "seal" && !commit->seal) {
      return ReadAll("seal", value, {"writer", "epoch"}, ReadSealMember, &commit->seal.emplace());
    }
    return InvalidArgument("member '{}' is unknown, or given twice", name);
  });
}

}  // namespace carillon
