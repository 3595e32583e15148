// How a node fetches files from its peers. The test plays the peers and the clock.
#include "actors/files/service.hpp"
#include "storage/views/files.hpp"
#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>

namespace signet {
namespace {

using testing::must;

struct manual_clock final : clock_source {
  wall_ms wall() const override { return wall_ms{ms}; }
  steady_ms steady() const override { return steady_ms{ms}; }
  std::uint64_t ms = 1'000'000;
};

struct fetching_node {
  explicit fetching_node(std::uint8_t file_count) {
    world.found();
    world.apply(level_raised_entry(2));
    const auto owner = world.join().id();
    for (std::uint8_t fill = 0; fill < file_count; ++fill) {
      auto tree = must(file_tree::make(owner, 100, [=](std::uint32_t) -> result<bytes> { return bytes(100, fill); }));
      world.apply(file_changed_entry({file_change::kind::announced, tree.name(), 60}));
      trees.emplace(tree.name().id(), std::move(tree));
    }
    world.commit();
    std::filesystem::create_directory(world.directory() / "keys");
    std::filesystem::permissions(world.directory() / "keys", std::filesystem::perms::owner_all);
    must(key_folder{world.directory() / "keys"}.load_or_make("node.seed"));
  }

  /// `peer` has every file, and answers until the keeper says nothing more.
  void answer_as(const std::string& peer) {
    for (; !said.empty(); said.pop_front()) {
      const auto [to, raw] = said.front();
      const auto frame = file_frame::decode(raw).value();
      const auto& tree = trees.at(frame.id);
      if (frame.what == file_word::who)
        service.hear(peer, {file_word::have, frame.id, tree.name().blocks()});
      if (frame.what == file_word::get && to == peer) {
        const auto blocks = must(tree.read(frame.number, read_u32(frame.rest.data())));
        service.hear(peer, {file_word::blocks, frame.id, frame.number, blocks});
      }
    }
  }

  testing::view_world world;
  manual_clock clock;
  std::map<digest, file_tree> trees;
  std::deque<std::pair<std::string, bytes>> said;
  storage::file_store files{world.directory(), nullptr};
  file_service service{files,
                       {.node = "c"},
                       {*world.env,
                        clock,
                        [this](bytes_view frame, const std::string& to) { said.emplace_back(to, to_bytes(frame)); },
                        {},
                        [this] { return clock.wall(); }}};
};

} // namespace

BOOST_AUTO_TEST_CASE(a_source_that_dies_costs_one_timeout_for_all_files_together) {
  fetching_node node{20};
  for (const auto& [id, tree] : node.trees)
    node.service.hear("a", {file_word::have, id, tree.name().blocks()});
  node.answer_as("b");

  node.clock.ms += 2'000;
  node.service.tick();
  node.answer_as("b");

  for (const auto& [id, tree] : node.trees)
    BOOST_TEST(node.files.has(id));
}

} // namespace signet
