#include "server/feed/hook_body.h"

#include <memory>

namespace carillon {

StatusOr<Bytes> ReadHookBody(ChunkOpener* opener, const Hook& hook,
                             const std::vector<ChunkInfo>& chunks) {
  Bytes body;
  if (!hook.events) {
    for (const ChunkInfo& chunk : chunks) {
      body += fmt::format("{}\"{}\"", body.empty() ? "" : ",", ToString(chunk.key));
    }
    return "[" + body + "]";
  }
  if (chunks.empty()) return body;
  const std::unique_ptr<ValueStream> values = opener->store()->GetChunks(hook.bucket, chunks);
  for (const ChunkInfo& chunk : chunks) {
    ASSIGN_OR_RETURN(const SharedBytes value, values->Next());
    ASSIGN_OR_RETURN(const Bytes events, opener->Open(hook.bucket, chunk.key, value.view()));
    body += events;
    if (!body.empty() && body.back() != '\n') body += '\n';
  }
  return body;
}

}  // namespace carillon
