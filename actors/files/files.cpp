#include "actors/files/files.hpp"

#include "actors/clock/node_clock.hpp"
#include "actors/files/bot_access.hpp"
#include "actors/files/census_taker.hpp"
#include "actors/files/file_bucket.hpp"
#include "actors/files/sweep.hpp"
#include "actors/links/peering.hpp"
#include "actors/supervision/guard.hpp"
#include "messages/admin/service_status.hpp"
#include "storage/lmdb/damage.hpp"

#include <caf/all.hpp>

namespace signet {
struct file_job {
  file_service_handle::job work;
  std::string from{}; ///< without work: a frame of this node
  bytes frame{};
  link_credit_ptr credit{};
};
} // namespace signet

CAF_BEGIN_TYPE_ID_BLOCK(signet_files, first_custom_type_id + 900)
CAF_ADD_TYPE_ID(signet_files, (signet::file_job))
CAF_END_TYPE_ID_BLOCK(signet_files)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(signet::file_job)

namespace signet {
namespace {

constexpr std::chrono::milliseconds hurried_tick{1}, busy_tick{50}, idle_tick{1'000}, file_entry_timeout{5'000};

file_rules file_rules_from(const node_settings& settings) {
  const auto& said = settings.storage;
  return {settings.name, static_cast<std::uint64_t>(said.file_bytes_max),
          static_cast<std::uint64_t>(said.free_bytes_min), static_cast<unsigned>(said.free_percent_min),
          static_cast<std::uint32_t>(said.unnamed_file_s)};
}

using files_actor = caf::typed_actor<caf::reacts_to<file_job>,                          // file_service_handle
                                     caf::reacts_to<tick_atom>,                         // INTERNAL: every second
                                     caf::reacts_to<turn_atom>,                         // INTERNAL: while there is work
                                     caf::reacts_to<leadership>,                        // REPLICA
                                     caf::replies_to<status_asked>::with<std::string>>; // ADMIN

class files_state {
public:
  static inline const char* name = "files";
  explicit files_state(files_actor::pointer self) : self_{self} {}

  files_actor::behavior_type start(const file_services& services) {
    supervision::guard(self_);
    fail_stop_ = services.fail_stop;
    file_service_ports ports{services.disk, services.clock, {}, {}, [&clock = services.clock] { return clock.sure(); }};
    if (auto* peers = services.peers)
      ports.say = [peers](bytes_view frame, const std::string& node) { peers->say(aside::files, frame, node); };
    ports.propose = [this, replica = services.replica](bytes entry, bool from_reserve,
                                                       const std::function<void(ec)>& then) {
      self_->request(replica, file_entry_timeout, propose_entry{share(std::move(entry)), from_reserve, true})
          .then([this, then](const entry_result& applied) { guarded([&] { then(applied.code); }); },
                [this, then](const caf::error& why) { guarded([&] { then(from_caf(why).code); }); });
    };
    files_.emplace(services.settings.data, services.settings.encrypted_by);
    if (const auto synced = files_->sync_names(); !synced)
      fail_stop_(render(synced.error()));
    service_.emplace(*files_, file_rules_from(services.settings), std::move(ports));
    if (std::error_code none; services.settings.encrypted_by) // what a crash has left before it was encrypted
      std::filesystem::remove_all(lending_place(services.settings.data, false), none);
    bot_access_.emplace(*service_, *services.handle);
    scrub_.emplace(*files_, *service_,
                   static_cast<std::uint64_t>(services.settings.storage.look_through_every_s) * 1'000);
    bucket_.emplace(services.settings, *files_, *service_, *scrub_, [to = self_->address()](auto work) {
      caf::anon_send(caf::actor_cast<files_actor>(to), file_job{[work](file_service&, bot_file_access&) { work(); }});
    });
    service_->attach(*bucket_);
    sweep_.emplace(*files_, *service_, bucket_->cache);
    census_.emplace(*service_, *scrub_, bucket_->cleaner, services.handle->census);
    self_->send(services.replica, watch_atom_v, caf::actor_cast<caf::actor>(self_));
    self_->send(self_, tick_atom_v);
    return {[this](const file_job& job) {
              guarded([&] { job.work ? job.work(*service_, *bot_access_) : hear(job.from, job.frame); });
            },
            [this](tick_atom) {
              self_->delayed_send(self_, idle_tick, tick_atom_v);
              guarded([&] {
                bucket_->step();
                sweep_->step();
                scrub_->step(sweep_->stored_bytes());
                bot_access_->take_back();
              });
            },
            [this](turn_atom) {
              is_armed_ = false;
              guarded([&] {
                bucket_->step();
                service_->tick();
                sweep_->step();
                scrub_->step(sweep_->stored_bytes());
              });
            },
            [this](const leadership& now) { bucket_->link.set_leading(now.surely); },
            [this](status_asked) {
              file_sweep::counts found;
              std::optional<admin::file_bucket_status> bucket;
              guarded([&] {
                found = sweep_->count();
                bucket = bucket_->describe();
              });
              return to_json_text(admin::files_status{.count = found.files,
                                                      .size_bytes = found.size_bytes,
                                                      .missing = found.missing,
                                                      .full = !service_->has_room(0),
                                                      .scrubs = scrub_->passes(),
                                                      .bucket = bucket,
                                                      .ignored_location = bucket_->link.ignored_location()});
            }};
  }

private:
  void hear(const std::string& node, bytes_view raw) {
    if (const auto frame = file_frame::decode(raw)) {
      service_->hear(node, *frame);
      census_->hear(node, *frame);
      bucket_->release.hear(node, *frame);
      bucket_->uploads.hear(node, *frame);
    }
  }
  void guarded(const std::function<void()>& work) {
    try {
      work();
      census_->step();
    } catch (const storage::storage_failure& why) {
      storage::note_damage(why);
      fail_stop_(why.what());
    }
    const bool is_busy = !service_->is_idle() || sweep_->is_under_way() || scrub_->is_under_way() ||
                         scrub_->has_requests() || census_->is_under_way() || bucket_->is_under_way();
    if (is_busy && !std::exchange(is_armed_, true))
      self_->delayed_send(self_, scrub_->has_requests() ? hurried_tick : busy_tick, turn_atom_v);
  }

  files_actor::pointer self_;
  std::function<void(const std::string&)> fail_stop_;
  std::optional<storage::file_store> files_;
  std::optional<file_service> service_;
  std::optional<file_sweep> sweep_;
  std::optional<bot_file_access> bot_access_;
  std::optional<file_scrub> scrub_;
  std::optional<file_bucket> bucket_;
  std::optional<census_taker> census_;
  bool is_armed_ = false;
};

} // namespace

file_service_handle::file_service_handle(const node_settings& settings)
    : lent_in{lending_place(settings.data, settings.encrypted_by != nullptr)} {}

void file_service_handle::listen_to(peering& peers) const {
  peers.listen(aside::files, [this](const std::string& node, bytes_view frame, const link_credit_ptr& credit) {
    caf::anon_send(caf::actor_cast<files_actor>(current()), file_job{{}, node, to_bytes(frame), credit});
  });
}

caf::actor_addr file_service_handle::current() const {
  const std::lock_guard lock{mutex_};
  return actor_;
}

void file_service_handle::post(job what) const {
  caf::anon_send(caf::actor_cast<files_actor>(current()), file_job{std::move(what)});
}

void file_service_handle::wake() const {
  post([](file_service&, bot_file_access&) {});
}

storage::file_answer file_service_handle::judge(const storage::file_guard_request& question,
                                                const storage::environment& disk, steady_ms now) {
  auto out = census.judge(question, disk.read().count(storage::table::files::ref), now);
  if (census.wanted())
    wake();
  return out;
}

void file_service_handle::lead_to(caf::actor_addr actor) {
  const std::lock_guard lock{mutex_};
  actor_ = std::move(actor);
}

caf::actor spawn_files(caf::actor_system& system, const file_services& services) {
  auto out = system.spawn<caf::detached>([](files_actor::stateful_pointer<files_state> self,
                                            const file_services& with) { return self->state.start(with); },
                                         services);
  services.handle->lead_to(out.address());
  return caf::actor_cast<caf::actor>(out);
}

} // namespace signet
