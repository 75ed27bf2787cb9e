#include "tools/carillon/verbs/backup_support.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "base/hash.h"
#include "base/text/units.h"
#include "tools/load/time_argument.h"

namespace carillon {

StatusOr<OpenedBackup> OpenRepository(const Session& session, const std::string& destination,
                                      Environment* environment) {
  ASSIGN_OR_RETURN(const double seconds,
                   ParseSecondsArgument("--timeout", session.options.timeout));
  OpenedBackup opened;
  ASSIGN_OR_RETURN(opened.destination, Destination::Open(destination));
  opened.repository = std::make_unique<backup::Repository>(
      opened.destination.get(), environment,
      std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds)));
  return opened;
}

StatusOr<OpenedBackup> OpenBackup(const Session& session, const std::string& destination,
                                  Environment* environment) {
  ::umask(::umask(S_IRWXO) | S_IRWXO);
  return OpenRepository(session, destination, environment);
}

std::string BackupReportName(const std::string& place, const std::string& bucket) {
  return fmt::format("backup-{:08x}", static_cast<std::uint32_t>(Hash64(place + " " + bucket)));
}

void PrintDamage(const std::vector<backup::Damage>& damage) {
  constexpr std::size_t kMaxPrinted = 20;
  for (std::size_t i = 0; i < std::min(damage.size(), kMaxPrinted); ++i) {
    PrintError(backup::ToString(damage[i]));
  }
  if (damage.size() > kMaxPrinted) {
    PrintError(fmt::format("and {} more files", damage.size() - kMaxPrinted));
  }
}

ByteMeter::ByteMeter(std::string activity, std::uint64_t total)
    : activity_(std::move(activity)),
      total_(total),
      draws_(MayDrawProgress()),
      began_(SystemClock().Now()),
      printed_at_(began_) {}

ByteMeter::~ByteMeter() {
  if (draws_) std::fputs("\r\033[K", stderr);
}

void ByteMeter::Add(std::uint64_t bytes) {
  const std::uint64_t before = std::exchange(bytes_, bytes_ + bytes);  // `bytes` may be under way
  const Instant now = SystemClock().Now();
  if (draws_ ? !pacer_.IsDue(now) : now - printed_at_ < std::chrono::minutes(1)) return;
  printed_at_ = now;
  const double seconds = std::chrono::duration<double>(now - began_).count();
  const std::string text = fmt::format("{}: {}{}, {}/s", activity_, FormatBytes(before),
                                       total_ == 0 ? "" : " of " + FormatBytes(total_),
                                       FormatBytes(PerSecond(before, seconds)));
  if (draws_) {
    fmt::print(stderr, "\r\033[K{}", text);
  } else {
    PrintError(text);
  }
}

backup::Progress ByteMeter::AsProgress() {
  return [this](std::uint64_t bytes) {
    Add(bytes);
    return OkStatus();
  };
}

}  // namespace carillon
