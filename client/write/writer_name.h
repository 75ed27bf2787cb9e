#pragma once

#include <functional>
#include <initializer_list>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

namespace carillon {

// Returns KIND.HOST, followed by those `parts` that are neither empty nor the default cell.
std::string DefaultWriterName(std::string_view kind, std::string_view host,
                              std::initializer_list<std::string_view> parts);

// The name under which one live writer of a bucket and dc seals. Two that shared a name would seal
// each other's seconds, so each writer on this machine takes the lowest free slot of its name:
// NAME, NAME.slot2, and so on. A slot is an abstract socket, which the death of its process frees.
// So a restarted process continues its writer. If no slot is free, the name gets a random ending.
//
// client/python/carillon/_names.py takes the same slots. Threads: any, at once.
class WriterName {
 public:
  static constexpr int kMaxSlots = 256;
  // Keeps other writers from a name while a copy of it exists.
  using Lock = std::shared_ptr<void>;

  WriterName(std::string bucket, std::string dc, std::string base)
      : bucket_(std::move(bucket)), dc_(std::move(dc)), base_(std::move(base)) {}

  // Returns the name. Takes a slot unless this object has one.
  std::string Take();

  // Visits the free slots that a killed process may have had: up to twice the highest slot in use,
  // since a reload starts the new processes beside the old ones. `releases`: this object first
  // gives up its own slot.
  void ForEachFree(bool releases, const std::function<void(const std::string&, Lock)>& visit);

 private:
  std::string NameOf(int slot) const;
  // Null: another holder has it, or the process may not create the socket.
  Lock TryLock(std::string_view purpose, int slot) const;

  const std::string bucket_;
  const std::string dc_;
  const std::string base_;
  std::mutex mutex_;  // guards what follows
  std::string name_;  // empty: no slot is taken
  Lock lock_;
  Lock in_use_;  // tells a writer's slot from one that ForEachFree has locked
};

}  // namespace carillon
