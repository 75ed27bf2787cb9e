#include "feed/services/history/erasure_turn.h"

#include <utility>

namespace carillon {

ErasureTurn::ErasureTurn(Destination* destination, const std::string& bucket, std::string id)
    : destination_(destination), path_(fmt::format("_{}.erasure", bucket)), id_(std::move(id)) {}

Status ErasureTurn::Take() {
  return destination_->Put(path_, FileContent(id_), [] { return true; });
}

Status ErasureTurn::Check() const {
  ASSIGN_OR_RETURN(const std::optional<Bytes> holder, destination_->Read(path_, id_.size() + 1));
  if (holder == id_) return OkStatus();
  return Aborted("another erasure has started: repeat this one when that has ended");
}

Status ErasureTurn::Release() {
  return Check().ok() ? destination_->Remove(path_) : OkStatus();
}

}  // namespace carillon
