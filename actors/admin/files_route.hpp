#pragma once
// The admin route /files: the copies of files in the whole cluster, on any node.
//
//   {"do":"census", "since":N}     begins one without "since". Repeat it with the "since" of the answer until "done" is
//                                  true
//   {"do":"accept-loss", "since":N, "token":TEXT}   records that the files of which no member has a copy are lost
//   {"do":"repair", "files":[HEX]} another process has found these copies missing or damaged here

#include "actors/admin/running_node.hpp"

namespace signet {

result<std::string> handle_files(const running_node& at, const std::string& request);

} // namespace signet
