#include "tools/cli/world/fake_services.hpp"

#include "actor_rules.hpp"
#include "messages/util/json_input.hpp"
#include "net/download_rules.hpp"
#include "net/http_grants.hpp"
#include "storage/views/files.hpp"

#include <curl/curl.h>
#include <fstream>

namespace signet::world {
namespace {

using fetch_end = bot_fetched::kind;

/// Empty: the location is no URL.
std::string resolve_location(const std::string& base, const std::string& location) {
  const std::unique_ptr<CURLU, void (*)(CURLU*)> url{curl_url(), curl_url_cleanup};
  char* text = nullptr;
  if (curl_url_set(url.get(), CURLUPART_URL, base.c_str(), 0) == CURLUE_OK &&
      curl_url_set(url.get(), CURLUPART_URL, location.c_str(), 0) == CURLUE_OK)
    curl_url_get(url.get(), CURLUPART_URL, &text, 0);
  const std::unique_ptr<char, void (*)(void*)> owned{text, curl_free};
  return text != nullptr ? text : "";
}

json ask_stub(test_process& test, const bots::http_wanted& wanted, wall_ms now) {
  const auto& request = wanted.request;
  json asked{{"name", wanted.name},
             {"key", wanted.key},
             {"url", request.url},
             {"method", request.method},
             {"headers", request.headers},
             {"timeout_ms", request.timeout_ms},
             {"text", ""}};
  bots::write_body(asked, as_bytes(request.body));
  return parse_json<json>(test.call({{"call", "http"}, {"now", value(now)}}, to_text(asked)));
}

bots::http_response response_of(const json& answer) {
  bots::http_response out{answer.at("status"), std::string{as_text(body_of(answer))}};
  for (const auto& [name, text] : answer.at("headers").items())
    out.headers[ascii_lowercase(name)] = text.is_string() ? text.get<std::string>() : text.dump();
  return out;
}

struct temporary_directory {
  std::filesystem::path path = make_private_folder(std::filesystem::temp_directory_path());
  ~temporary_directory() {
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
  }
};

} // namespace

bot_fetched fetch_from_stub(test_process& test, const fetch_for_bot& order, wall_ms now) {
  auto wanted = order.wanted;
  auto& request = wanted.request;
  auto progress = order.progress && !order.progress->url.empty() ? *order.progress : request_progress{request.method};
  const auto end = [&](fetch_end how, std::string text) {
    return bot_fetched{order.id, how, std::move(text), progress};
  };
  const auto reject = [&](const std::string& why) { return end(fetch_end::refused, progress.error = why); };
  for (;;) {
    if (!progress.url.empty())
      request.url = progress.url;
    if (std::exchange(request.method, progress.method) != progress.method)
      request.body.clear();
    const auto host = host_of_url(request.url);
    if (!host)
      return end(fetch_end::refused, "a request, or its redirect, names no URL of the form https://HOST/PATH");
    if (auto wrong = bots::judge_request(request))
      return end(fetch_end::refused, std::move(*wrong));
    const auto answer = ask_stub(test, wanted, now);
    if (answer.contains("error"))
      return end(answer.at("is_outage") ? fetch_end::away : fetch_end::refused, answer.at("error"));
    const auto response = response_of(answer);
    if (bots::is_outage_status(response.status))
      return end(fetch_end::away, *host + " answers with " + std::to_string(response.status));
    if (response.body.size() > bots::turn_outside_bytes_max)
      return reject(*host + " answers with more than " + std::to_string(bots::turn_outside_bytes_max) + " bytes");
    const auto method = bots::method_after_redirect(response.status, request.method);
    const auto location = response.headers.find("location");
    const auto next =
        method && location != response.headers.end() ? resolve_location(request.url, location->second) : "";
    if (!method || next.empty())
      return end(fetch_end::answered, bots::to_answer(response));
    progress.url = next;
    progress.method = *method;
    if (++progress.redirects > bots::redirects_max)
      return reject(*host + " redirects more than " + std::to_string(bots::redirects_max) + " times");
  }
}

const std::filesystem::path& fake_file_store::directory() {
  static const temporary_directory shared;
  return shared.path;
}

file_name fake_file_store::add(const permalink& owner, bytes content, wall_ms now) {
  const auto read_chunk = [&](std::uint64_t chunk) -> result<bytes> {
    const auto rest = bytes_view{content}.subspan(chunk * chunk_bytes);
    return to_bytes(rest.first(std::min<std::size_t>(rest.size(), chunk_bytes)));
  };
  const auto name = file_tree::make(owner, content.size(), read_chunk).value().name();
  for (const auto change : {file_change::kind::announced, file_change::kind::stored})
    log_.append(file_changed_entry({change, name, 3'600}), now);
  contents_.insert_or_assign(name.id(), std::move(content));
  return name;
}

const bytes& fake_file_store::content_of(const digest& file) const {
  const auto found = contents_.find(file);
  if (found == contents_.end())
    throw failure{"the message names a file that was never stored"};
  return found->second;
}

bot_fetched fake_file_store::serve(const permalink& bot, const fetch_for_bot& order, wall_ms now) {
  const auto& request = order.wanted.request;
  const auto name = digest::parse(request.url.substr(bots::file_url.size())).value_or(digest{});
  if (request.method == "GET") {
    if (!storage::find_file_for(log_.txn(), name, bot))
      return {order.id, fetch_end::refused, "the file has gone, or was never sent to this bot"};
    std::ofstream{directory() / name.hex(), std::ios::binary} << as_text(content_of(name));
    return {order.id, fetch_end::answered, {}};
  }
  // A program continues its upload at the size of this file.
  const auto path = directory() / (name.hex() + ".made");
  const auto at = request.headers.find("at");
  std::ofstream{path, std::ios::app}.close();
  std::fstream{path, std::ios::binary | std::ios::in | std::ios::out}.seekp(
      at == request.headers.end() ? 0 : std::stoll(at->second))
      << request.body;
  if (request.method != "POST")
    return {order.id, fetch_end::answered, {}};
  std::ifstream upload{path, std::ios::binary};
  const auto stored = add(bot, {std::istreambuf_iterator<char>{upload}, {}}, now);
  auto answer = describe_file(stored);
  answer["file"] = stored.id().hex();
  return {order.id, fetch_end::answered, answer.dump()};
}

json describe_file(const file_name& file) {
  return {{"owner", file.owner.hex()}, {"root", file.root.hex()}, {"size", file.size_bytes}};
}

} // namespace signet::world
