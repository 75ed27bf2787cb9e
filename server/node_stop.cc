#include "server/node_stop.h"

#include <thread>

#include "base/model/problem_table.h"
#include "base/process/work.h"

namespace carillon {

NodeStop::NodeStop(ServerCore* core)
    : core_(core), is_stopping_(std::make_shared<std::atomic<bool>>(false)) {
  core->AddProblemSource([is_stopping = is_stopping_](const std::string& node) -> ClusterProblems {
    if (!*is_stopping) return {};
    return {{.kind = KnownKind("stopping"),
             .node = node,
             .text = node + " is stopping",
             .next = "carillon ring members",
             .stops_node = true}};
  });
}

void NodeStop::Drain(Duration notice, HttpServer* http, GrpcServer* grpc, Duration grace) {
  // Longer than the age from which RequestLog::Look shows a request.
  constexpr auto kLookEvery = std::chrono::milliseconds(20);
  *is_stopping_ = true;
  std::this_thread::sleep_for(notice);
  const Instant closed = SystemClock().Now();
  if (http != nullptr)
    closing_ports_.push_back(std::async(std::launch::async, [=] {
      ClassifyThread(WorkKind::kUpkeep, "http-stop");
      http->Stop();
    }));
  closing_ports_.push_back(std::async(std::launch::async, [=] {
    ClassifyThread(WorkKind::kUpkeep, "grpc-stop");
    grpc->Stop(grace);
  }));
  while (SystemClock().Now() < closed + grace) {
    std::this_thread::sleep_for(kLookEvery);
    if (core_->requests()->Look(1).requests.empty()) return;
  }
}

void NodeStop::AwaitPorts() {
  for (const std::future<void>& port : closing_ports_) port.wait();
}

}  // namespace carillon
