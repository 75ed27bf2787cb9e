#include <memory>

#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "client/admin/catalog.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_text.h"

namespace carillon {
namespace {

const VerbText kDictionaryText = {
    .name = "dictionary",
    .group = kForAdmins,
    .description = "List, replace, and remove compression dictionaries",
    .examples =
        "Writers compress small chunks with a dictionary of text that many events of a type\n"
        "share. A retired dictionary serves readers until its last chunk is gone.\n\n"
        "  carillon dictionary list --bucket shop\n"
        "  carillon dictionary replace --bucket shop --type WEB",
};

struct DictionaryOptions {
  std::optional<std::string> dc;
  std::optional<std::string> cell;
  std::optional<std::string> type;
  std::optional<std::uint64_t> id;
  bool force = false;
  bool recompress = false;
};

template <typename Request>
StatusOr<Request> DictionaryRequestOf(const Session& session, const DictionaryOptions& options) {
  if (options.id == 0) return InvalidArgument("--id 0: no dictionary has this id");
  Request request;
  request.set_name(session.options.bucket);
  if (options.dc) request.set_dc(*options.dc);
  if (options.cell) request.set_cell(*options.cell);
  if (options.type) request.set_type(*options.type);
  request.set_id(options.id.value_or(0));
  return request;
}

std::string DictionaryRemovalText(const v1::Dictionary& one) {
  if (one.state() != "retired") return "";
  return one.removal_at() == 0 ? "never: see --recompress" : FormatTime(Epoch(one.removal_at()));
}

template <typename Response>
Status PrintDictionaries(Session* session, const Response& response) {
  JsonWriter json;
  std::string lines;
  Table table({{"type"},
               {"dc"},
               {"cell"},
               {"id", Table::Align::kRight},
               {"size", Table::Align::kRight},
               {"state"},
               {"removal at about"}});
  for (const v1::Dictionary& one : response.dictionaries()) {
    json.BeginObject().Field("bucket", one.bucket()).Field("dc", one.dc());
    json.Field("cell", one.cell()).Field("type", one.type()).Field("id", one.id());
    json.Field("bytes", one.bytes()).Field("state", one.state());
    json.Field("retired_at", one.retired_at()).Field("removal_at", one.removal_at());
    lines += json.Field("kept_for", one.kept_for()).EndObject().Take() + "\n";
    const std::string why = one.kept_for().empty() ? "" : ", kept for " + one.kept_for();
    table.Add({one.type(), one.dc(), one.cell(), std::to_string(one.id()), FormatBytes(one.bytes()),
               one.state() + why, DictionaryRemovalText(one)});
  }
  if (session->json()) return session->out().Write(lines);
  if (!lines.empty()) return session->out().Write(table.Render());
  return session->out().Write(
      fmt::format("found no dictionaries in bucket {}\n", session->options.bucket));
}

Outcome RunDictionaryList(Session* session) {
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  v1::ListDictionariesRequest request;
  request.set_bucket(session->options.bucket);
  ASSIGN_OR_RETURN(const auto response, catalog->Call(request));
  return PrintDictionaries(session, response);
}

Outcome RunDictionaryReplace(Session* session, const DictionaryOptions& options) {
  ASSIGN_OR_USAGE(const auto request,
                  DictionaryRequestOf<v1::ReplaceDictionariesRequest>(*session, options));
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  const auto response = catalog->Call(request);
  if (!response.ok()) return OutcomeOfRequest(response.status());
  return PrintDictionaries(session, *response);
}

Outcome RunDictionaryRemove(Session* session, const DictionaryOptions& options) {
  ASSIGN_OR_USAGE(auto request,
                  DictionaryRequestOf<v1::RemoveDictionariesRequest>(*session, options));
  request.set_force(options.force);
  request.set_recompress(options.recompress);
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  for (std::uint64_t chunks = 0;;) {
    const auto response = catalog->Call(request);
    if (!response.ok()) return OutcomeOfRequest(response.status());
    chunks += response->recompressed_chunks();
    if (options.recompress) PrintError(fmt::format("recompressed {}", Counted(chunks, "chunk")));
    if (response->next_from() == 0) return PrintDictionaries(session, *response);
    request.set_from(response->next_from());
  }
}

void AddDictionaryFilter(Command* verb, DictionaryOptions* options) {
  verb->Value("--type", &options->type, "only these types: web,api");
  verb->Value("--dc", &options->dc, "only this data center");
  verb->Value("--cell", &options->cell, "only this cell");
  verb->Value("--id", &options->id, "only this dictionary");
}

}  // namespace

void AddDictionary(CommandParser* parser, Session* session) {
  Command dictionary = parser->root().AddVerb(kDictionaryText);
  dictionary.RequireVerb();
  dictionary
      .AddVerb({"list", "", "List the dictionaries of a bucket",
                "  carillon dictionary list --bucket shop"})
      .OnRun([=] { return RunDictionaryList(session); });

  auto options = std::make_shared<DictionaryOptions>();
  Command replace =
      dictionary.AddVerb({"replace", "", "Retire dictionaries, so that writers train new ones",
                          "The nodes remove a retired dictionary when nothing needs it.\n\n"
                          "  carillon dictionary replace --bucket shop --type WEB"});
  AddDictionaryFilter(&replace, options.get());
  replace.OnRun([=] { return RunDictionaryReplace(session, *options); });

  Command remove = dictionary.AddVerb(
      {"remove", "", "Retire dictionaries, and remove those that nothing needs",
       "A dictionary stays while a stored chunk needs it, and for 8 days in any case, because an\n"
       "unreachable collector may hold such chunks. The nodes remove it later.\n"
       "Recompressed chunks are larger and have new keys: hooks get their seconds again, and\n"
       "exports rewrite their files.\n\n"
       "  carillon dictionary remove --bucket shop --type WEB\n"
       "  carillon dictionary remove --bucket shop --recompress --force"});
  AddDictionaryFilter(&remove, options.get());
  remove.Flag("--recompress", &options->recompress,
              "first recompress the chunks that need these dictionaries");
  remove.Flag("--force", &options->force,
              "remove the dictionaries without the wait of 8 days; the unsent chunks of an "
              "unreachable collector are lost");
  remove.OnRun([=] { return RunDictionaryRemove(session, *options); });
}

}  // namespace carillon
