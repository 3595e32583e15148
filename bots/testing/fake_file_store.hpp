#pragma once
// The files and objects of a test environment, shared by all of its bots.

#include "signet/turn.hpp"

#include <filesystem>

namespace signet::testing {

class fake_file_store {
public:
  fake_file_store();
  ~fake_file_store();
  fake_file_store(const fake_file_store&) = delete;

  /// It is made with the first file.
  const std::filesystem::path& directory() const { return directory_; }
  /// A message that names it.
  bots::outgoing put(std::string_view name, std::string_view content);
  /// Of the file whose message has this body.
  std::string content_of(bytes_view card) const;
  /// Why a node would refuse these messages; nothing: each version in them follows the newest one of its object.
  std::optional<std::string> judge(const std::vector<bots::outgoing>& messages) const;
  void note(const bots::outgoing& message);
  /// To a request that a node answers itself.
  std::string answer(const bots::http_request& request);

private:
  void append_to(const std::string& name, std::string_view content) const;

  std::filesystem::path directory_;
  bots::text_map objects_;
  std::map<permalink, bots::version_mark> newest_;
};

} // namespace signet::testing
