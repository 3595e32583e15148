#include "fake_file_store.hpp"

#include <fstream>
#include <nlohmann/json.hpp>
#include <random>

namespace signet::testing {

fake_file_store::fake_file_store()
    : directory_{std::filesystem::temp_directory_path() / ("signet-world-" + std::to_string(std::random_device{}()))} {}

fake_file_store::~fake_file_store() {
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

void fake_file_store::append_to(const std::string& name, std::string_view content) const {
  std::filesystem::create_directory(directory_);
  std::ofstream{directory_ / name, std::ios::binary | std::ios::app} << content;
}

bots::outgoing fake_file_store::put(std::string_view name, std::string_view content) {
  bots::outgoing out;
  std::ranges::copy(std::to_string(std::hash<std::string_view>{}(content)), out.file.raw.begin());
  if (!std::filesystem::exists(directory_ / out.file.hex()))
    append_to(out.file.hex(), content);
  out.type = "signet.file";
  out.body =
      to_bytes(as_bytes(nlohmann::json{{"name", name}, {"root", out.file.hex()}, {"size", content.size()}}.dump()));
  return out;
}

std::string fake_file_store::content_of(bytes_view card) const {
  std::ifstream file{directory_ / nlohmann::json::parse(card).at("root").get<std::string>(), std::ios::binary};
  return {std::istreambuf_iterator<char>{file}, {}};
}

void fake_file_store::note(const bots::outgoing& message) {
  if (message.version.number == 0)
    return;
  objects_[message.version.object.hex()] = bots::object_answer(message.version, message.type, message.body);
  newest_[message.version.object] = message.version;
}

std::optional<std::string> fake_file_store::judge(const std::vector<bots::outgoing>& messages) const {
  std::map<permalink, bots::version_mark> written;
  for (const auto& message : messages) {
    const auto& version = message.version;
    if (version.number == 0)
      continue;
    const auto stored = newest_.find(version.object);
    auto& newest = written.try_emplace(version.object, stored == newest_.end() ? bots::version_mark{} : stored->second)
                       .first->second;
    if (version != newest && (version.number != newest.number + 1 || version.previous != newest.link))
      return "a message was refused: object_fork";
    newest = version;
  }
  return std::nullopt;
}

std::string fake_file_store::answer(const bots::http_request& request) {
  const auto name = request.url.substr(request.url.find('/') + 1);
  if (request.url.starts_with(bots::object_url))
    return objects_[name];
  append_to(name + ".made", request.body);
  std::error_code is_there;
  std::filesystem::create_hard_link(directory_ / (name + ".made"), directory_ / name, is_there);
  return nlohmann::json{{"file", name}, {"root", name}, {"size", std::filesystem::file_size(directory_ / name)}}.dump();
}

} // namespace signet::testing
