#include "storage/file_bucket/access_note.hpp"

#include "messages/envelope/secret_file.hpp"
#include "messages/util/bounded_input.hpp"
#include "messages/util/json_input.hpp"

#include <nlohmann/json.hpp>
#include <unistd.h>

namespace signet::storage {
namespace {

constexpr const char* access_note_name = "file-bucket.json";
constexpr const char* credentials_variable = "AWS_SHARED_CREDENTIALS_FILE";

} // namespace

status write_access_note(const std::filesystem::path& data, const s3::access& how) {
  std::error_code ignored;
  nlohmann::json note{{"AWS_ENDPOINT_URL_S3", how.scheme + "://" + how.host},
                      {"AWS_REGION", how.region},
                      {"SIGNET_S3_ADDRESSING", how.virtual_hosted ? "virtual" : "path"}};
  if (!how.ca_file.empty())
    note["AWS_CA_BUNDLE"] = std::filesystem::absolute(how.ca_file, ignored).string();
  if (!how.credentials_file.empty())
    note.update({{credentials_variable, std::filesystem::absolute(how.credentials_file, ignored).string()},
                 {"AWS_PROFILE", how.profile}});
  const auto text = note.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
  return write_secret_file(data / access_note_name, as_bytes(text), standing_file::is_replaced);
}

s3::variables variables_for_files(const std::filesystem::path& data) {
  constexpr std::size_t note_bytes_max = 1 << 20;
  const auto note = parse_json(as_text(read_file(data / access_note_name, note_bytes_max).value_or(bytes{})));
  s3::variables out;
  if (note.is_object())
    for (const auto& each : note.items())
      if (each.value().is_string())
        out[each.key()] = each.value().get<std::string>();
  const auto file = out.find(credentials_variable);
  if (file != out.end() && ::access(file->second.c_str(), R_OK) == 0) {
    out["AWS_ACCESS_KEY_ID"] = "";
  } else {
    out.erase(credentials_variable);
    out.erase("AWS_PROFILE");
  }
  out.merge(s3::process_variables());
  return out;
}

} // namespace signet::storage
