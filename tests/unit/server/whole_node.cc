#include "tests/unit/server/whole_node.h"

#include <cstdlib>
#include <filesystem>
#include <future>

namespace carillon {

StatusOr<std::unique_ptr<WholeNode>> WholeNode::Start(std::shared_ptr<RequestLog> requests) {
  auto node = std::unique_ptr<WholeNode>(new WholeNode());
  std::string pattern = (std::filesystem::temp_directory_path() / "carillon-doors-XXXXXX").string();
  if (::mkdtemp(pattern.data()) == nullptr) return Unavailable("no directory {}", pattern);
  node->directory_ = pattern;
  ASSIGN_OR_RETURN(auto acceptor,
                   Acceptor::Listen({.address = "127.0.0.1:0"}, &node->acceptor_metrics_));
  ServerCoreOptions options;
  options.directories = {node->data_directory()};
  options.address = acceptor->address();
  options.requests = std::move(requests);
  options.store.ballast_bytes = 0;
  options.store.min_free = 0;
  options.store.allocate_bytes = 1u << 20;
  options.threads.scrub_bytes_per_second = 0;
  ASSIGN_OR_RETURN(node->core_, ServerCore::Open(std::move(options)));
  ServerCore* core = node->core_.get();
  node->runtime_ = std::make_unique<NodeRuntime>(core->node(), &core->clock());
  node->queries_ = std::make_unique<QueryService>(core->node(), &core->store(),
                                                  node->runtime_.get(), core->self());
  node->followers_ =
      std::make_unique<FollowerService>(node->queries_->parts(), FollowerService::Options());
  node->groups_ = std::make_unique<GroupService>(node->queries_->parts(), node->followers_.get());
  node->catalog_ = std::make_unique<CatalogService>(CatalogService::Parts{
      .node = core->node(),
      .runtime = node->runtime_->parts(),
      .gate = core->gate(),
      .take_batches = std::bind_front(&GroupService::Take, node->groups_.get())});
  node->members_ = std::make_unique<MemberReports>(core, std::vector{pattern});
  ASSIGN_OR_RETURN(node->http_,
                   HttpServer::Start({.address = "127.0.0.1:0"}, core, node->queries_.get(),
                                     node->members_.get(), node->catalog_.get()));
  node->calls_ =
      std::make_unique<FrameCalls>(core->node(), core->metrics(), core->gate(),
                                   node->queries_.get(), node->members_.get(), node->groups_.get());
  node->peers_ = PeerServer::Start(core->node(), node->calls_.get(), core->metrics(), core->self(),
                                   1, {}, core->gate());
  ASSIGN_OR_RETURN(node->grpc_, GrpcServer::Start(std::move(acceptor), core, node->peers_.get(),
                                                  node->queries_.get(), node->groups_.get(),
                                                  node->members_.get(), {}, node->catalog_.get()));
  core->node()->Start();
  node->followers_->Start();
  return node;
}

void WholeNode::Stop() {
  if (catalog_) catalog_->Stop();
  if (followers_) followers_->Stop();
  if (queries_) queries_->Stop();
  if (members_) members_->Stop();
  if (http_) http_->Stop();
  if (grpc_) grpc_->Stop(Duration::zero());
  if (peers_) peers_->Stop();
  if (core_) (void)core_->Stop();
  grpc_.reset();
  http_.reset();
  members_.reset();
  catalog_.reset();
  groups_.reset();
  followers_.reset();
  queries_.reset();
  runtime_.reset();
  core_.reset();
}

WholeNode::~WholeNode() {
  Stop();
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

Status WholeNode::Change(std::function<StatusOr<ClusterState>(const ClusterState&)> change) {
  std::promise<Status> done;
  const RequestId id = core_->node()->NewRequest();
  core_->node()->Ask(
      id,
      RingChangeInput{.request = id, .expected = {}, .change = std::move(change), .deadline = {}},
      [&done](const Answer& answer) { done.set_value(answer.status); });
  return done.get_future().get();
}

}  // namespace carillon
