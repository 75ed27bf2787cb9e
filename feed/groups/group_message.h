#pragma once

#include "feed/groups/group.h"

// A Group as a v1::Group (catalog.proto), and back. Templates, because feed/ does not link the
// protos. Pure.
namespace carillon {

template <typename Message>
void WriteGroupMessage(const Group& group, Message* message) {
  message->set_name(group.name);
  message->set_bucket(group.bucket);
  message->set_types(group.types);
  message->set_generation(group.generation);
  message->set_since(group.since);
  message->set_window(group.window);
  message->set_batch_bytes(group.batch_bytes);
  message->set_files(group.files);
  message->set_purpose(group.purpose);
}

template <typename Message>
Group GroupOfMessage(const Message& message) {
  return {.name = message.name(),
          .bucket = message.bucket(),
          .types = message.types(),
          .generation = message.generation(),
          .since = message.since(),
          .window = message.window(),
          .batch_bytes = message.batch_bytes(),
          .files = message.files(),
          .purpose = message.purpose()};
}

}  // namespace carillon
