#include <memory>

#include "base/model/epoch_set.h"
#include "base/model/manifest_text.h"
#include "client/chunk_decoder.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

struct GetOptions {
  std::string key;
  bool decode = false;
};

const VerbText kGetText = {
    .name = "get",
    .group = kForReading,
    .description = "Print one chunk, or the manifest of a second",
    .examples =
        "  carillon get 1428415043-1\n"
        "  carillon get 1428415043:1:cell0:WEB:app:chunk0 > chunk.zst\n"
        "  carillon get 1428415043:1:cell0:WEB:app:chunk0 --decode",
};

Outcome PrintManifest(Session* session, const std::string& key) {
  ASSIGN_OR_USAGE(const Second named, ParseManifestKey(key));
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(
      const SecondsPage page,
      client->ListSeconds({.bucket = session->options.bucket,
                           .range = EpochsFrom(named.epoch.value(), named.epoch.value() + 1),
                           .filter = {.dc = named.dc}}));
  ASSIGN_OR_RETURN(const std::string json,
                   ManifestJson(key, page.seconds, page.without, page.partial));
  return session->out().Write(json);
}

Outcome RunGet(Session* session, const GetOptions& options) {
  const std::size_t end_of_epoch = options.key.find_first_not_of("0123456789");
  if (end_of_epoch != std::string::npos && options.key[end_of_epoch] == '-') {
    return PrintManifest(session, options.key);
  }
  if (end_of_epoch == std::string::npos && !options.key.empty()) {
    return UsageError(
        InvalidArgument("a manifest's key also names the data center, as in {}-1", options.key));
  }
  ASSIGN_OR_USAGE(const ChunkKey key, ParseChunkKey(options.key));
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(Bytes value, client->GetChunk(session->options.bucket, key));
  if (options.decode) {
    ASSIGN_OR_RETURN(value, ChunkDecoder(client, session->options.bucket).Decode(key, value));
  }
  return session->out().Write(value);
}

}  // namespace

void AddGet(CommandParser* parser, Session* session) {
  auto options = std::make_shared<GetOptions>();
  Command verb = parser->root().AddVerb(kGetText);
  verb.Positional("KEY", &options->key, "epoch:dc:cell:type:subtype:chunkN, or epoch-dc");
  verb.Flag("--decode", &options->decode, "print its events, one per line");
  verb.OnRun([=] { return RunGet(session, *options); });
}

}  // namespace carillon
