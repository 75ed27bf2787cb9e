// Every door of a node against every role. What there is comes from the code: protobuf's
// descriptors, the list of routes, and the methods of frames. So nothing new can be forgotten.
#include <filesystem>
#include <fstream>
#include <future>
#include <set>
#include <thread>

#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/dynamic_message.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>

#include "carillon/v1/events.pb.h"
#include "net/frames/call.h"
#include "net/frames/frame_links.h"
#include "net/login/authorization.h"
#include "net/login/password.h"
#include "ring/changes/user_change.h"
#include "server/access/access_table.h"
#include "server/http/router.h"
#include "tests/unit/net/http/raw_client.h"
#include "tests/unit/server/whole_node.h"

namespace carillon {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::MethodDescriptor;

constexpr char kBucket[] = "shop";

// Of every service that is defined in proto/carillon/v1.
std::vector<const MethodDescriptor*> AllMethods() {
  std::vector<const MethodDescriptor*> methods;
  const auto* pool = google::protobuf::DescriptorPool::generated_pool();
  std::set<std::string> files;
  for (const auto& file : std::filesystem::directory_iterator("proto/carillon/v1")) {
    files.insert("carillon/v1/" + file.path().filename().string());
  }
  for (const std::string& name : files) {
    const auto* descriptor = pool->FindFileByName(name);
    EXPECT_NE(descriptor, nullptr) << name << " is not linked";
    for (int i = 0; descriptor != nullptr && i < descriptor->service_count(); ++i) {
      for (int j = 0; j < descriptor->service(i)->method_count(); ++j) {
        methods.push_back(descriptor->service(i)->method(j));
      }
    }
  }
  return methods;
}

// A method of frames has the name of the RPC that it is, or one of its own; "": there is none.
std::string NameOfFrameMethod(std::uint8_t method) {
  const auto call = DecodeCall(SharedBytes(Bytes(1, static_cast<char>(method))));
  return call.ok() ? std::string(ToString(call->method)) : "";
}

std::vector<std::string> AllFrameMethods() {
  std::vector<std::string> names;
  for (int method = 1; method < 256; ++method) {
    const std::string name = NameOfFrameMethod(static_cast<std::uint8_t>(method));
    if (!name.empty()) names.push_back(name);
  }
  return names;
}

TEST(AccessTableTest, HasEveryDoorAndNothingElse) {
  std::set<std::string> doors = {kRemoveChunks};
  for (const MethodDescriptor* method : AllMethods()) doors.emplace(method->name());
  for (const HttpRoute& route : NodeRoutes()) doors.emplace(route.name);
  for (const std::string& name : AllFrameMethods()) doors.insert(name);
  std::set<std::string> rules;
  for (const AccessRule& rule : AccessRules()) {
    EXPECT_TRUE(rules.emplace(rule.call).second) << rule.call << " is there twice";
  }
  EXPECT_EQ(doors, rules);
}

// Who asks, and what it may do with kBucket.
struct Role {
  std::string name;  // empty: nobody
  Grants grants = {};
};
const Role kRoles[] = {{""},
                       {"reader", {{kBucket, RightsOf(Right::kRead)}}},
                       {"writer", {{kBucket, RightsOf(Right::kWrite)}}},
                       {"owner", {{kBucket, RightsOf(Right::kAdmin)}}},
                       {"neighbour", {{"other", kAllRights}}},
                       {"monitor", {{kEveryBucket, RightsOf(Right::kRead)}}},
                       {"collector", {{kEveryBucket, RightsOf(Right::kWrite)}}},
                       {"admin", {{kEveryBucket, RightsOf(Right::kAdmin)}}}};

// Said apart from the code that decides it.
bool Expected(const std::string& role, Need need) {
  using Roles = std::set<std::string>;
  const Roles readers = {"reader", "owner", "monitor", "admin"};
  const Roles writers = {"writer", "owner", "collector", "admin"};
  const Roles everybody = {"reader",  "writer",    "owner", "neighbour",
                           "monitor", "collector", "admin"};
  const std::map<Need, Roles> allowed = {
      {Need::kLogin, everybody},
      {Need::kUsers, everybody},
      {Need::kRead, readers},
      {Need::kWrite, writers},
      {Need::kReadOrWrite, {"reader", "writer", "owner", "monitor", "collector", "admin"}},
      {Need::kAdmin, {"owner", "admin"}},
      {Need::kNewBucket, {"owner", "admin"}},
      {Need::kReadSome, {"reader", "owner", "neighbour", "monitor", "admin"}},
      {Need::kAdminSome, {"owner", "neighbour", "admin"}},
      {Need::kNewHook, {"admin"}},
      {Need::kReadAll, {"monitor", "admin"}},
      {Need::kWriteAll, {"collector", "admin"}},
      {Need::kAdminAll, {"admin"}},
      {Need::kSelf, {"admin"}},
      {Need::kOwner, {"admin"}},
      {Need::kFirstUser, {"admin"}},
      {Need::kMember, {}}};
  if (need == Need::kNothing) return true;
  return allowed.at(need).contains(role);
}

// docs/reference/CALLS.md: a row for each permission, with the calls that need it.
std::string RightsPage() {
  const std::pair<std::string_view, std::set<Need>> rows[] = {
      {"none", {Need::kNothing}},
      {"a login", {Need::kLogin, Need::kUsers}},
      {"the user's own login, or `admin *`", {Need::kSelf, Need::kOwner}},
      {"`read` or `write`", {Need::kReadOrWrite}},
      {"`read`", {Need::kRead, Need::kReadSome}},
      {"`write`", {Need::kWrite, Need::kWriteSome}},
      {"`admin`", {Need::kAdmin, Need::kAdminSome, Need::kNewBucket}},
      {"`read *`", {Need::kReadAll}},
      {"`write *`", {Need::kWriteAll}},
      {"`admin *`", {Need::kAdminAll, Need::kNewHook, Need::kFirstUser}},
      {"to be a node", {Need::kMember}}};
  using Names = std::vector<std::pair<std::string, Need>>;
  const auto need_of = [](std::string_view call) { return FindAccessRule(call)->need; };
  Names calls;
  for (const MethodDescriptor* method : AllMethods()) {
    calls.emplace_back(fmt::format("`{}`", method->name()), need_of(method->name()));
  }
  for (const std::string& name : AllFrameMethods()) {
    if (need_of(name) == Need::kMember) calls.emplace_back("`" + name + "`", Need::kMember);
  }
  calls.emplace_back("a commit that removes chunks", need_of(kRemoveChunks));
  Names routes = {{"the dashboard's files", need_of("web")}};
  for (const HttpRoute& route : NodeRoutes()) {
    if (route.name == "web") continue;
    const bool has_parameter = route.path.size() > 1 && route.path.ends_with('/');
    routes.emplace_back(fmt::format("`{} {}{}{}`", route.method, route.path,
                                    has_parameter ? "*" : "", route.action),
                        need_of(route.name));
  }
  std::string page = R"(# Permissions of each call

In a cluster with users, each call needs this [permission](../operating/USERS.md#permissions) on the
bucket that it names or reads. `read *` means `read` on all buckets, and the metrics need `read` on
any bucket. A call about a view, hook, group, or alert has
[further rules](../operating/USERS.md#definitions).

A test generates this page: `CARILLON_WRITE_GOLDEN=1 build/release/bin/server_test`.

| permission | gRPC and frames | HTTP |
|---|---|---|
)";
  std::size_t listed = 0;
  for (const auto& [permission, needs] : rows) {
    page += fmt::format("| {} |", permission);
    for (const Names* names : {&calls, &routes}) {
      std::vector<std::string> cell;
      for (const auto& [name, need] : *names) {
        if (needs.contains(need)) cell.push_back(name);
      }
      listed += cell.size();
      page += fmt::format(" {} |", fmt::join(cell, ", "));
    }
    page += "\n";
  }
  EXPECT_EQ(listed, calls.size() + routes.size()) << "a Need has no row";
  return page;
}

TEST(AccessTableTest, IsDocumented) {
  constexpr char kPage[] = "docs/reference/CALLS.md";
  const auto read = [&] {
    std::ifstream file(kPage);
    return std::string(std::istreambuf_iterator<char>(file), {});
  };
  const std::string page = RightsPage();
  if (std::getenv("CARILLON_WRITE_GOLDEN") != nullptr) std::ofstream(kPage) << page;
  EXPECT_EQ(read(), page) << "CARILLON_WRITE_GOLDEN=1 writes it anew";
}

// What is asked names kBucket wherever a request names a bucket; other names are nobody's. Its
// removal is a dry run: the job would end the owner's rights during a later call.
void NameBucket(Message* message) {
  const std::set<std::string> named_like_their_bucket = {
      "RemoveBucketRequest",        "StartDeletionRequest",      "StartBucketRemovalRequest",
      "ReplaceDictionariesRequest", "RemoveDictionariesRequest", "GetBucketRemovalRequest",
      "RefillChunksRequest"};
  const auto* type = message->GetDescriptor();
  for (int i = 0; i < type->field_count(); ++i) {
    const FieldDescriptor* field = type->field(i);
    if (field->is_repeated()) continue;
    const bool is_bucket =
        field->name() == "bucket" || type->name() == "Bucket" ||
        (field->name() == "name" && named_like_their_bucket.contains(std::string(type->name())));
    if (field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE && field->name() != "seal") {
      NameBucket(message->GetReflection()->MutableMessage(message, field));
    } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_STRING && is_bucket) {
      message->GetReflection()->SetString(message, field, kBucket);
    } else if (field->name() == "dry_run" && type->name() == "StartBucketRemovalRequest") {
      message->GetReflection()->SetBool(message, field, true);
    }
  }
}

class DoorsTest : public testing::Test {
 protected:
  static constexpr char kPassword[] = "correct horse";

  void SetUp() override {
    auto node = WholeNode::Start();
    ASSERT_TRUE(node.ok()) << ToString(node.status());
    node_ = *std::move(node);
    const std::string stored = ToText(StorePassword(kPassword, std::string(kSaltBytes, 's')));
    for (auto role = std::rbegin(kRoles); role != std::rend(kRoles); ++role) {
      if (role->name.empty()) continue;
      const Status made = node_->Change([&](const ClusterState& state) {
        return WithUserCreated(state, role->name, {.password = stored, .grants = role->grants});
      });
      ASSERT_TRUE(made.ok()) << ToString(made);
    }
  }

  static std::string AuthorizationOfRole(const std::string& role) {
    return role.empty() ? "" : AuthorizationOf({.user = role, .secret = kPassword});
  }

  static FrameSecurity SecurityOfRole(const std::string& role) {
    return {.login = [role] { return AuthorizationOfRole(role); }};
  }

  struct Answer {
    StatusCode code = StatusCode::kOk;
    std::string text;  // all that was said
  };
  static void ExpectRight(const std::string& door, const std::string& role, Need need,
                          const Answer& answer) {
    const std::string what = fmt::format("{} as '{}': {}", door, role, answer.text);
    const bool is_refused =
        answer.code == StatusCode::kUnauthenticated || answer.code == StatusCode::kPermissionDenied;
    EXPECT_EQ(!is_refused, Expected(role, need)) << what;
    if (!is_refused) return;
    // Who is refused learns that, what it would need, and nothing of the ring.
    EXPECT_EQ(answer.code,
              role.empty() ? StatusCode::kUnauthenticated : StatusCode::kPermissionDenied)
        << what;
    const std::string begins = role.empty() ? "unauthorized: log in with a user and password, a "
                                              "token, or a certificate"
                                            : "'" + role + "' may not do this: it needs ";
    EXPECT_THAT(answer.text, testing::HasSubstr(begins));
    for (const char* secret : {"node1", "events", "rollups", "SCRAM", "127.0.0.1"}) {
      EXPECT_THAT(answer.text, testing::Not(testing::HasSubstr(secret))) << what;
    }
  }

  Answer AskGrpc(const MethodDescriptor* method, const std::string& role) {
    google::protobuf::DynamicMessageFactory messages;
    const std::unique_ptr<Message> request(messages.GetPrototype(method->input_type())->New());
    NameBucket(request.get());
    return AskGrpc(method, *request, role);
  }

  Answer AskGrpc(const MethodDescriptor* method, const Message& request, const std::string& role) {
    const grpc::Slice slice(request.SerializeAsString());
    const grpc::ByteBuffer bytes(&slice, 1);
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::minutes(1));
    if (!role.empty()) context.AddMetadata("authorization", AuthorizationOfRole(role));
    grpc::CompletionQueue queue;
    const std::string path = fmt::format("/{}/{}", method->service()->full_name(), method->name());
    const auto call = stub()->PrepareCall(&context, path, &queue);
    const auto wait = [&queue] {
      void* tag = nullptr;
      bool ok = false;
      return queue.Next(&tag, &ok) && ok;
    };
    call->StartCall(nullptr);
    wait();
    call->WriteLast(bytes, {}, nullptr);
    wait();
    Answer answer;
    grpc::ByteBuffer reply;
    const auto read = [&] {
      call->Read(&reply, nullptr);
      return wait();
    };
    while (read()) {
      std::vector<grpc::Slice> slices;
      (void)reply.Dump(&slices);
      for (const grpc::Slice& piece : slices) answer.text.append(piece.begin(), piece.end());
      if (method->name() == "Follow") context.TryCancel();  // it has no end
    }
    grpc::Status status;
    call->Finish(&status, nullptr);
    wait();
    answer.code = static_cast<StatusCode>(status.error_code());
    answer.text += status.error_message() + status.error_details();
    return answer;
  }

  Answer AskFrames(FrameLinks* links, CallMethod method, const Message& request) {
    std::promise<StatusOr<SharedBytes>> reply;
    links->Ask(node_->grpc_address(), 0, FrameKind::kCall,
               EncodeCall(method, Rope(request.SerializeAsString())), std::chrono::minutes(1),
               [&reply](StatusOr<SharedBytes> body) { reply.set_value(std::move(body)); });
    const StatusOr<SharedBytes> answer = reply.get_future().get();
    return {.code = answer.status().code(),
            .text = std::string(carillon::Message(answer.status()))};
  }

  grpc::GenericStub* stub() {
    if (!stub_) {
      stub_.emplace(grpc::CreateChannel(node_->grpc_address(), grpc::InsecureChannelCredentials()));
    }
    return &*stub_;
  }

  std::unique_ptr<WholeNode> node_;
  std::optional<grpc::GenericStub> stub_;
};

TEST_F(DoorsTest, EveryRpcAsEveryRole) {
  for (const MethodDescriptor* method : AllMethods()) {
    // Each batch names its bucket.
    const bool is_stream = method->name() == "PutChunks";
    const Need need = is_stream ? Need::kWrite : FindAccessRule(method->name())->need;
    for (const Role& role : kRoles) {
      ExpectRight(std::string(method->full_name()), role.name, need, AskGrpc(method, role.name));
    }
  }
}

// What only nodes ask is not among them: this test runs under the account of its node, and so may
// speak as one (tests/system/integration/users_test.py has another).
TEST_F(DoorsTest, EveryMethodOfFramesForClientsAsEveryRole) {
  google::protobuf::DynamicMessageFactory messages;
  std::map<std::string, std::unique_ptr<Message>> requests;
  for (const MethodDescriptor* method : AllMethods()) {
    auto& request = requests[std::string(method->name())];
    request.reset(messages.GetPrototype(method->input_type())->New());
    NameBucket(request.get());
  }
  for (const Role& role : kRoles) {
    FrameLinks links({.max_reply_bytes = kMaxCallBytes, .security = SecurityOfRole(role.name)});
    for (int number = 1; number < 256; ++number) {
      const std::string name = NameOfFrameMethod(static_cast<std::uint8_t>(number));
      const AccessRule* rule = FindAccessRule(name);
      if (rule == nullptr || rule->need == Need::kMember) continue;
      const bool is_stream = name == "PutChunks";
      ExpectRight("frames: " + name, role.name, is_stream ? Need::kWrite : rule->need,
                  AskFrames(&links, static_cast<CallMethod>(number), *requests.at(name)));
    }
  }
}

TEST_F(DoorsTest, EveryRouteAsEveryRole) {
  for (const HttpRoute& route : NodeRoutes()) {
    std::string target(route.path);
    if (route.about == RouteObject::kBucketOfPath) target += kBucket;
    if (route.about == RouteObject::kChunkOfPath) target += "5:1:c:WEB:app:chunk1";
    target += route.action;
    if (route.name == "commit" || route.name == "manifest") target += "5-1";
    if (route.name == "put_second") target += "web7/5";
    if (route.name == "delete_writer") target += "web7";
    if (route.about != RouteObject::kBucketOfPath) target += std::string("?bucket=") + kBucket;
    const bool removes_bucket = route.path == "/v1/buckets/" && route.action == "/remove";
    const char* const body = removes_bucket ? R"({"dry_run":true})" : "{}";  // see NameBucket
    for (const Role& role : kRoles) {
      std::string headers = "Content-Type: application/json\r\n";
      if (!role.name.empty()) {
        headers += "Authorization: " + AuthorizationOfRole(role.name) + "\r\n";
      }
      const bool has_body = route.max_body_bytes > 0;
      const auto response =
          RawClient(node_->http_port()).Ask(route.method, target, has_body ? body : "", headers);
      Answer answer{.text = response.body};
      if (response.status == 401) answer.code = StatusCode::kUnauthenticated;
      if (response.status == 403) answer.code = StatusCode::kPermissionDenied;
      ASSERT_NE(response.status, 0) << target;
      if (removes_bucket && role.name == "owner") {
        EXPECT_EQ(response.status, 200) << response.body;
      }
      ExpectRight(std::string(route.method) + " " + target, role.name,
                  FindAccessRule(route.name)->need, answer);
    }
  }
}

// Whatever the door, and also if it is refused only when the request was looked at.
TEST_F(DoorsTest, TheAuditLogHasWhoRemovedEventsAndWhoMayNot) {
  v1::CommitSecondRequest commit;
  commit.set_bucket("events");
  const std::uint64_t epoch = WallSeconds(SystemClock().WallNow());
  commit.set_epoch(epoch);
  commit.set_dc("1");
  commit.add_removed(fmt::format("{}:1:c:WEB:app:chunk1", epoch));
  const std::string json = fmt::format(R"({{"removed":["{}"]}})", commit.removed(0));
  const MethodDescriptor* method = commit.GetDescriptor()
                                       ->file()
                                       ->FindServiceByName("EventsService")
                                       ->FindMethodByName("CommitSecond");
  std::map<std::string, int> wanted;
  for (const auto& [role, result] :
       {std::pair("collector", "PERMISSION_DENIED"), {"admin", "OK"}}) {
    AskGrpc(method, commit, role);
    FrameLinks links({.max_reply_bytes = kMaxCallBytes, .security = SecurityOfRole(role)});
    AskFrames(&links, CallMethod::kCommitSecond, commit);
    const std::string header = "Authorization: " + AuthorizationOfRole(role) + "\r\n";
    RawClient(node_->http_port())
        .Ask("POST", fmt::format("/v1/seconds/{}-1", epoch), json,
             header + "Content-Type: application/json\r\n");
    wanted[fmt::format(R"("call":"RemoveChunks","object":"events","result":"{}")", result)] = 3;
  }
  node_->Stop();
  std::map<std::string, int> found;
  std::ifstream file(node_->data_directory() + "/audit.log");
  for (std::string line; std::getline(file, line);) {
    const std::size_t at = line.find(R"("call":)");
    if (at != line.npos) ++found[line.substr(at, line.find_last_of('}') - at)];
  }
  EXPECT_EQ(found, wanted);
}

TEST_F(DoorsTest, AStreamEndsWhenItsReaderLosesTheRight) {
  RawClient client(node_->http_port());
  ASSERT_TRUE(client.Send("GET /v1/events?follow=1 HTTP/1.1\r\nHost: localhost\r\nAuthorization: " +
                          AuthorizationOfRole("monitor") + "\r\n\r\n"));
  EXPECT_THAT(client.ReadHead(), testing::HasSubstr("200 OK"));
  const Status revoked = node_->Change([](const ClusterState& state) {
    return WithRightsRevoked(state, "monitor", {{kEveryBucket, RightsOf(Right::kRead)}});
  });
  ASSERT_TRUE(revoked.ok()) << ToString(revoked);
  EXPECT_TRUE(client.IsClosedByServer());  // within 20 s, or the test fails
}

}  // namespace
}  // namespace carillon
