// Backups of stores, what is refused of damaged and forged ones, and clusters that begin again from one.
#include "storage/backup/backup.hpp"

#include "messages/envelope/batch.hpp"
#include "messages/util/descriptor.hpp"
#include "storage/replica/founding.hpp"
#include "tests/support/replicator_world.hpp"
#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>
#include <fcntl.h>
#include <fstream>
#include <sys/file.h>

namespace signet::storage {
namespace {

namespace fs = std::filesystem;
using signet::testing::must;
using signet::testing::person;
using testing::replicator_world;

void must_status(const status& r) { BOOST_REQUIRE_MESSAGE(r.has_value(), (r ? std::string{} : render(r.error()))); }

fs::path data_of(const replicator_world& world, const std::string& node) { return world.scratch.path() / node; }

/// Proposes it on `node` and waits for the answer. `number`: not used before in this world.
void write(replicator_world& world, const std::string& node, bytes entry, std::uint64_t number) {
  auto& at = world.nodes.at(node);
  const auto ticket = must(at.running->propose({share(std::move(entry))}, steady_ms{world.now}));
  at.asked[ticket] = number;
  BOOST_REQUIRE(world.run_until([&] { return world.answer_of(number) != nullptr; }, 5'000));
}

/// One node with two people who have published themselves and written to each other, and a backup of it.
struct one_node {
  replicator_world world{1, {"a"}};
  fs::path file = world.scratch.path() / "backup";
  backup_manifest manifest;

  one_node() {
    world.wait_for_leader();
    auto alice = person::make(system_random()), bob = person::make(system_random());
    write(world, "a", alice.entry(), 1);
    write(world, "a", bob.entry(), 2);
    for (std::uint64_t i = 3; i < 8; ++i) {
      message_draft draft;
      draft.cluster = testing::world_cluster;
      draft.author = alice.id();
      draft.recipient = bob.id();
      draft.time = wall_ms{1};
      draft.body = to_bytes(as_bytes("message " + std::to_string(i)));
      const std::vector<message_draft> drafts(3, draft);
      write(world, "a", batch_entry(must(make_batch(alice.sign, drafts, alice.tails)).serialised), i);
    }
    world.kill("a");
    manifest = must(take_backup({.data = data_of(world, "a"), .file = file}));
  }
  restore_options into(const char* name) const {
    restore_options out;
    out.data = world.scratch.path() / name;
    out.map_bytes = 1ULL << 30;
    fs::create_directories(out.data);
    return out;
  }
  bytes content() const {
    std::ifstream in{file, std::ios::binary};
    return {std::istreambuf_iterator<char>{in}, {}};
  }
};

void write_file(const fs::path& file, bytes_view content) {
  std::ofstream{file, std::ios::binary | std::ios::trunc}.write(reinterpret_cast<const char*>(content.data()),
                                                                static_cast<std::streamsize>(content.size()));
}

/// Whether it can be read from its first to its last byte.
bool is_whole(const fs::path& file) {
  const auto archive = backup_reader::open(file);
  for (std::size_t part = 0; archive && part < archive->manifest().parts.size(); ++part)
    if (!archive->read(part))
      return false;
  return archive.has_value();
}

/// An archive whose hashes are all in order, and whose log is `records`.
backup_manifest forge(const fs::path& file, backup_manifest manifest, const std::vector<bytes>& records) {
  auto out = must(backup_writer::create(file));
  bytes part;
  for (const auto& each : records)
    append_to_log_part(part, *log_record::decode(each));
  must_status(out.add(backup_part_kind::log, part));
  must_status(out.finish(manifest));
  return manifest;
}

std::vector<bytes> records_of(const fs::path& file) {
  std::vector<bytes> out;
  const auto archive = must(backup_reader::open(file));
  const auto part = must(archive.read(0));
  BOOST_REQUIRE(read_log_part(part, [&](const log_record& record) {
    record.encode(out.emplace_back());
    return true;
  }));
  return out;
}

} // namespace

BOOST_AUTO_TEST_SUITE(backups)

BOOST_AUTO_TEST_CASE(a_locked_backup_is_read_with_its_key_and_every_part_in_its_place) {
  one_node one;
  const auto locked = one.world.scratch.path() / "locked", moved = one.world.scratch.path() / "moved";
  const auto right = must(operator_key::from_text(as_bytes("signet-key-v1 " + std::string(64, 'a'))));
  const auto wrong = must(operator_key::from_text(as_bytes("signet-key-v1 " + std::string(64, 'b'))));
  const auto keys = secret_bytes::copy_of(as_bytes("secrets of the node"));
  const auto manifest = must(take_backup({.data = data_of(one.world, "a"), .file = locked, .locked_with = &right, .keys = &keys}));
  BOOST_REQUIRE(manifest.parts.size() == 2U);
  std::ifstream in{locked, std::ios::binary};
  const std::string content{std::istreambuf_iterator<char>{in}, {}};
  const auto clear = one.content();
  BOOST_TEST(as_text(clear).find("message 3") != std::string_view::npos);
  BOOST_TEST(content.find("message 3") == std::string::npos);
  BOOST_TEST(content.find("secrets") == std::string::npos);

  auto archive = must(backup_reader::open(locked));
  BOOST_TEST((archive.read(0).error().code == ec::configuration));
  BOOST_TEST((archive.unlock(wrong).error().code == ec::configuration));
  must_status(archive.unlock(right));
  BOOST_TEST((must(archive.read(0)) == must(must(backup_reader::open(one.file)).read(0))));
  BOOST_TEST(as_text(must(archive.read(1))) == "secrets of the node");
  BOOST_TEST((take_backup({.data = data_of(one.world, "a"), .file = moved, .keys = &keys}).error().code == ec::configuration));

  // Parts in another order, under hashes that are in order.
  auto other = manifest;
  std::swap(other.parts[0], other.parts[1]);
  const auto text = to_text(other);
  bytes forged = to_bytes(as_bytes(content.substr(0, 16)));
  append(forged, as_bytes(content).subspan(16 + manifest.parts[0].size_bytes, manifest.parts[1].size_bytes));
  append(forged, as_bytes(content).subspan(16, manifest.parts[0].size_bytes));
  append(forged, as_bytes(text));
  append_u32(forged, static_cast<std::uint32_t>(text.size()));
  append(forged, hash(label::backup, as_bytes(text)).view());
  write_file(moved, forged);
  auto taken = must(backup_reader::open(moved));
  must_status(taken.unlock(right));
  BOOST_TEST((taken.read(0).error().code == ec::corrupt));
}

BOOST_AUTO_TEST_CASE(a_restored_store_is_what_was_backed_up_and_goes_on) {
  one_node one;
  const auto archive = must(backup_reader::open(one.file));
  BOOST_TEST((archive.manifest() == one.manifest));
  BOOST_TEST((fs::status(one.file).permissions() == (fs::perms::owner_read | fs::perms::owner_write)));
  const auto how = one.into("restored");
  {
    auto work = must(restoration::begin(archive, how));
    BOOST_TEST(work.node() == "a");
    BOOST_TEST(must(work.rebuild()) == 6 + 5);  // three keys of each identity, and the batches
    BOOST_TEST(!replica_store::present(how.data));
    must_status(work.publish());
  }
  BOOST_TEST((std::distance(fs::directory_iterator{how.data}, {}) == 1));
  const auto before = must(verify_here(data_of(one.world, "a"))), after = must(verify_here(how.data));
  BOOST_TEST((after.level == verify_level::clean));
  BOOST_TEST((after.head == one.manifest.index && after.head_hash == one.manifest.head));
  BOOST_TEST((after.head_term == one.manifest.term && after.head_term != term{}));
  BOOST_TEST((after.state_hash == before.state_hash));

  one.world.nodes["a"].options.store.directory = how.data;
  one.world.start("a");
  one.world.wait_for_leader();
  must(one.world.propose("a", 100));
  BOOST_TEST(one.world.run_until([&] { return one.world.answer_of(100) != nullptr; }, 5'000));
}

BOOST_AUTO_TEST_CASE(every_byte_of_a_backup_counts) {
  one_node one;
  const auto whole = one.content();
  const auto damaged = one.world.scratch.path() / "damaged";
  write_file(damaged, whole);
  BOOST_REQUIRE(is_whole(damaged));
  for (std::size_t at = 0; at < whole.size(); ++at) {
    auto changed = whole;
    changed[at] ^= static_cast<std::uint8_t>(1U << (at % 8));
    write_file(damaged, changed);
    BOOST_REQUIRE_MESSAGE(!is_whole(damaged), "byte " << at << " was changed");
    write_file(damaged, bytes_view{whole}.first(at));
    BOOST_REQUIRE_MESSAGE(!is_whole(damaged), "cut short to " << at << " bytes");
  }
  auto longer = whole;
  longer.push_back(0);
  write_file(damaged, longer);
  BOOST_TEST(!is_whole(damaged));
}

BOOST_AUTO_TEST_CASE(a_forged_log_is_refused_though_its_hashes_are_in_order_and_leaves_nothing) {
  one_node one;
  const auto records = records_of(one.file);
  const auto try_it = [&](const char* name, const backup_manifest& manifest, const std::vector<bytes>& log) {
    const auto file = one.world.scratch.path() / (std::string{name} + ".backup");
    forge(file, manifest, log);
    const auto archive = must(backup_reader::open(file));
    const auto how = one.into(name);
    auto refused = [&] {
      auto work = must(restoration::begin(archive, how));
      return work.rebuild();
    }();
    BOOST_REQUIRE_MESSAGE(!refused.has_value(), name);
    BOOST_TEST(fs::is_empty(how.data), name);
    return refused.error().context;
  };
  const auto altered = [&] {
    auto log = records;
    auto& last = log.back();  // a batch: the text of its last message
    const auto text = as_bytes("message 7");
    const auto found = std::search(last.begin(), last.end(), text.begin(), text.end());
    BOOST_REQUIRE(found != last.end());
    *found = 'M';
    return log;
  }();
  BOOST_TEST(try_it("altered", one.manifest, altered).find("without a valid signature") != std::string::npos);
  auto gap = records;
  gap.erase(gap.end() - 2);
  BOOST_TEST(try_it("gap", one.manifest, gap).find("hash of the previous record") != std::string::npos);
  auto cut = records;
  cut.pop_back();
  BOOST_TEST(try_it("cut", one.manifest, cut).find("the manifest says") != std::string::npos);
  auto shorter = one.manifest;  // who cuts the log can say so, but for the state that it leads to
  const auto last = *log_record::decode(records.back());
  shorter.index = shorter.applied = log_index{value(one.manifest.index) - 1};
  shorter.head = last.previous;
  BOOST_TEST(try_it("shorter", shorter, cut).find("a state that differs") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_known_head_that_does_not_stand_in_the_backup_is_missed) {
  one_node one;
  const auto archive = must(backup_reader::open(one.file));
  auto how = one.into("restored");
  how.heads = {{one.manifest.index, one.manifest.head}};
  BOOST_TEST(must(restoration::begin(archive, how)).rebuild().has_value());
  how.heads.push_back({next(one.manifest.index), one.manifest.head});
  BOOST_TEST((must(restoration::begin(archive, how)).rebuild().error().code == ec::corrupt));
}

BOOST_AUTO_TEST_CASE(nothing_is_written_over_what_stands) {
  one_node one;
  BOOST_TEST((take_backup({.data = data_of(one.world, "a"), .file = one.file}).error().code == ec::already_exists));
  BOOST_TEST(is_whole(one.file));
  const auto archive = must(backup_reader::open(one.file));
  const auto how = one.into("occupied");
  write_file(how.data / "notes", as_bytes("mine"));
  BOOST_TEST((restoration::begin(archive, how).error().code == ec::already_exists));
  fs::remove(how.data / "notes");
  // Keys may wait there, and what a restore has left that was killed.
  fs::create_directories(how.data / "keys");
  fs::create_directories(how.data / "restoring");
  write_file(how.data / "restoring/data.mdb", as_bytes("a part"));
  auto work = must(restoration::begin(archive, how));
  BOOST_TEST((restoration::begin(archive, how).error().code == ec::locked));
  BOOST_TEST(work.rebuild().has_value());
  must_status(work.publish());
  BOOST_TEST((verify_here(how.data)->level == verify_level::clean));
}

BOOST_AUTO_TEST_CASE(a_backup_that_fails_leaves_no_file) {
  one_node one;
  const auto nowhere = one.world.scratch.path() / "nowhere/backup";
  BOOST_TEST((take_backup({.data = data_of(one.world, "a"), .file = nowhere}).error().code == ec::io));
  const auto empty = one.into("empty").data;
  const auto file = one.world.scratch.path() / "of-nothing";
  BOOST_TEST((take_backup({.data = empty, .file = file}).error().code == ec::not_found));
  BOOST_TEST(!fs::exists(file));
  {
    auto broken_off = must(backup_writer::create(file));
    must_status(broken_off.add(backup_part_kind::log, as_bytes("something")));
    BOOST_TEST((backup_writer::create(file).error().code == ec::locked));
  }
  BOOST_TEST(!fs::exists(file));
  BOOST_TEST(!fs::exists(file.string() + ".partial"));
}

BOOST_AUTO_TEST_CASE(nobody_reads_a_backup_through_a_file_that_he_has_put_there_before) {
  one_node one;
  const auto file = one.world.scratch.path() / "again", partial = one.world.scratch.path() / "again.partial";
  const auto other = one.world.scratch.path() / "other";
  write_file(other, as_bytes("mine"));
  fs::create_hard_link(other, partial);
  BOOST_TEST((take_backup({.data = data_of(one.world, "a"), .file = file}).error().code == ec::already_exists));
  BOOST_TEST(fs::file_size(other) == 4);
  fs::remove(other);  // now it is what a killed backup leaves, but open to all
  fs::permissions(partial, fs::perms::all);
  must(take_backup({.data = data_of(one.world, "a"), .file = file}));
  BOOST_TEST((fs::status(file).permissions() == (fs::perms::owner_read | fs::perms::owner_write)));
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(backups_of_clusters)

namespace {

void restore(const replicator_world& world, const fs::path& file, const std::string& node) {
  const auto archive = must(backup_reader::open(file));
  restore_options how;
  how.data = data_of(world, node);
  how.node = node;
  how.map_bytes = 1ULL << 30;
  fs::remove_all(how.data);
  fs::create_directories(how.data);
  auto work = must(restoration::begin(archive, how));
  must(work.rebuild());
  must_status(work.publish());
}

/// All nodes, those that run still are killed, begin again from this backup.
void begin_again(replicator_world& world, const fs::path& file) {
  for (const char* node : {"a", "b", "c"})
    if (world.nodes[node].running)
      world.kill(node);
  for (const char* node : {"a", "b", "c"})
    restore(world, file, node);
  for (const char* node : {"a", "b", "c"})
    world.start(node);
}

/// Three nodes that have taken ten notes, and the backup of a follower; that one is not running.
struct three_nodes {
  replicator_world world{7};
  std::string leader = world.wait_for_leader(), follower = world.another(leader);
  fs::path file = world.scratch.path() / "backup";

  three_nodes() {
    for (std::uint64_t i = 1; i <= 10; ++i)
      write(world, leader, testing::note(i), i);
    BOOST_REQUIRE(world.run_until([&] { return world.notes(follower).size() == 10; }, 5'000));
    world.run(1'000);  // until it has heard what is committed
    world.kill(follower);
    must(take_backup({.data = data_of(world, follower), .file = file}));
  }
};

} // namespace

BOOST_AUTO_TEST_CASE(beside_a_running_node_a_backup_reaches_the_commit_index_or_fails) {
  three_nodes three;
  const auto data = data_of(three.world, three.follower);
  const auto last = must(backup_reader::open(three.file)).manifest().index;
  const auto take = [&](const result<log_index>& committed) {
    descriptor lock{::open((data / "writer.lock").c_str(), O_RDONLY | O_CLOEXEC)};
    BOOST_REQUIRE(::flock(lock.get(), LOCK_EX | LOCK_NB) == 0);  // as a running node does
    const auto ask = [&] {
      lock.close();  // the node stops, which ends the wait for it
      return committed;
    };
    return take_backup({.data = data, .file = three.world.scratch.path() / "second", .ask_commit_index = ask});
  };
  const auto behind = take(next(last)), without_quorum = take(fail(ec::not_leader));
  BOOST_TEST((!behind && behind.error().code == ec::overloaded));
  BOOST_TEST((!without_quorum && without_quorum.error().code == ec::not_leader));
  BOOST_TEST((must(take(last)).index == last));
}

BOOST_AUTO_TEST_CASE(which_node_it_shall_be_must_be_said_and_what_to_do_while_others_live) {
  three_nodes three;
  const auto archive = must(backup_reader::open(three.file));
  restore_options how;
  how.data = three.world.scratch.path() / "restored";
  fs::create_directories(how.data);
  const auto refused = restoration::begin(archive, how);
  BOOST_TEST((refused.error().code == ec::configuration));
  BOOST_TEST(refused.error().context.find("signet recover") != std::string::npos);
  how.node = "d";
  BOOST_TEST((restoration::begin(archive, how).error().code == ec::configuration));
}

BOOST_AUTO_TEST_CASE(a_cluster_that_is_lost_begins_again_from_the_backup_of_one_node) {
  three_nodes three;
  auto& world = three.world;
  write(world, three.leader, testing::note(11), 11);  // accepted after the backup
  begin_again(world, three.file);
  write(world, world.wait_for_leader(), testing::note(12), 12);
  world.run(2'000);
  world.check_agreement();
  for (const char* node : {"a", "b", "c"}) {
    BOOST_TEST(!world.nodes[node].fenced.has_value());
    const auto notes = world.notes(node);
    BOOST_TEST(notes.size() == 11);
    BOOST_TEST((notes.contains(10) && !notes.contains(11) && notes.contains(12)));
  }
}

BOOST_AUTO_TEST_CASE(what_a_stopped_node_held_and_had_not_applied_may_be_acknowledged_and_is_in_its_backup) {
  replicator_world world{7};
  const auto leader = world.wait_for_leader(), follower = world.another(leader);
  world.run(2'000);
  must(world.propose(leader, 1));
  BOOST_REQUIRE(world.run_until([&] {
    const auto now = world.nodes[follower].running->picture();
    return now.last > now.applied;
  }, 5'000));
  world.kill(follower);
  const auto file = world.scratch.path() / "backup";
  std::optional<backup_manifest> manifest;
  verify_options beside;  // which is no reason to take the node for a running one
  beside.progress = [&](const verify_progress&) {
    if (!manifest)
      manifest = must(take_backup({.data = data_of(world, follower), .file = file}));
  };
  must(verify(data_of(world, follower), beside));
  BOOST_REQUIRE(manifest.has_value());
  BOOST_TEST((manifest->index > manifest->applied));
  begin_again(world, file);
  BOOST_TEST(world.notes(world.wait_for_leader()).contains(1));
}

BOOST_AUTO_TEST_CASE(a_member_that_is_restored_while_the_others_live_fences_itself) {
  three_nodes three;
  auto& world = three.world;
  write(world, three.leader, testing::note(11), 11);
  restore(world, three.file, three.follower);
  world.start(three.follower);
  auto& restored = world.nodes[three.follower];
  BOOST_REQUIRE(world.run_until([&] { return restored.fenced.has_value(); }, 5'000));
  BOOST_TEST(restored.fenced->context.find("signet recover") != std::string::npos);
  write(world, world.wait_for_leader(), testing::note(12), 12);  // the others go on
}

BOOST_AUTO_TEST_CASE(a_node_that_is_put_back_to_before_its_cluster_grew_fences_itself_though_it_knows_none_of_the_others) {
  for (const bool from_backup : {true, false}) {
    replicator_world world{7, {"a"}};
    const auto data = data_of(world, "a"), copy = world.scratch.path() / "copy", file = world.scratch.path() / "backup";
    write(world, world.wait_for_leader(), testing::note(1), 1);
    world.kill("a");
    must(take_backup({.data = data, .file = file}));
    fs::copy(data, copy, fs::copy_options::recursive);
    world.start("a");
    for (const char* node : {"b", "c"}) {
      world.start_blank(node);
      world.run(100);
      must_status(world.order({member_order::kind::add, node, false}));
    }
    world.kill("a");
    must_status(grow(world.nodes["a"].options.store, {"a", "b", "c"}));
    world.start("a");
    write(world, world.wait_for_leader(), testing::note(2), 2);
    world.run(1'000);
    world.kill("a");
    if (from_backup) {
      restore(world, file, "a");
      BOOST_TEST(must(restored_alone(data)));
    } else {
      fs::remove_all(data);
      fs::rename(copy, data);
    }
    world.start("a");
    BOOST_TEST(world.run_until([&] { return world.nodes["a"].fenced.has_value(); }, 20'000), "from a backup: " << from_backup);
  }
}

BOOST_AUTO_TEST_SUITE_END()
} // namespace signet::storage
