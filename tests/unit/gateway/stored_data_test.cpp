// How long the gateway keeps contents, and that it refuses the files of a newer release.
#include "clients/cpp/placeholders.hpp"
#include "gateway/accounts/key_backup.hpp"
#include "gateway/store/stored_lane.hpp"
#include "gateway/store/threaded_store.hpp"
#include "tests/support/scratch_directory.hpp"

#include <boost/test/unit_test.hpp>
#include <fstream>

using namespace signet;
using namespace signet::gateway;
using namespace std::chrono_literals;

namespace {

template <class Id>
Id any() {
  return random_id<Id>(system_random());
}

std::unique_ptr<store> open_store(const std::filesystem::path& directory) {
  auto out = std::make_unique<threaded_store>();
  BOOST_REQUIRE(out->open(directory));
  return out;
}

struct gateway_store {
  wall_ms after(std::chrono::milliseconds time) const {
    return wall_ms{value(start) + static_cast<std::uint64_t>(time.count())};
  }
  /// Signs a message, and stores it as accepted.
  void accept(wall_ms time, wall_ms expires = {}) {
    message_draft draft;
    draft.cluster = address.cluster;
    draft.author = author;
    draft.recipient = address.recipient;
    draft.time = time;
    draft.expires = expires;
    draft.body = to_bytes(as_bytes(contents));
    auto made = make_message(draft, lane.tail).value();
    lane.taken.push_back({lane.tail.n, made.link, std::move(made.body)});
    BOOST_REQUIRE(stored.save(lane));
  }
  /// The numbers of the accepted messages that a new process finds, with "-" for each placeholder.
  std::string kept() const {
    const auto found = stored_lane{*disk, address}.load().value();
    std::string out;
    for (const auto& each : found.taken)
      out += client_core::is_placeholder(each) ? "-" : to_string(each.n);
    return out;
  }
  void keep_reply(const std::string& name, const permalink& from, wall_ms expires = {}) const {
    disk->write_and_wait([&](storage::write_txn& txn) {
      put_key(txn, address.account, name, {});
      put_reply(txn, address.account, name, {from, expires, contents});
    });
  }
  std::string reply(const std::string& name) const {
    disk->flush();
    return find_key(disk->read(), address.account, name, system_clock().wall()).value().reply;
  }

  const wall_ms start = system_clock().wall();
  const testing::scratch_directory directory;
  const std::unique_ptr<store> disk = open_store(directory.path() / "store");
  const permalink author = any<permalink>();
  const lane_address address{any<account_id>(), any<public_key>(), any<cluster_id>(), any<permalink>()};
  stored_lane stored{*disk, address};
  client_core::lane_file lane;
  const std::string contents = R"({"id":"ab","text":"contents"})", gone = R"({"id":"ab","unreadable":"gone"})";
};

template <class T>
void check_refused_as_newer(const result<T>& outcome) {
  BOOST_REQUIRE(!outcome);
  BOOST_CHECK(outcome.error().code == ec::wrong_format);
  BOOST_TEST(outcome.error().context.find("a newer release") != std::string::npos);
}

} // namespace

BOOST_FIXTURE_TEST_SUITE(kept_contents, gateway_store)

BOOST_AUTO_TEST_CASE(an_accepted_message_is_kept_for_48_hours) {
  accept(after(0h));
  accept(after(1h));
  erase_old_copies(*disk, after(48h - 1ms));
  BOOST_TEST(kept() == "12");
  erase_old_copies(*disk, after(48h));
  BOOST_TEST(kept() == "2");
  erase_old_copies(*disk, after(49h));
  BOOST_TEST(kept() == "");
  BOOST_TEST(value(stored_lane(*disk, address).load().value().tail.n) == 2U);
}

BOOST_AUTO_TEST_CASE(a_message_that_expires_earlier_or_is_erased_leaves_a_placeholder) {
  accept(start);
  accept(start, after(48h));
  accept(start, after(47h));
  accept(start);
  BOOST_TEST(kept() == "12-4");
  disk->write_and_wait([&](storage::write_txn& txn) {
    erase_contents_of_copies(txn, address.account, [](const auto& each) { return value(each.n) == 1; });
  });
  accept(start);
  BOOST_TEST(kept() == "-2-45");
  for (const auto& each : stored_lane{*disk, address}.load().value().taken)
    BOOST_TEST(as_text(each.body).contains(contents) != client_core::is_placeholder(each));
  erase_old_copies(*disk, after(48h));
  BOOST_TEST(kept() == "");
}

BOOST_AUTO_TEST_CASE(a_reply_ends_with_its_ttl_or_its_key) {
  keep_reply("i-short", author, after(1h));
  keep_reply("i-long", author);
  erase_expired_keys(*disk, after(1h - 1ms));
  BOOST_TEST(reply("i-short") == contents);
  erase_expired_keys(*disk, after(1h));
  BOOST_TEST(reply("i-short") == gone);
  BOOST_TEST(reply("i-long") == contents);
  erase_expired_keys(*disk, after(25h));
  disk->flush();
  BOOST_TEST(!has_account(disk->read(), address.account));
}

BOOST_AUTO_TEST_CASE(the_keys_of_one_commit_expire_together) {
  const std::vector<named_key> keys{{"i-1", {}}, {"q-packet", {}}, {"i-2", {}}, {"i-3", {}}};
  disk->write_and_wait([&](storage::write_txn& txn) { put_keys(txn, address.account, keys); });
  keep_reply("i-3", author);
  BOOST_TEST(disk->read().count(table::key_expiry) == 1U);
  for (const auto& [age, left] : {std::pair{23h, 4U}, {25h, 1U}}) {
    erase_expired_keys(*disk, after(age));
    disk->flush();
    BOOST_TEST(disk->read().count(table::keys) == left);
  }
  BOOST_TEST(disk->read().count(table::replies) + disk->read().count(table::key_expiry) == 0U);
}

BOOST_AUTO_TEST_CASE(erasing_a_recipient_spares_other_replies_and_waiting_messages) {
  accept(start);
  accept(start);
  lane.take_back(lane_number{2});
  BOOST_REQUIRE(stored.save(lane));
  keep_reply("i-erased", address.recipient);
  keep_reply("i-other", author);
  disk->write([&](storage::write_txn& txn) { erase_recipient(txn, address); });
  BOOST_TEST(kept() == "");
  BOOST_TEST(reply("i-erased") == gone);
  BOOST_TEST(reply("i-other") == contents);
  BOOST_TEST(stored_lane(*disk, address).load().value().waiting.size() == 1U);
}

BOOST_AUTO_TEST_CASE(the_keys_of_deleted_rows_are_destroyed) {
  const auto path = directory.path() / "second";
  const auto has_keys_of_deleted_rows = [&] {
    return storage::environment::open({.directory = path}, std::array{table::retained}).value()->has_ended_keys();
  };
  {
    const auto second = open_store(path);
    second->write_and_wait([&](storage::write_txn& txn) { txn.put(table::retained, row_key(address.account), {}); });
    second->write_and_wait([&](storage::write_txn& txn) { erase_account(txn, address.account); });
  }
  BOOST_TEST(has_keys_of_deleted_rows());
  open_store(path)->destroy_deleted_contents();
  BOOST_TEST(!has_keys_of_deleted_rows());
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(newer_formats)

BOOST_AUTO_TEST_CASE(a_newer_store_is_refused) {
  const testing::scratch_directory directory;
  open_store(directory.path())->write_and_wait([](storage::write_txn& txn) {
    txn.put(table::format, as_bytes("version"), as_bytes("4"));
  });
  check_refused_as_newer(threaded_store{}.open(directory.path()));
}

BOOST_AUTO_TEST_CASE(a_newer_account_file_is_refused_whatever_its_settings_are) {
  check_refused_as_newer(parse_account("lamp", R"({"format": 2, "allow": {"bob": true}, "colour": "red"})"));
}

BOOST_AUTO_TEST_CASE(a_newer_backup_is_refused) {
  const testing::scratch_directory directory;
  std::ofstream{directory.path() / "backup"} << "signet-gateway-backup-v2\nlock\ncontents";
  const auto key = operator_key::from_text(as_bytes("a passphrase that is never tried")).value();
  check_refused_as_newer(restore_key_backup(gateway_home{directory.path()}, key, directory.path() / "backup"));
}

BOOST_AUTO_TEST_SUITE_END()
