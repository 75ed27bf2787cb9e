#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/status.h"
#include "ring/report/problem.h"

// What `carillon top` shows: who is busy, with what, for whom, and what is slow. Pure.
namespace carillon {

// What a member says of itself (docs/reference/HTTP.md, /v1/activity). Totals only grow.
struct MemberActivity {
  struct Use {
    std::uint64_t requests = 0;
    double seconds = 0;   // of all, with those under way
    double answered = 0;  // of `seconds`, those of the answered ones
    double bytes_in = 0;
    double bytes_out = 0;
  };
  using UseName = std::tuple<std::string, std::string, std::string>;  // who, call, object
  struct Request {
    double seconds = 0;
    std::string who;
    std::string call;
    std::string object;
    std::string subject;
    std::string waits;
  };
  std::string name;
  std::string error;  // why it says nothing else; empty: it does
  double up_seconds = 0;
  double cpu_seconds = 0;
  double disk_seconds = 0;
  double disks = 1;
  double disk_waiting_bytes = 0;
  double disk_free_bytes = 0;
  double disk_bytes = 0;
  bool disk_full = false;
  bool disk_failed = false;
  double requests_under_way = 0;
  std::map<UseName, Use> uses;
  std::vector<Request> requests;  // under way, the oldest first
};
using Activity = std::vector<MemberActivity>;  // in the order of the ring

// DATA_LOSS: it is no such JSON.
StatusOr<Activity> ParseActivity(std::string_view json);

// Two looks at the same ring, a little apart, and what else an admin has to know.
struct TopView {
  Activity before;
  Activity now;
  ClusterProblems problems;
};
struct Screen {
  std::size_t lines = 0;  // 0: any number
  std::size_t columns = 0;
};
// For people. What comes from clients is made printable.
std::string TopText(const TopView& view, const Screen& screen);
// For programs: an object in one line.
std::string TopJson(const TopView& view);

}  // namespace carillon
