#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/model/chunk_key.h"
#include "base/status.h"
#include "tools/riak/values.h"

// The parts that Riak's two protocols share: the requests that the gateway answers, and the reasons
// why it refuses the others. Pure.
namespace carillon::riak {

inline constexpr char kServerVersion[] = "2.2.3";
inline constexpr char kServerName[] = "carillon@127.0.0.1";
// The error of a put with if_none_match whose key exists. Clients compare this text.
inline constexpr char kMatchFound[] = "match_found";
// The constant vector clock of every value. Riak clients require one and send it back, but the
// gateway ignores it.
inline constexpr char kVectorClock[] = "carillon";

enum class Bucket : std::uint8_t { kData, kMetadata };
std::string_view NameOf(Bucket bucket);

struct Request {
  enum class Kind : std::uint8_t {
    // These need no call to the cluster.
    kPing,
    kServerInfo,
    kGetClientId,
    kSetClientId,
    kListRoutes,
    kListBuckets,
    // These requests name a Riak bucket.
    kProperties,
    kSetProperties,  // to the values that they have
    kListKeys,
    // These requests name a Riak bucket and a key.
    kGet,
    kPut,
    kDelete,
    kPreflist,
  };
  Kind kind = Kind::kPing;
  Bucket bucket = Bucket::kData;
  ChunkKey key = {};             // of metadata: only its epoch and its dc
  Content content = {};          // of a put
  bool if_none_match = false;    // of a put: it fails if the key exists
  bool returns_content = false;  // of a put: it answers as a get does
  bool omits_value = false;      // the content comes without its value
  // For kListKeys. Only HTTP requests set `is_paged` and `with_properties`.
  Epoch from = {};               // where this page begins
  bool is_paged = false;         // each page is a JSON object of its own
  bool with_properties = false;  // the one object also has the bucket's properties
  // For kSetProperties: the requested n_val. All other bucket properties are fixed, and the
  // request's parser has already checked them.
  std::optional<std::uint32_t> n_val = {};

  // The key as the client wrote it.
  std::string KeyText() const;
};

struct Response {
  std::optional<Content> content = {};  // of a get; nullopt: not found
  std::vector<std::string> keys = {};
  std::optional<Epoch> next_from = {};  // of a list; nullopt: this page is the last
  std::uint32_t n_val = 0;
  // Of a preflist: the key's partition, and the names of its replicas.
  std::uint32_t partition = 0;
  std::vector<std::string> replicas = {};
};

struct Location {
  std::string_view type;  // the bucket's type; may be empty
  std::string_view bucket;
  std::string_view key;  // ignored unless the request has one
};
// Builds a request of `kind` for the bucket and key in `location`. UNIMPLEMENTED: the bucket is
// neither `data` nor `metadata`, or its type is not the default. INVALID_ARGUMENT: a malformed key.
StatusOr<Request> RequestAt(Request::Kind kind, const Location& location);
Status CheckBucketType(std::string_view type);

// Returns the value's Riak vtag (HTTP ETag), which changes when the value does.
std::string TagOf(const Content& content);

enum class Feature : std::uint8_t {
  kIndexes,
  kLinks,
  kUserMetadata,
  kMapReduce,
  kSearch,
  kDataTypes,
  kSettingProperties,
  kSecurity,
  kTimeSeries,
};
// Returns the UNIMPLEMENTED error for a Riak feature that the gateway lacks. Its message says what
// to use instead.
Status Unsupported(Feature feature);

}  // namespace carillon::riak
