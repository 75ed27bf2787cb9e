#pragma once

#include <string>

#include "carillon/v1/events.pb.h"
#include "server/access/access_gate.h"

// Access checks for requests that name several chunks.
namespace carillon {

// The object whose permissions apply to the commit's first chunk (ObjectOf in caller.h).
// AccessGate::CheckCommit and CheckChunks check the other chunks.
std::string ObjectOfCommit(const v1::CommitSecondRequest& request);
std::string ObjectOfGet(const v1::GetChunksRequest& request);

// Whether the list is the one with which writers of 0.1.0 and 0.2.0 choose a dictionary. They know
// no retired dictionaries, so the response leaves those out. They expect to read each dictionary
// that they use, so the list needs the right to read: without it they use none.
bool IsDictionaryChoice(const v1::ListSecondsRequest& request);

// Whether `visit` may put and commit the chunks of a batch.
Status CheckBatch(const AccessGate& gate, const Visit& visit, const v1::PutChunksRequest& request);

}  // namespace carillon
