#include "actors/requests/request_progress.hpp"

#include "messages/envelope/labels.hpp"
#include "storage/tables/row_reader.hpp"

#include <algorithm>

namespace signet {
namespace {

constexpr std::string_view progress_prefix = "signet:progress/";

std::string progress_name(std::string_view request_name) {
  return std::string{progress_prefix} + hash(label::actor, as_bytes(request_name)).hex().substr(0, 32);
}

bytes encode_progress(const request_progress& what) {
  bytes out(1, what.has_left_origin ? 1 : 0);
  append_u32(out, what.redirects);
  storage::append_field(out, as_bytes(what.method));
  storage::append_field(out, as_bytes(what.error));
  append(out, as_bytes(what.url));
  return out;
}

request_progress decode_progress(bytes_view raw) {
  storage::reader in{raw};
  request_progress out;
  out.has_left_origin = in.flag();
  out.redirects = in.u32();
  out.method = storage::text_field(in);
  out.error = storage::text_field(in);
  out.url = as_text(in.rest());
  return out;
}

} // namespace

bool is_progress(const bot_outside_call& call) { return call.name.starts_with(progress_prefix); }

std::optional<request_progress> find_progress(const std::vector<bot_outside_call>& outside,
                                              std::string_view request_name) {
  const auto found = std::ranges::find(outside, progress_name(request_name), &bot_outside_call::name);
  return found == outside.end() ? std::nullopt : std::optional{decode_progress(found->answer)};
}

void record_progress(std::vector<bot_outside_call>& outside, std::string_view request_name,
                     const std::optional<request_progress>& progress) {
  const auto name = progress_name(request_name);
  std::erase_if(outside, [&](const bot_outside_call& each) { return each.name == name; });
  if (progress)
    outside.push_back({name, encode_progress(*progress)});
}

void reopen_safe_requests(std::vector<bot_outside_call>& outside) {
  for (auto& each : outside) {
    if (!is_progress(each))
      continue;
    if (auto progress = decode_progress(each.answer); progress.method == "GET" || progress.method == "HEAD") {
      progress.error.clear();
      progress.redirects = 0;
      each.answer = encode_progress(progress);
    }
  }
}

} // namespace signet
