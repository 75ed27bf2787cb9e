#include <memory>

#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "client/admin/jobs.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_text.h"

namespace carillon {
namespace {

const VerbText kJobText = {
    .name = "job",
    .group = kForAdmins,
    .description = "Show the progress of deletions and bucket removals",
    .examples =
        "carillon delete and carillon bucket remove start a job, which the cluster finishes even\n"
        "if the command is interrupted. Finished jobs are listed for 7 days.\n\n"
        "  carillon job list\n"
        "  carillon job show 1798280000-5f3a9c0e11d2b7a4",
};

// The filters and the condition that the job has.
std::vector<std::pair<std::string_view, std::string>> FiltersOfJob(const v1::Job& job) {
  std::vector<std::pair<std::string_view, std::string>> filters;
  if (job.has_dc()) filters.emplace_back("dc", job.dc());
  if (job.has_cell()) filters.emplace_back("cell", job.cell());
  if (job.has_type()) filters.emplace_back("type", job.type());
  if (job.has_subtype()) filters.emplace_back("subtype", job.subtype());
  if (job.has_where()) filters.emplace_back("where", job.where());
  return filters;
}

std::string JobJson(const v1::Job& job) {
  JsonWriter json;
  json.BeginObject().Field("name", job.name()).Field("kind", job.kind());
  json.Field("state", job.state()).Field("bucket", job.bucket());
  json.Field("from", job.from()).Field("to", job.to());
  for (const auto& [name, value] : FiltersOfJob(job)) json.Field(name, value);
  json.Field("created_at", job.created_at()).Field("finished_at", job.finished_at());
  json.Field("position", job.position()).Field("seconds", job.seconds());
  json.Field("chunks", job.chunks()).Field("events", job.events());
  json.Field("stored_bytes", job.stored_bytes()).Field("error", job.error());
  json.Field("error_code", job.error_code()).Key("is_stored").Bool(job.is_stored());
  json.Key("met_loss").Bool(job.met_loss()).Field("now", job.now()).Field("version", job.version());
  return json.EndObject().Take() + "\n";
}

std::string StateOfJob(const v1::Job& job) {
  return job.state() == "running" && job.error_code() != 0 ? "delayed" : job.state();
}

Outcome RunJobList(Session* session) {
  ASSIGN_OR_RETURN(Jobs* const jobs, session->jobs());
  const auto all = jobs->Call(v1::ListJobsRequest());
  RETURN_IF_ERROR(all.status());
  if (session->json()) {
    for (const v1::Job& job : all->jobs()) RETURN_IF_ERROR(session->out().Write(JobJson(job)));
    return ExitCode::kDone;
  }
  if (all->jobs().empty()) return session->out().Write("no jobs\n");
  Table table(
      {{"job"}, {"kind"}, {"bucket"}, {"started"}, {"state"}, {"deleted", Table::Align::kRight}});
  for (const v1::Job& job : all->jobs()) {
    table.Add({job.name(), job.kind(), job.bucket(), FormatTime(Epoch(job.created_at())),
               StateOfJob(job), FormatCount(job.events())});
  }
  return session->out().Write(table.Render());
}

Outcome RunJobShow(Session* session, const std::string& name) {
  if (!CheckName("job", name).ok()) return NotFound("no job '{}'", name);
  ASSIGN_OR_RETURN(Jobs* const jobs, session->jobs());
  const StatusOr<v1::Job> found = jobs->Find(name);
  RETURN_IF_ERROR(found.status());
  const v1::Job& job = *found;
  if (session->json()) return session->out().Write(JobJson(job));
  std::string text;
  const auto add = [&](std::string_view label, const std::string& value) {
    text += fmt::format("{:<10}{}\n", label, value);
  };
  add("kind", job.kind());
  add("bucket", job.bucket());
  if (job.kind() == "delete") {
    add("range", FormatTime(Epoch(job.from())) + " to " + FormatTime(Epoch(job.to())));
  }
  for (const auto& [label, value] : FiltersOfJob(job)) add(label, value);
  add("state", StateOfJob(job) + (job.error().empty() ? "" : ": " + job.error()));
  add("started", FormatTime(Epoch(job.created_at())));
  if (job.finished_at() != 0) {
    add("finished", FormatTime(Epoch(job.finished_at())));
  } else if (job.position() > job.from() && job.position() < job.to()) {
    add("done to", FormatTime(Epoch(job.position())));
  }
  add("deleted", Counted(job.events(), "event") + " in " + Counted(job.chunks(), "chunk"));
  if (!job.is_stored()) add("stored", "no: only this node knows the job");
  if (job.met_loss()) add("loss", "it may have missed lost events: a refill applies it to them");
  return session->out().Write(text);
}

}  // namespace

void AddJob(CommandParser* parser, Session* session) {
  Command job = parser->root().AddVerb(kJobText);
  job.RequireVerb();
  Command list = job.AddVerb({"list", "", "List running and recent jobs", "  carillon job list"});
  list.OnRun([=] { return RunJobList(session); });
  auto name = std::make_shared<std::string>();
  Command show =
      job.AddVerb({"show", "", "Show one job", "  carillon job show 1798280000-5f3a9c0e11d2b7a4"});
  show.Positional("NAME", name.get(), "the job", Names::kOther);
  show.OnRun([=] { return RunJobShow(session, *name); });
}

}  // namespace carillon
