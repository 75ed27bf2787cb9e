#include "client/read/ring_range_stream.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/model/expiry.h"
#include "base/model/removed_chunk.h"
#include "client/read/range_cursor.h"
#include "client/transport/conversion.h"
#include "client/transport/messages.h"

namespace carillon {

RingRangeStream::RingRangeStream(UnaryCalls* calls, const ClientOptions& options, RangeQuery query,
                                 ExpiryWatch expiry)
    : calls_(calls),
      options_(options),
      query_(std::move(query)),
      feed_(calls->view(), options, query_.bucket),
      expiry_(expiry) {
  AskForPage(query_.range.first);
}

// The answer may come when this stream is gone: it goes to the promise alone.
std::future<StatusOr<SecondsPage>> RingRangeStream::AskForList(EpochRange range) {
  const auto request = ToMessage(ListQuery{.bucket = query_.bucket,
                                           .range = range,
                                           .filter = query_.filter,
                                           .max_chunks = kPageChunks,
                                           .allow_partial = query_.allow_partial});
  auto promise = std::make_shared<std::promise<StatusOr<SecondsPage>>>();
  std::future<StatusOr<SecondsPage>> page = promise->get_future();
  calls_->Start(
      "/carillon.v1.EventsService/ListSeconds", {},
      [request](const Target&) { return Serialize(request); },
      [promise, view = calls_->view()](StatusOr<UnaryCalls::Answer> answer) {
        auto response = ParseAnswer<v1::ListSecondsResponse>(view, std::move(answer));
        if (!response.ok()) return promise->set_value(response.status());
        promise->set_value(FromMessage(*response));
      });
  return page;
}

void RingRangeStream::AskForPage(Epoch from) {
  page_first_ = from;
  page_ = AskForList({from, query_.range.limit});
}

Status RingRangeStream::HandleExpiry(Epoch first) {
  if (!expiry_.IsOvertakenAt(SystemClock().Now())) return OkStatus();
  partial_ = true;
  return query_.allow_partial ? OkStatus() : ShortfallOfExpiry(query_.bucket, first).Refusal();
}

Status RingRangeStream::TakeReplacements() {
  Second& second = seconds_.front();
  ASSIGN_OR_RETURN(SecondsPage page,
                   AskForList({second.epoch, Epoch(second.epoch.value() + 1)}).get());
  partial_ = partial_ || page.partial;
  if (!late_feed_) {
    late_feed_.emplace(calls_->view(), options_, query_.bucket);
    late_from_ = second.chunks.size();
  }
  const auto now = std::ranges::find(page.seconds, second.dc, &Second::dc);
  ASSIGN_OR_RETURN(std::vector<ChunkInfo> rest,
                   read_.Continue(now == page.seconds.end() ? std::vector<ChunkInfo>()
                                                            : std::move(now->chunks)));
  for (ChunkInfo& chunk : rest) {
    late_feed_->Add({.key = chunk.key, .listed_crc = chunk.value_crc}, chunk.value_bytes);
    second.chunks.push_back(std::move(chunk));
  }
  return OkStatus();
}

// Takes the seconds of the page, up to the one that reaches max_events, and asks for the next.
Status RingRangeStream::TakePage() {
  // Limits the number of tiny chunks that are read ahead.
  constexpr std::uint32_t kMinChunkWeight = 2048;
  ASSIGN_OR_RETURN(SecondsPage page, page_->get());
  const Epoch asked_from = seconds_.empty() ? query_.range.first : seconds_.back().epoch;
  page_.reset();
  partial_ = partial_ || page.partial;
  if (page.begins_expired) RETURN_IF_ERROR(HandleExpiry(page_first_));
  bool enough = false;
  for (Second& second : page.seconds) {
    if (second.epoch < asked_from || second.epoch >= query_.range.limit) {
      return Internal(
          "range [{}, {}): the node listed epoch {}, which is out of order or outside the "
          "requested range",
          query_.range.first, query_.range.limit, second.epoch);
    }
    if (enough && seconds_.back().epoch != second.epoch) return OkStatus();
    for (const ChunkInfo& chunk : second.chunks) {
      feed_.Add({.key = chunk.key, .listed_crc = chunk.value_crc},
                std::max(chunk.value_bytes, kMinChunkWeight));
      events_ += chunk.events;
    }
    enough = query_.max_events != 0 && events_ >= query_.max_events;
    seconds_.push_back(std::move(second));
  }
  if (!enough && page.next_from && *page.next_from < query_.range.limit) {
    AskForPage(*page.next_from);
  }
  return OkStatus();
}

StatusOr<std::optional<RangeItem>> RingRangeStream::Next() {
  if (!failure_.ok()) return failure_;
  auto item = NextItem();
  failure_ = item.status();
  return item;
}

// A page that is here, when nothing of the one before waits to be asked for: streams need not
// run dry between pages.
bool RingRangeStream::HasWholePageWaiting() const {
  return page_ && feed_.waiting() == 0 &&
         page_->wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

StatusOr<std::optional<RangeItem>> RingRangeStream::NextItem() {
  while (true) {
    while (page_ && (seconds_.empty() || HasWholePageWaiting())) RETURN_IF_ERROR(TakePage());
    if (seconds_.empty()) return std::nullopt;
    Second& second = seconds_.front();
    if (next_chunk_ == second.chunks.size()) {
      if (!read_.has_missed()) return EndSecond();
      RETURN_IF_ERROR(TakeReplacements());
      continue;
    }
    const ChunkInfo& chunk = second.chunks[next_chunk_++];
    ASSIGN_OR_RETURN(RangeItem item, NextChunk(chunk));
    if (item.status.ok()) expiry_.NoteDelivery(SystemClock().Now());
    if (!SaysRemoved(item.status)) {
      read_.AddSent(chunk.key);
      return item;
    }
    if (SaysExpired(item.status)) RETURN_IF_ERROR(HandleExpiry(item.epoch));
    read_.AddMissed(chunk.key);
  }
}

RangeItem RingRangeStream::EndSecond() {
  Second second = std::move(seconds_.front());
  seconds_.pop_front();
  next_chunk_ = 0;
  late_feed_.reset();
  read_ = {};
  return {.epoch = second.epoch,
          .dc = std::move(second.dc),
          .complete = second.complete,
          .revision = second.revision};
}

StatusOr<RangeItem> RingRangeStream::NextChunk(ChunkInfo chunk) {
  const bool is_late = late_feed_ && next_chunk_ > late_from_;
  ASSIGN_OR_RETURN(ChunkAnswer answer, (is_late ? *late_feed_ : feed_).Next());
  RangeItem item{.epoch = chunk.key.epoch, .dc = chunk.key.dc};
  if (answer.value.ok()) {
    // The feed has compared the CRC of the bytes with the listed one.
    item.status = CheckValue(chunk, chunk.value_crc, answer.value->size());
    if (item.status.ok()) item.value = *std::move(answer.value);
  } else if (answer.value.status().code() == StatusCode::kNotFound &&
             !SaysRemoved(answer.value.status())) {
    item.status = DataLoss("chunk {} is listed in its manifest, but no replica stores it",
                           ToString(chunk.key));
  } else {
    item.status = answer.value.status();
  }
  item.chunk = std::move(chunk);
  return item;
}

}  // namespace carillon
