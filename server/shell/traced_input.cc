#include "server/shell/traced_input.h"

#include <charconv>

namespace carillon {

void LinkToTrace(RequestTrace* trace, RequestId request, Input* input) {
  trace->AddWork(request.value());
  if (const auto* put = std::get_if<PutChunkInput>(input)) {
    trace->SetSubject(put->key);
    trace->AddBytesIn(put->value.size());
    // A key begins with its second. The node checks the rest.
    std::uint64_t second = 0;
    std::from_chars(put->key.data(), put->key.data() + put->key.size(), second);
    trace->AddWrittenSecond(Epoch(second));
  } else if (const auto* get = std::get_if<GetChunksInput>(input)) {
    if (!get->keys.empty()) trace->SetSubject(get->keys.front());
  } else if (auto* commit = std::get_if<CommitInput>(input)) {
    trace->SetSubject(fmt::format("{}-{}", commit->commit.epoch, commit->commit.dc));
    if (!commit->commit.chunks.empty()) trace->AddWrittenSecond(commit->commit.epoch);
    if (!commit->commit.seal) return;
    commit->origin.address = HostOf(trace->address());
    commit->origin.user = trace->caller().name;
  } else if (const auto* list = std::get_if<ListSecondsInput>(input)) {
    trace->SetSubject(list->range);
  } else if (const auto* read = std::get_if<ReadRangeInput>(input)) {
    trace->SetSubject(read->range);
  }
}

}  // namespace carillon
