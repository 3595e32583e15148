// A data directory is encrypted, gets another lock, and is decrypted again, killed at every step on the way.
#include "storage/setup/encryption.hpp"

#include "messages/util/failpoints.hpp"
#include "storage/setup/founding.hpp"
#include "storage/setup/kept_keys.hpp"
#include "storage/tables/tables.hpp"
#include "tests/support/scratch_directory.hpp"

#include <boost/test/unit_test.hpp>
#include <fstream>
#include <map>
#include <sys/wait.h>
#include <unistd.h>

namespace signet {
namespace {

namespace fs = std::filesystem;
using shared_key = std::shared_ptr<const data_key>;

constexpr std::string_view marker = "a row that is easy to find";

operator_key key_file_of(char digit) {
  return std::move(*operator_key::from_text(as_bytes("signet-key-v1 " + std::string(64, digit))));
}

struct directory {
  testing::scratch_directory scratch;
  fs::path data = scratch.path() / "data";
  operator_key right = key_file_of('a'), other = key_file_of('b');
  std::map<std::string, public_key> seeds;
  std::map<std::string, std::string> rows;

  /// A founded store in the clear, with the seeds of a node.
  directory() {
    node_settings settings;
    settings.data = data;
    settings.storage.map_bytes = 64 << 20;
    BOOST_REQUIRE(make_private_directory(data).has_value());
    BOOST_REQUIRE(load_node_key(settings, true).has_value());
    BOOST_REQUIRE(settings.keys().load_or_make("link.seed").has_value());
    BOOST_REQUIRE(found_alone(settings).has_value());
    auto env = storage::environment::open({.directory = data, .map_bytes = 64 << 20}, storage::all_tables());
    BOOST_REQUIRE(env.has_value());
    for (int n = 0; n < 20; ++n) {
      auto txn = (*env)->write();
      storage::put<storage::table::meta>(txn, {"row " + std::to_string(n)}, {as_bytes(marker)});
      txn.commit();
    }
    env->reset();
    seeds = all_seeds(nullptr);
    rows = all_rows(nullptr);
  }

  encryption_options options() const { return {.data = data}; }
  std::map<std::string, public_key> all_seeds(const shared_key& key) const {
    std::map<std::string, public_key> out;
    for (const auto seed : seed_files)
      if (const auto found = key_folder{data / "keys", key}.load(seed))
        out.emplace(seed, found->public_half());
    return out;
  }
  std::map<std::string, std::string> all_rows(const shared_key& key) const {
    std::map<std::string, std::string> out;
    const auto env = storage::environment::open({.directory = data, .read_only = true, .encrypted_by = key}, storage::all_tables());
    BOOST_REQUIRE_MESSAGE(env.has_value(), (env ? std::string{} : render(env.error())));
    const auto txn = (*env)->read();
    for (const auto where : storage::all_tables())
      txn.scan(where, {}, [&](const storage::row& each) {
        out.emplace(std::string{where.name} + to_hex(each.key), to_hex(each.value));
        return true;
      });
    return out;
  }
  /// Files that hold the marker, or a seed in the clear.
  std::vector<std::string> files_in_the_clear() const {
    std::vector<std::string> out;
    for (const auto& each : fs::recursive_directory_iterator{data}) {
      if (!each.is_regular_file())
        continue;
      std::ifstream in{each.path(), std::ios::binary};
      const std::string content{std::istreambuf_iterator<char>{in}, {}};
      if (content.find(marker) != std::string::npos || content.starts_with("signet-seed-v1"))
        out.push_back(each.path().filename().string());
    }
    return out;
  }
  void check_encrypted() {
    const auto key = open_data_key(data, right);
    BOOST_REQUIRE(key.has_value());
    BOOST_TEST((all_rows(*key) == rows));
    BOOST_TEST((all_seeds(*key) == seeds));
    BOOST_TEST(files_in_the_clear() == std::vector<std::string>{}, boost::test_tools::per_element());
  }
  void check_clear() {
    BOOST_TEST(!holds_data_key(data));
    BOOST_TEST((all_rows(nullptr) == rows));
    BOOST_TEST((all_seeds(nullptr) == seeds));
    BOOST_TEST(files_in_the_clear().size() == 1 + seeds.size());
  }
};

#ifdef SIGNET_TEST_HOOKS
/// Runs it in a process that is gone at the `last`-th failpoint. False: it came to its end before.
bool killed_at(int last, const std::function<status()>& act) {
  const auto child = ::fork();
  BOOST_REQUIRE(child >= 0);
  if (child == 0) {
    int passed = 0;
    failpoints::set_handler([&](std::string_view) {
      if (++passed == last)
        ::_exit(9);
    });
    ::_exit(act().has_value() ? 0 : 1);
  }
  int how = 0;
  ::waitpid(child, &how, 0);
  BOOST_REQUIRE((WIFEXITED(how) && WEXITSTATUS(how) != 1));
  return WEXITSTATUS(how) == 9;
}
#endif

} // namespace

BOOST_AUTO_TEST_SUITE(encryption_at_rest)

BOOST_AUTO_TEST_CASE(a_store_that_was_set_aside_keeps_a_key_and_has_no_say_over_that_of_its_node) {
  directory at;
  const auto clear = at.data / "set-aside-1", encrypted = at.data / "set-aside-2", lock = at.data / "keys/data.key";
  const auto set_aside = [&](const fs::path& to) {
    fs::create_directory(to);
    fs::copy_file(at.data / "data.mdb", to / "data.mdb");
  };
  set_aside(clear);
  BOOST_REQUIRE(encrypt_data(at.options(), at.right).has_value());
  set_aside(encrypted);
  BOOST_TEST(!holds_data_key(clear));  // it opens without one
  BOOST_TEST(open_data_key(encrypted, at.right).has_value());
  for (const auto& aside : {clear, encrypted}) {
    const encryption_options options{.data = aside};
    BOOST_TEST((encrypt_data(options, at.right).error().code == ec::configuration));
    BOOST_TEST((decrypt_data(options, at.right).error().code == ec::configuration));
    BOOST_TEST((change_lock(aside, at.right, at.other).error().code == ec::configuration));
  }
  BOOST_TEST(open_data_key(at.data, at.right).has_value());
  BOOST_REQUIRE(decrypt_data(at.options(), at.right).has_value());
  BOOST_TEST(!fs::exists(lock));
  const auto key = open_data_key(encrypted, at.right);
  BOOST_REQUIRE(key.has_value());
  BOOST_TEST(storage::environment::open({.directory = encrypted, .read_only = true, .encrypted_by = *key}, storage::all_tables()).has_value());
}

BOOST_AUTO_TEST_CASE(a_lock_that_is_missing_is_asked_for_and_never_made_anew) {
  directory at;
  BOOST_REQUIRE(encrypt_data(at.options(), at.right).has_value());
  fs::remove(at.data / "keys/data.key");
  const auto opened = open_or_make_data_key(at.data, at.right);
  BOOST_REQUIRE(!opened.has_value());
  BOOST_TEST(opened.error().context.find("restore it from your copy") != std::string::npos, opened.error().context);
  BOOST_TEST(!fs::exists(at.data / "keys/data.key"));
}

BOOST_AUTO_TEST_CASE(whoever_does_not_run_the_node_changes_nothing_and_is_told_who_may, *boost::unit_test::precondition([](auto) { return ::geteuid() == 0; })) {
  directory at;
  BOOST_REQUIRE(::chown(at.data.c_str(), 12345, 12345) == 0);
  const auto done = encrypt_data(at.options(), at.right);
  BOOST_REQUIRE(!done.has_value());
  BOOST_TEST(done.error().context.find("runuser -u 12345") != std::string::npos, done.error().context);
  BOOST_REQUIRE(::chown(at.data.c_str(), ::geteuid(), ::getegid()) == 0);
  at.check_clear();
}

BOOST_AUTO_TEST_CASE(a_directory_is_encrypted_and_decrypted_again_and_holds_the_same) {
  directory at;
  at.check_clear();
  BOOST_TEST((decrypt_data(at.options(), at.right).error().code == ec::not_found));
  fs::copy_file(at.data / "keys/node.seed", at.data / "keys/.signet-seed-killed");
  BOOST_REQUIRE(encrypt_data(at.options(), at.right).has_value());
  at.check_encrypted();
  BOOST_TEST((encrypt_data(at.options(), at.right).error().code == ec::already_exists));
  BOOST_REQUIRE(decrypt_data(at.options(), at.right).has_value());
  at.check_clear();
}

BOOST_AUTO_TEST_CASE(a_wrong_key_changes_nothing) {
  directory at;
  BOOST_REQUIRE(encrypt_data(at.options(), at.right).has_value());
  BOOST_TEST((open_data_key(at.data, at.other).error().code == ec::configuration));
  BOOST_TEST((open_or_make_data_key(at.data, at.other).error().code == ec::configuration));
  BOOST_TEST((encrypt_data(at.options(), at.other).error().code == ec::configuration));
  BOOST_TEST((decrypt_data(at.options(), at.other).error().code == ec::configuration));
  BOOST_TEST((change_lock(at.data, at.other, at.right).error().code == ec::configuration));
  at.check_encrypted();
}

BOOST_AUTO_TEST_CASE(nothing_is_rewritten_while_a_node_runs) {
  directory at;
  const auto node = storage::environment::open({.directory = at.data, .map_bytes = 64 << 20}, storage::all_tables());
  BOOST_REQUIRE(node.has_value());
  BOOST_TEST((encrypt_data(at.options(), at.right).error().code == ec::locked));
  BOOST_TEST(!holds_data_key(at.data));
}

BOOST_AUTO_TEST_CASE(a_new_directory_is_encrypted_from_the_start_and_one_in_the_clear_is_not_taken_for_new) {
  testing::scratch_directory scratch;
  const auto with = key_file_of('a');
  const auto data = scratch.path() / "data";
  const auto made = open_or_make_data_key(data, with), again = open_or_make_data_key(data, with);
  BOOST_REQUIRE((made.has_value() && again.has_value()));
  BOOST_TEST(to_hex((*made)->raw()) == to_hex((*again)->raw()));
  directory at;
  BOOST_TEST((open_or_make_data_key(at.data, at.right).error().code == ec::configuration));
  at.check_clear();
}

#ifdef SIGNET_TEST_HOOKS
BOOST_AUTO_TEST_CASE(killed_at_any_step_the_same_command_goes_on_and_so_does_the_opposite_one) {
  for (const bool goes_on : {true, false}) {
    int last = 1;
    for (bool killed = true; killed; ++last) {
      directory at;
      killed = killed_at(last, [&] { return encrypt_data(at.options(), at.right); });
      // No node takes it for something that it is not: as it was, or encrypted, or refused.
      if (!holds_data_key(at.data))
        BOOST_TEST((at.all_rows(nullptr) == at.rows));
      else if (!storage::environment::encrypted(at.data).value())
        BOOST_TEST((storage::environment::open({.directory = at.data, .encrypted_by = *open_data_key(at.data, at.right)}, storage::all_tables())
                      .error().code == ec::configuration));
      if (goes_on) {
        const auto done = encrypt_data(at.options(), at.right);
        BOOST_TEST((done || done.error().code == ec::already_exists), "killed at " << last);
        at.check_encrypted();
      } else {
        const auto done = decrypt_data(at.options(), at.right);
        BOOST_TEST((done || done.error().code == ec::not_found), "killed at " << last);
        at.check_clear();
      }
    }
    BOOST_TEST(last > 8);
    last = 1;
    for (bool killed = true; killed; ++last) {
      directory at;
      BOOST_REQUIRE(encrypt_data(at.options(), at.right).has_value());
      killed = killed_at(last, [&] { return decrypt_data(at.options(), at.right); });
      if (goes_on) {
        const auto done = decrypt_data(at.options(), at.right);
        BOOST_TEST((done || done.error().code == ec::not_found), "killed at " << last);
        at.check_clear();
      } else if (holds_data_key(at.data)) {
        const auto done = encrypt_data(at.options(), at.right);
        BOOST_TEST((done || done.error().code == ec::already_exists), "killed at " << last);
        at.check_encrypted();
      }
    }
    BOOST_TEST(last > 8);
  }
}

BOOST_AUTO_TEST_CASE(killed_while_the_lock_is_changed_the_old_key_opens_or_the_new_one) {
  directory at;
  BOOST_REQUIRE(encrypt_data(at.options(), at.other).has_value());
  BOOST_REQUIRE(change_lock(at.data, at.other, at.right).has_value());
  at.check_encrypted();
  for (int last = 1; killed_at(last, [&] { return change_lock(at.data, at.right, at.other); }); ++last) {
    const bool changed = !open_data_key(at.data, at.right).has_value();
    BOOST_TEST(open_data_key(at.data, at.other).has_value() == changed);
    if (changed)
      BOOST_REQUIRE(change_lock(at.data, at.other, at.right).has_value());
    at.check_encrypted();
  }
}
#endif

BOOST_AUTO_TEST_SUITE_END()
} // namespace signet
