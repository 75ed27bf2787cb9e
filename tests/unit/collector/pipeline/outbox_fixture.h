#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "base/checksum.h"
#include "collector/pipeline/outbox_log.h"
#include "tests/sim/support/quiet_log.h"
#include "tests/sim/support/simulated_clock.h"
#include "tests/sim/support/simulated_file_system.h"

namespace carillon {

// An outbox on a simulated disk.
class OutboxTest : public ::testing::Test {
 protected:
  OutboxTest() {
    QuietLog();
    EXPECT_TRUE(Open().ok());
    EXPECT_TRUE(files_.SyncDirectory("/spool").ok());
    EXPECT_TRUE(files_.SyncDirectory("/").ok());
  }

  SpoolLogOptions OptionsOf(const std::string& log) {
    return {.files = &files_,
            .directory = "/spool/" + log,
            .clock = &clock_,
            .seed = ++seed_,
            .segment_bytes = 16 * 1024,
            .allocate_bytes = 4096};
  }
  Status Open(std::uint64_t first_request = 1) {
    outbox_.reset();
    recovery_ = {};
    auto opened = OutboxLog::Open(OptionsOf("outbox"), first_request, &recovery_, window_);
    if (opened.ok()) outbox_ = *std::move(opened);
    return opened.status();
  }
  // A chunk that holds the one event of `request`.
  static NewChunk ChunkOf(std::uint64_t request, std::size_t bytes = 100) {
    NewChunk chunk;
    chunk.value = SharedBytes(Bytes(bytes, static_cast<char>('a' + request % 26)));
    chunk.chunk.tenant = "acme";
    chunk.chunk.bucket = "events";
    chunk.chunk.info = {
        .key = {.epoch = Epoch(1'700'000'000), .dc = "1", .cell = "cell0", .type = "WEB"},
        .events = 1,
        .value_bytes = static_cast<std::uint32_t>(bytes),
        .value_crc = Crc32c(chunk.value.view())};
    chunk.covered = {{request, 0}};
    return chunk;
  }
  // The same, under the number of its request.
  OutboxId Append(std::uint64_t request, std::size_t bytes = 100) {
    NewChunk chunk = ChunkOf(request, bytes);
    chunk.chunk.info.key.number = request;
    const auto waiting = outbox_->Append(std::vector<NewChunk>{chunk});
    EXPECT_TRUE(waiting.ok());
    return (*waiting)[0].id;
  }

  SimulatedFileSystem files_;
  SimulatedClock clock_{1'700'000'000};
  std::uint64_t seed_ = 0;
  WindowLimits window_;
  OutboxRecovery recovery_;
  std::unique_ptr<OutboxLog> outbox_;
};

}  // namespace carillon
