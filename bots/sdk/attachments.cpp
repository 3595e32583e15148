// Files and objects of a context. The node answers these requests itself.
#include "context_parts.hpp"
#include "json_fields.hpp"
#include "signet/witness.hpp"

#include <filesystem>
#include <fstream>

namespace signet::bots {
namespace {

/// With base64 or escapes it fits one line.
constexpr std::size_t made_part_bytes = std::size_t{320} * 1024;

std::filesystem::path lent_path(const context::parts& parts, const std::string& name) {
  const auto found = parts.course.now.config.find(files_setting);
  if (found == parts.course.now.config.end())
    throw error{"there are no files here: all nodes must run a release that has them"};
  return std::filesystem::path{found->second} / name;
}

std::optional<std::size_t> size_at(const std::filesystem::path& path) {
  const unwitnessed allowed;
  std::error_code missing;
  const auto size = std::filesystem::file_size(path, missing);
  return missing ? std::nullopt : std::optional{size};
}

/// The turn ends here, and runs again. Without a name the answer is not kept.
[[noreturn]] void ask_node(context::parts& parts, const std::string& name, http_request request) {
  need_no_step();
  if (!parts.lacks_input())
    parts.result.http = {name, {}, std::move(request)};
  throw input_lacking{};
}

/// Unlike other outside calls, it may be asked for twice.
const std::string* answer_of(context::parts& parts, const std::string& name) {
  const auto found = std::ranges::find(parts.result.outside, name, &outside_call::name);
  if (found == parts.result.outside.end() && !parts.course.is_now())
    throw error{"it asks for a file or an object that it did not ask for then"};
  parts.outside_asked.push_back(name);
  return found == parts.result.outside.end() ? nullptr : &found->answer;
}

std::filesystem::path borrow_file(context::parts& parts, const std::string& file) {
  auto path = lent_path(parts, file);
  if (!size_at(path))
    ask_node(parts, {}, {std::string{file_url} + file});
  return path;
}

} // namespace

bytes_view context::parts::body_of(const actor_mail& mail) {
  const auto file = mail.headers.find("signet-body-file");
  if (file == mail.headers.end())
    return mail.body;
  if (!body_in_file) {
    const auto path = borrow_file(*this, file->second);
    const unwitnessed allowed;
    std::ifstream in{path, std::ios::binary};
    if (!in)
      throw error{"the file with the body of the request cannot be read"};
    body_in_file.emplace(std::istreambuf_iterator<char>{in}, std::istreambuf_iterator<char>{});
  }
  return *body_in_file;
}

std::string context::file_name() {
  const auto card = json::parse(
      message().body, [](int depth, auto, auto&) { return depth < 2; }, false);
  validate(!message().file.is_zero() && card.contains("name") && card["name"].is_string() && !card.contains("key"),
           "Send a file, and not a private one.");
  return card["name"];
}

std::string context::file() {
  file_name();
  return borrow_file(parts_, message().file.hex());
}

void context::reply_file(std::string_view name, std::string_view content, std::string_view media_type) {
  const auto hash = plain_hash(content).hex(), url = std::string{file_url} + hash;
  const auto* stored = answer_of(parts_, url);
  if (stored == nullptr) {
    const auto at = std::min(content.size(), size_at(lent_path(parts_, hash + ".made")).value_or(0));
    const bool is_last = content.size() - at <= made_part_bytes;
    ask_node(parts_, is_last ? url : "",
             {url,
              is_last ? "POST" : "PUT",
              {{"at", std::to_string(at)}},
              std::string{content.substr(at, made_part_bytes)}});
  }
  auto card = json::parse(*stored);
  const auto id = digest::parse(card["file"].get<std::string>()).value();
  card.erase("file");
  card["name"] = name;
  if (parts_.is_detached())
    return;
  send(user(), card.dump(-1, ' ', false, json::error_handler_t::replace));
  auto& sent = parts_.result.messages.back();
  sent.type = "signet.file";
  sent.content_type = media_type;
  sent.file = id;
}

context::object_version context::object(const permalink& which) {
  constexpr std::size_t head_bytes = 4 + link::size;
  const auto url = std::string{object_url} + which.hex();
  const auto* found = answer_of(parts_, url);
  if (found == nullptr)
    ask_node(parts_, url, {url});
  if (found->empty())
    return {{which}};
  const auto raw = as_bytes(*found);
  const auto end = found->find('\0', head_bytes);
  return {{which, read_u32(raw.data()), *link::from(raw.subspan(4, link::size))},
          found->substr(head_bytes, end - head_bytes),
          found->substr(end + 1)};
}

version_mark context::send_version(const permalink& to, const version_mark& after, const parcel& what) {
  need_no_step();
  const auto own =
      plain_hash(to_hex(parts_.request.seed) + after.object.hex() + object_answer(after, what.type, what.body));
  const version_mark next{after.object, after.number + 1, link{own.raw}, after.link};
  send({to, what.type, std::string{what.type == "text" ? "" : content_type_json}, what.body, {}, {}, {}, {}, next});
  return next;
}

} // namespace signet::bots
