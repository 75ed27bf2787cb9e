#include "tools/load/input_reader.h"

#include <algorithm>
#include <utility>

#include "base/time/clock.h"
#include "tools/load/input_identities.h"
#include "tools/load/time_field.h"

namespace carillon {
namespace {

constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
// How long a pipe that never pauses is sampled.
constexpr auto kMaxSampleWait = std::chrono::seconds(1);

std::string_view WithoutMark(std::string_view text) {
  return text.substr(text.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0);
}

// Whether the plan can be made from what a pipe has delivered so far.
bool IsEnough(std::string_view text, InputFormat format, const FieldChoices& choices) {
  if (format == InputFormat::kAuto && !choices.pattern.has_value()) {
    return text.size() >= kDetectBytes || DetectFormat(text, /*whole=*/false).has_value();
  }
  return std::ranges::count(text, '\n') >= (format == InputFormat::kCsv ? 2 : 1);
}

StatusOr<InputSample> ReadSample(StreamBuffer* buffer, InputFormat format,
                                 const FieldChoices& choices) {
  std::optional<Instant> deadline;
  while (true) {
    const StatusOr<bool> more = buffer->Fill();
    if (!more.ok() && buffer->view().empty()) return more.status();
    const std::string_view text = WithoutMark(buffer->view());
    // What was read before an error is worth having: the records end with it.
    if (!more.ok()) return InputSample{text, SampleEnd::kPause};
    if (!*more) return InputSample{text, SampleEnd::kEndOfFile};
    if (text.size() >= kSampleBytes)
      return InputSample{text.substr(0, kSampleBytes), SampleEnd::kFull};
    if (buffer->IsReady({})) continue;
    const Instant now = SystemClock().Now();
    if (!deadline.has_value()) deadline = now + kMaxSampleWait;
    if ((now >= *deadline || !buffer->IsReady(kPause)) && IsEnough(text, format, choices)) {
      return InputSample{text, SampleEnd::kPause};
    }
  }
}

}  // namespace

StatusOr<std::unique_ptr<InputReader>> InputReader::Open(std::unique_ptr<ByteSource> source,
                                                         InputFormat format,
                                                         const FieldChoices& choices,
                                                         const FileAge& age) {
  const ByteSource* const file = source.get();
  auto buffer = std::make_unique<StreamBuffer>(std::move(source));
  ASSIGN_OR_RETURN(const InputSample sample, ReadSample(buffer.get(), format, choices));
  // An archive that was made to be reproducible dates its files to 1970 or 1980.
  constexpr std::int64_t kYear1990 = 631'152'000;
  const std::int64_t archived = file->file().written;
  InputPlan plan =
      PlanInput(sample, format, choices, archived > kYear1990 ? FileAge{.written = archived} : age);
  std::string head(sample.text.substr(0, InputIdentities::kHeadBytes));
  if (buffer->view().starts_with(kByteOrderMark)) buffer->Consume(kByteOrderMark.size());
  std::unique_ptr<RecordReader> records = OpenRecords(std::move(buffer), plan);
  std::unique_ptr<InputReader> reader(new InputReader(std::move(records), std::move(plan)));
  reader->head_ = std::move(head);
  reader->has_own_date_ = archived > kYear1990;
  return reader;
}

void InputReader::SetPresent(Epoch now, std::optional<Epoch> time) {
  if (!has_own_date_) parser_.set_written(static_cast<std::int64_t>(now.value()));
  if (time.has_value()) parser_.set_time(*time);
}

InputReader::InputReader(std::unique_ptr<RecordReader> records, InputPlan plan)
    : records_(std::move(records)), plan_(std::move(plan)), parser_(plan_.rules) {
  if (plan_.may_have_keys) {  // this parser only checks the JSON
    keyed_parser_.emplace(FieldRules{.time = Epoch(), .type = "any", .subtype = ""});
  }
}

std::vector<std::string> InputReader::Warnings() const {
  std::vector<std::string> all = plan_.warnings;
  for (const auto& more : {records_->Warnings(), parser_.times().Warnings()}) {
    all.insert(all.end(), more.begin(), more.end());
  }
  if (may_have_days_) {
    all.emplace_back(
        "some times look like the days of a spreadsheet: give --time-format excel for days since "
        "1900, or unix for seconds");
  }
  return all;
}

StatusOr<std::optional<InputEvent>> InputReader::Next() {
  ASSIGN_OR_RETURN(const std::optional<Record> record, records_->Next());
  if (!record.has_value()) return std::nullopt;
  return Understand(*record);
}

InputEvent InputReader::Understand(const Record& record) {
  records_read_ += record.passed;
  InputEvent event{.text = record.text,
                   .source = record.source,
                   .line = record.line,
                   .record = records_read_++,
                   .problem = record.problem};
  if (!event.problem.ok() || (keyed_parser_ && ReadKeyedLine(&event))) return event;
  StatusOr<EventPlace> place = parser_.Parse(event.text);
  if (place.ok()) {
    event.place = *place;
    event.may_be_day = MayBeSpreadsheetDay(place->epoch);
    // The times of a W3C log are in UTC by definition.
    if (plan_.table.kind == TableKind::kW3c) event.place.has_local_time = false;
  } else {
    event.problem = std::move(place).status();
  }
  return event;
}

// Of the event that was parsed last.
bool InputReader::MayBeSpreadsheetDay(Epoch epoch) {
  constexpr Epoch kYear1971{31'536'000};
  const bool is_guessed = !plan_.rules.time && plan_.rules.time_format.kind == TimeKind::kAuto;
  if (epoch >= kYear1971 || !is_guessed || counts_from_1970_) return false;
  if (IsSpreadsheetDay(parser_.TimeField().value_or(FieldText()).text)) {
    may_have_days_ = true;
    return true;
  }
  counts_from_1970_ = !may_have_days_;
  return false;
}

// Exactly what EventLines writes: {"epoch":N,"key":"N:...","event":...}. False: another line.
bool InputReader::ReadKeyedLine(InputEvent* event) {
  constexpr std::string_view kEpoch = R"({"epoch":)";
  constexpr std::string_view kKey = R"(,"key":")";
  constexpr std::string_view kEvent = R"(","event":)";
  std::string_view rest = event->text;
  if (!rest.starts_with(kEpoch) || !rest.ends_with('}')) return false;
  rest.remove_prefix(kEpoch.size());
  const std::string_view epoch = rest.substr(0, rest.find(','));
  rest.remove_prefix(epoch.size());
  if (!rest.starts_with(kKey)) return false;
  rest.remove_prefix(kKey.size());
  const std::string_view key = rest.substr(0, rest.find('"'));
  rest.remove_prefix(key.size());
  if (!rest.starts_with(kEvent) || key.substr(0, key.find(':')) != epoch) return false;
  if (key != key_text_ || key.empty()) {
    StatusOr<ChunkKey> parsed = ParseChunkKey(key);
    if (!parsed.ok()) return false;
    key_ = *std::move(parsed);
    key_text_ = key;
  }
  const std::string_view inner = rest.substr(kEvent.size(), rest.size() - kEvent.size() - 1);
  const Status problem = keyed_parser_->Parse(inner).status();
  // With more fields behind its "event", the line is an event of its own.
  if (!problem.ok() && parser_.Parse(event->text).ok()) return false;
  event->problem = problem;
  event->text = inner;
  event->place = {.epoch = key_.epoch,
                  .type = key_.type,
                  .subtype = key_.subtype,
                  .dc = key_.dc,
                  .cell = key_.cell};
  return true;
}

}  // namespace carillon
