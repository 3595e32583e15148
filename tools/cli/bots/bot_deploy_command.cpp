#include "tools/cli/bots/bot_deploy_command.hpp"

#include "messages/entries/entries.hpp"
#include "signet/turn_json.hpp"
#include "tools/cli/bots/bot_commands.hpp"
#include "tools/cli/bots/bot_directory.hpp"
#include "tools/cli/bots/bot_program.hpp"
#include "tools/cli/bots/client_access_output.hpp"
#include "tools/cli/bots/pinned_invocations.hpp"
#include "tools/cli/client_library.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <iostream>
#include <set>
#include <thread>

namespace signet::cli {
namespace {
using namespace std::chrono_literals;
using namespace of_bots;

/// The owner who signs a deployment. Without one, the node signs for the operator.
struct owner_key {
  cluster_id cluster;
  signing_key key;
};

/// The holder of a grant signs only for a bot that it owns.
result<bool> signs_as_owner(const bot_flags& flags) {
  if (!flags.remote)
    return !flags.as.empty();
  const auto shown = ask(flags, admin::bots::show);
  if (!shown && shown.error().code != ec::not_found)
    return std::unexpected(shown.error());
  return shown && shown->owner == flags.remote->who().hex();
}

result<std::optional<owner_key>> find_owner(const bot_flags& flags, const common_flags& common) {
  if (const auto signs = signs_as_owner(flags); !signs || !*signs)
    return signs.transform([](bool) { return std::optional<owner_key>{}; });
  const auto named = flags.remote ? flags.remote->cluster().hex()
                                  : ask_status(flags.data).transform([](const auto& node) { return node.cluster; });
  if (!named)
    return std::unexpected(named.error());
  const auto cluster = cluster_id::parse(*named);
  const auto at = home::find(common.home);
  auto who = at.load(flags.as);
  if (!who || !cluster)
    return std::unexpected(who ? error{ec::malformed, "the node names no cluster"} : who.error());
  auto key = at.load_key(*who, key_purpose::sign);
  if (!key)
    return std::unexpected(key.error());
  return owner_key{*cluster, std::move(*key)};
}

/// Each change of a bot's release has a step number, and is retried if this node has not applied the latest one yet.
template <class Attempt>
auto retry_on_conflict(const Attempt& attempt) {
  for (int tries = 0;; ++tries, std::this_thread::sleep_for(100ms)) {
    auto done = attempt();
    if (done || done.error().code != ec::version_conflict || tries == 20)
      return done;
  }
}

admin::bots::owner_signature sign_step(const owner_key& owner, std::uint64_t step, bytes_view content) {
  return {.step = step,
          .signer = owner.key.public_half().hex(),
          .signature = owner.key.sign(label::deployment, content).hex()};
}

/// Repeating a part is harmless, because programs are named by their content.
status upload(const bot_flags& flags, const digest& program, bytes_view file) {
  for (std::size_t part = 0, at = 0; at < file.size(); ++part, at += program_part_bytes) {
    const auto data = file.subspan(at, std::min(program_part_bytes, file.size() - at));
    const admin::bots::store_request what{.program = program.hex(),
                                          .size = file.size(),
                                          .part = static_cast<std::uint32_t>(part),
                                          .data = to_base64url(data)};
    if (auto stored = ask(flags, admin::bots::store, what); !stored)
      return std::unexpected(stored.error());
  }
  return {};
}

void warn_of_missing_kinds(const bot_flags& flags, const admin::bots::applied& done) {
  for (const auto& kind : done.missing_kinds)
    std::cerr
        << "signet: warning: this release has no actor kind \"" << harmless(kind)
        << "\", which pinned invocations, pending mail or timers may still need; such work becomes a dead letter. "
           "Deploy a release that keeps the kind, or see: signet bot releases "
        << flags.bot << "\n";
}

void warn_if_unchecked(const admin::bots::applied& done) {
  if (!done.checked)
    std::cerr << "signet: warning: this node runs an older version of Signet, and has not checked that the release "
                 "loads; see signet bot tail\n";
}

/// For the error of a deployment or a rollback.
int report_unchanged(error why, const bot_flags& flags, common_flags common) {
  if (why.code != ec::unavailable)
    return report(why, common);
  if (std::exchange(common.json, false))
    print({{"error", name(why.code)}, {"context", why.context}, {"checked", true}, {"trouble", why.context}});
  why.context += "\nNothing was changed. Fix the cause, and deploy " + flags.bot + " again";
  return report(why, common);
}

/// The newest release before `current` that is neither rolled back nor among the `skipped`. 0 if there is none.
result<std::uint64_t> find_earlier_release(const bot_flags& flags, std::uint64_t current,
                                           const std::set<std::uint64_t>& skipped) {
  return ask(flags, admin::bots::releases).transform([&](const auto& releases) {
    std::uint64_t newest = 0;
    for (const auto& each : releases)
      if (each.release < current && !each.rolled_back && !skipped.contains(each.release))
        newest = std::max(newest, each.release);
    return newest;
  });
}

result<bots::program_manifest> find_manifest(const bot_flags& flags, std::uint64_t release) {
  return ask(flags, admin::bots::releases).and_then([&](const auto& releases) -> result<bots::program_manifest> {
    for (const auto& each : releases)
      if (each.release == release && each.deployed.is_present)
        return bots::read_manifest(each.deployed.manifest.text);
    return fail(ec::not_found, "release " + std::to_string(release));
  });
}

/// The node refuses a release that it does not have.
status check_reopens_nothing(const bot_flags& flags, std::uint64_t current, std::uint64_t target) {
  const auto now = find_manifest(flags, current), then = find_manifest(flags, target);
  if (const auto& failed = now ? then : now; !failed)
    return failed.error().code == ec::not_found ? status{} : std::unexpected(failed.error());
  std::string entries;
  for (const auto& entry : find_reopened_entries(*now, *then))
    entries += (entries.empty() ? "" : ", ") + harmless(entry);
  if (entries.empty() || flags.may_reopen)
    return {};
  return fail_explained(ec::configuration, "release " + std::to_string(target) + " opens " + entries +
                                               " to clients whom the current release refuses, so nothing was changed. "
                                               "Deploy its code with the current open_to_clients, or add --reopen");
}

/// Selects `flags.release`, or else the newest earlier release that loads. `left`: the release that ran before.
result<node_answer<admin::bots::applied>> roll_back(const bot_flags& flags, const std::optional<owner_key>& owner,
                                                    std::set<std::uint64_t>& skipped, std::uint64_t& left) {
  const auto shown = ask(flags, admin::bots::show);
  if (!shown)
    return std::unexpected(shown.error());
  left = shown->release;
  const auto step = shown->step + 1; // so that a choice from an outdated list is refused
  for (;;) {
    const auto target = flags.release != 0 ? flags.release : find_earlier_release(flags, shown->release, skipped);
    if (!target)
      return std::unexpected(target.error());
    if (*target == 0 && skipped.empty())
      return fail(ec::not_found,
                  "an earlier release that was not rolled back itself; see: signet bot releases " + flags.bot);
    if (*target == 0)
      return fail_explained(ec::unavailable, "none of the earlier releases of " + flags.bot + " loads");
    if (const auto safe = check_reopens_nothing(flags, shown->release, *target); !safe)
      return std::unexpected(safe.error());
    admin::bots::release_request request{.index = *target};
    request.owner = owner
                        ? sign_step(*owner, step, rollback_content(owner->cluster, flags.bot, step, log_index{*target}))
                        : admin::bots::owner_signature{.step = step};
    auto done = ask_until_loaded(flags, admin::bots::release, request);
    if (done || done.error().code != ec::unavailable || flags.release != 0)
      return done;
    std::cerr << "signet: warning: release " << *target << " is skipped, because " << error_text(done.error()) << "\n";
    skipped.insert(*target);
  }
}

/// Nothing: no invocation is pinned to the release `left`.
std::optional<move_outcome> move_after_rollback(const bot_flags& flags, std::uint64_t left, std::uint64_t target) {
  auto outcome = move_pinned(flags, {.index = target, .from = left});
  if (outcome.failure && outcome.failure->code == ec::not_found)
    return std::nullopt;
  report_refused_moves(outcome);
  outcome.release = target;
  return outcome;
}

void warn_of_newer_states(const bot_flags& flags, std::uint64_t left, const bots::program_manifest& now) {
  const auto before = find_manifest(flags, left).value_or(bots::program_manifest{});
  for (const auto& [kind, version] : before.state_versions)
    if (now.state_version_of(kind) < version)
      std::cerr << "signet: warning: this release cannot read the states of version " << version << " that the kind "
                << harmless(kind) << " may have stored, so those actors will fail. Deploy a release with that version, "
                << "or repair them with signet actor set\n";
}

void print_pins_after_deployment(const bot_flags& flags) {
  std::uint64_t pinned = 0;
  for (const auto& each : find_other_pins(flags).value_or(std::vector<admin::bots::release_entry>{}))
    pinned += each.pinned;
  if (pinned > 0)
    std::cout << "  pinned invocations that stay on earlier releases: " << pinned << "; to move them: signet bot move "
              << flags.bot << " --all\n";
}

nlohmann::json json_of_rollback(const node_answer<admin::bots::applied>& done, const std::optional<move_outcome>& moved,
                                const std::vector<admin::bots::release_entry>& staying) {
  auto out = done.raw;
  out["checked"] = done.checked.value_or(false);
  out["trouble"] = "";
  if (moved)
    out.update(json_of_move(*moved));
  for (const auto& each : staying)
    out["staying"].push_back({{"release", each.release}, {"pinned", each.pinned}});
  return out;
}

} // namespace

int of_bots::deploy(bot_flags flags, const common_flags& common) {
  auto file = read_program_file(flags.file);
  if (!file)
    return report(file.error(), common);
  auto manifest = describe_program(flags.file);
  if (!manifest)
    return report(manifest.error(), common);
  const auto program = hash(label::program, *file);
  flags.bot = manifest->name;
  if (const auto runs = flags.changed_fields ? fail(ec::not_found) : load_program(flags))
    if (const auto field = find_changed_field(*runs, *file))
      return report({ec::configuration,
                     *field + ", so the stored state would be misread. Give the new field a new number; if it was only "
                              "renamed, deploy with --changed-fields"},
                    common);

  bot_deployment what;
  what.name = manifest->name;
  what.program = program;
  what.manifest = bots::to_text(*manifest);
  admin::bots::deploy_request request{
      .program = program.hex(), .manifest = what.manifest, .allow_network = flags.allow_network};
  const auto owner = find_owner(flags, common);
  if (!owner)
    return report(owner.error(), common);
  const auto submit = [&] {
    if (const auto& signer = *owner) {
      const auto shown = ask(flags, admin::bots::show);
      what.step = (shown ? shown->step : 0) + 1;
      request.owner = sign_step(*signer, what.step, deployment_content(signer->cluster, what));
    }
    return ask_until_loaded(flags, admin::bots::deploy, request);
  };
  auto done = retry_on_conflict(submit);
  if (!done && done.error().code == ec::not_found) { // the cluster does not have this program yet
    if (auto sent = upload(flags, program, *file); !sent)
      return report(sent.error(), common);
    done = retry_on_conflict(submit);
  }
  if (!done)
    return report_unchanged(done.error(), flags, common);
  warn_if_unchecked(*done);
  warn_of_missing_kinds(flags, *done);
  if (const auto source = find_uncompiled_source(flags.file))
    std::cerr << "signet: warning: " << harmless(source->string())
              << " has changed since the last build, so this release lacks that change. "
                 "Run npm run build, and deploy again\n";
  const auto release = done->release.value_or(0);
  const auto identity = harmless(done->bot.value_or(""));
  const auto who = permalink::parse(identity);
  const auto where = home::find(common.home);
  const auto named_before = where.resolve(flags.bot);
  auto alias = who && flags.is_trial ? where.offer_alias(flags.bot, *who) : flags.bot;
  if (who && !flags.is_trial && !where.set_alias(flags.bot, *who)) // so that --to NAME works here
    alias = who->hex();
  else if (who && !flags.is_trial && named_before && *named_before != *who)
    std::cerr << "signet: warning: in this home, " << flags.bot << " now names the bot and no longer "
              << named_before->hex() << "\n";
  if (common.json) {
    print({{"bot", flags.bot},
           {"identity", identity},
           {"release", release},
           {"program", program.hex()},
           {"open_to_clients", manifest->open_to_clients},
           {"unbound_clients", find_unbound_clients(flags, *manifest)},
           {"checked", done->checked.value_or(false)},
           {"trouble", ""}});
    return exit_good;
  }
  std::cout << flags.bot << " is deployed as release " << release << "  program " << program.hex().substr(0, 16)
            << "\n  identity " << identity << "\n";
  if (!flags.is_trial)
    print_client_access(flags, *manifest);
  print_pins_after_deployment(flags);
  if (!flags.is_trial || !is_open_to_clients(*manifest))
    std::cout << "  next:  signet send --as NAME --to " << alias << " \"hello\"   signet bot tail " << flags.bot
              << "\n";
  return exit_good;
}

int of_bots::rollback(bot_flags flags, const common_flags& common) {
  const auto owner = find_owner(flags, common);
  if (!owner)
    return report(owner.error(), common);
  std::set<std::uint64_t> skipped;
  std::uint64_t left = 0;
  const auto said = retry_on_conflict([&] { return roll_back(flags, *owner, skipped, left); });
  if (!said)
    return report_unchanged(said.error(), flags, common);
  warn_if_unchecked(*said);
  warn_of_missing_kinds(flags, *said);
  const auto release = said->release.value_or(0);
  const auto manifest = find_manifest(flags, release);
  if (manifest)
    warn_of_newer_states(flags, left, *manifest);
  const auto moved = flags.moves ? move_after_rollback(flags, left, release) : std::nullopt;
  const auto pins = find_other_pins(flags);
  const auto staying = pins.value_or(std::vector<admin::bots::release_entry>{});
  if (common.json) {
    print(json_of_rollback(*said, moved, staying));
  } else {
    std::cout << flags.bot << " runs release " << release << " again\n";
    if (manifest)
      print_client_access(flags, *manifest);
    if (moved)
      print_moved(*moved);
    for (const auto& each : staying)
      print_staying(flags, each);
  }
  if (!pins)
    std::cerr << "signet: warning: cannot tell which invocations stay on other releases; see: signet bot releases "
              << flags.bot << "\n";
  if (moved && moved->failure)
    return report(*moved->failure, common);
  return moved && !moved->refused.empty() ? exit_refused : exit_good;
}

} // namespace signet::cli
