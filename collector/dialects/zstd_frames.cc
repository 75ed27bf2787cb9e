#include "collector/dialects/zstd_frames.h"

#include <algorithm>
#include <memory>

#include <zstd.h>

#include "collector/dialects/gzip_members.h"

namespace carillon {
namespace {

constexpr int kMaxWindowLog = 23;
constexpr std::size_t kFirstRoom = 64 << 10;

struct FreeZstd {
  void operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }
};

}  // namespace

StatusOr<std::string> UnpackZstdFrames(std::string_view packed, std::size_t max_bytes) {
  const std::size_t limit =
      std::min(max_bytes, std::max(kMinGzipLimit, packed.size() * kMaxGzipRatio));
  const std::unique_ptr<ZSTD_DCtx, FreeZstd> context(ZSTD_createDCtx());
  if (context == nullptr) return ResourceExhausted("zstd: out of memory");
  ZSTD_DCtx_setParameter(context.get(), ZSTD_d_windowLogMax, kMaxWindowLog);
  std::string out(std::min(limit + 1, std::max(kFirstRoom, packed.size() * 4)), '\0');
  ZSTD_inBuffer in{packed.data(), packed.size(), 0};
  ZSTD_outBuffer to{out.data(), out.size(), 0};
  std::size_t wanted = 1;  // 0: a frame has ended
  while (in.pos < in.size || wanted != 0) {
    if (to.pos == out.size()) {
      if (to.pos > limit) return OutOfRange("zstd: decompresses to more than {} bytes", limit);
      out.resize(std::min(limit + 1, 2 * out.size()));
      to.dst = out.data();
      to.size = out.size();
    }
    const std::size_t in_before = in.pos;
    const std::size_t out_before = to.pos;
    wanted = ZSTD_decompressStream(context.get(), &to, &in);
    if (ZSTD_isError(wanted) != 0) return InvalidArgument("zstd: {}", ZSTD_getErrorName(wanted));
    if (wanted != 0 && in.pos == in_before && to.pos == out_before) {
      return InvalidArgument("zstd: truncated input");
    }
  }
  if (to.pos > limit) return OutOfRange("zstd: decompresses to more than {} bytes", limit);
  out.resize(to.pos);
  return out;
}

}  // namespace carillon
