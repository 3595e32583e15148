// Files beside the log: uploads in pieces, which go on after a cut, and deletions. What it says:
//
//   F number    this file is whole and synced
//   D number    it may be deleted from now on

#include "messages/envelope/keys.hpp"
#include "messages/util/sync_directory.hpp"
#include "storage/files/inventory.hpp"
#include "tests/system/crash/crash_store.hpp"

#include <random>
#include <set>
#include <sys/stat.h>

namespace signet::crash {
namespace {

constexpr unsigned numbered_files = 6;

template <class T>
T must_succeed(result<T> done) {
  if (!done)
    throw std::runtime_error(render(done.error()));
  return std::move(done).value();
}

/// The same bytes in every process: from less than a chunk to several.
file_tree numbered_file(unsigned number) {
  const std::uint64_t size = 100 + number * 11'000;
  permalink owner;
  owner.raw.fill(1);
  return must_succeed(file_tree::make(owner, size, [=](std::uint64_t chunk) -> result<bytes> {
    return bytes(std::min<std::uint64_t>(chunk_bytes, size - chunk * chunk_bytes),
                 static_cast<std::uint8_t>(16 * std::uint64_t{number} + chunk));
  }));
}

class file_case final : public crash_store {
public:
  void run(const std::filesystem::path& directory, std::uint64_t seed, unsigned steps,
           const acknowledge& say) override {
    std::mt19937_64 random{seed};
    if ((::mkdir((directory / "keys").c_str(), 0700) != 0 && errno != EEXIST) || !sync_directory(directory))
      throw std::runtime_error("cannot make the directory of keys");
    must_succeed(key_folder{directory / "keys"}.load_or_make("node.seed"));
    storage::file_store files{directory, nullptr};
    must_succeed(files.sync_names().transform([] { return true; }));
    for (unsigned step = 0; step < steps; ++step) {
      const auto number = static_cast<unsigned>(random() % numbered_files);
      const auto tree = numbered_file(number);
      storage::stored_file file{files, {tree.name()}};
      if (file.is_whole()) {
        say("D " + std::to_string(number));
        storage::file_store::shred(files.path_of(tree.name().id(), true), {});
        continue;
      }
      const auto count = std::min(static_cast<std::uint32_t>(1 + random() % 4), tree.name().blocks() - file.held());
      must_succeed(file.add(file.held(), must_succeed(tree.read(file.held(), count))).transform([] { return true; }));
      if (file.is_whole())
        say("F " + std::to_string(number));
    }
  }

  std::string check(const std::filesystem::path& directory, std::span<const std::string> said) override {
    std::set<std::string> promised;
    for (const auto& line : said)
      if (line.starts_with("F "))
        promised.insert(line.substr(2));
      else
        promised.erase(line.substr(2));
    storage::file_store files{directory, nullptr};
    std::string whole;
    for (unsigned number = 0; number < numbered_files; ++number) {
      const auto name = numbered_file(number).name();
      if (!files.has(name.id()) && promised.contains(std::to_string(number)))
        throw broken_promise("acknowledged file " + std::to_string(number) + " is lost");
      if (!files.has(name.id()))
        continue;
      if (const auto good = storage::check_copy(files, {name}); !good)
        throw broken_promise("file " + std::to_string(number) +
                             " has the name of a whole one: " + render(good.error()));
      whole += std::to_string(number);
    }
    return whole;
  }

  std::string show(const std::filesystem::path& directory) override { return check(directory, {}); }
};

} // namespace

std::unique_ptr<crash_store> make_file_case() { return std::make_unique<file_case>(); }

} // namespace signet::crash
