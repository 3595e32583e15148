#include "tools/cli/bots/bot_deploy_command.hpp"

#include "actors/bots/sandbox/program_archive.hpp"
#include "messages/entries/entries.hpp"
#include "signet/turn_json.hpp"
#include "tools/cli/bots/bot_commands.hpp"
#include "tools/cli/bots/bot_directory.hpp"
#include "tools/cli/bots/bot_program.hpp"
#include "tools/cli/bots/bot_start_check.hpp"
#include "tools/cli/client_library.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <iostream>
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
result<std::optional<owner_key>> find_owner(const bot_flags& flags, const common_flags& common) {
  if (flags.as.empty())
    return std::optional<owner_key>{};
  auto picture = ask_status(flags.data);
  if (!picture)
    return tl::make_unexpected(picture.error());
  const auto cluster = cluster_id::parse(picture->cluster);
  const auto at = home::find(common.home);
  auto who = at.load(flags.as);
  if (!who || !cluster)
    return tl::make_unexpected(who ? error{ec::malformed, "the node names no cluster"} : who.error());
  auto key = at.load_key(*who, key_purpose::sign);
  if (!key)
    return tl::make_unexpected(key.error());
  return owner_key{*cluster, std::move(*key)};
}

/// Sets the release of a bot. Each change has a step number, and is retried if this node has not applied the latest one
/// yet. `content` returns what the owner signs for a step.
template <class Request>
result<node_answer<admin::bots::applied>>
set_release(const bot_flags& flags, const admin::endpoint<Request, admin::bots::applied>& to, Request request,
            const std::optional<owner_key>& owner,
            const std::function<bytes(const cluster_id&, std::uint64_t)>& content) {
  for (int tries = 0;; ++tries, std::this_thread::sleep_for(100ms)) {
    if (owner) {
      const auto shown = ask(flags, admin::bots::show);
      const auto step = (shown ? shown->step : 0) + 1;
      request.owner = admin::bots::owner_signature{
          .step = step,
          .signer = owner->key.public_half().hex(),
          .signature = owner->key.sign(label::deployment, content(owner->cluster, step)).hex()};
    }
    auto done = ask(flags, to, request);
    if (done || done.error().code != ec::version_conflict || tries == 20)
      return done;
  }
}

/// Repeating a part is harmless, because programs are named by their content.
status upload(const bot_flags& flags, const digest& program, bytes_view file) {
  for (std::size_t part = 0, at = 0; at < file.size(); ++part, at += program_part_bytes) {
    const auto data = file.subspan(at, std::min(program_part_bytes, file.size() - at));
    const admin::bots::store_request what{.program = program.hex(),
                                          .size = file.size(),
                                          .part = static_cast<std::uint32_t>(part),
                                          .data = to_base64url(data)};
    if (auto stored = ask_node(flags.data, admin::bots::store, what); !stored)
      return tl::make_unexpected(stored.error());
  }
  return {};
}

/// Any node may come to run a bot, so all of them must be able to unpack it.
status check_archives_supported(const bot_flags& flags) {
  std::uint64_t level = 0;
  for (int tries = 0; tries < 20;
       ++tries, std::this_thread::sleep_for(100ms)) { // a new cluster raises its level in a moment
    const auto picture = ask_status(flags.data);
    if (!picture)
      return tl::make_unexpected(picture.error());
    level = picture->replica.values.level;
    if (level >= level_of_program_archives)
      return {};
  }
  return fail(ec::configuration, "cannot deploy " + flags.file + ": it needs cluster feature level " +
                                     std::to_string(level_of_program_archives) + ", and this cluster is at level " +
                                     std::to_string(std::max<std::uint64_t>(level, 1)) +
                                     ". Upgrade every node first; signet cluster status shows the level of each");
}

void warn_of_missing_kinds(const bot_flags& flags, const admin::bots::applied& done) {
  for (const auto& kind : done.missing_kinds)
    std::cerr
        << "signet: warning: this release has no actor kind \"" << harmless(kind)
        << "\", which pinned invocations, pending mail or timers may still need; such work becomes a dead letter. "
           "Deploy a release that keeps the kind, or see: signet bot releases "
        << flags.bot << "\n";
}

void print_how_to_choose_release(const bot_flags& flags) {
  std::cout << "  next:  deploy a working program, or choose a release from signet bot releases " << flags.bot
            << " and run: signet bot rollback " << flags.bot << " --release N\n";
}

} // namespace

int of_bots::deploy(bot_flags flags, const common_flags& common) {
  auto file = read_program_file(flags.file);
  if (!file)
    return report(file.error(), common);
  auto manifest = describe_program(flags.file);
  if (!manifest)
    return report(manifest.error(), common);
  if (auto supported = is_program_archive(*file) ? check_archives_supported(flags) : status{}; !supported)
    return report(supported.error(), common);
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
  const admin::bots::deploy_request request{
      .program = program.hex(), .manifest = what.manifest, .allow_network = flags.allow_network};
  const auto owner = find_owner(flags, common);
  if (!owner)
    return report(owner.error(), common);
  const auto submit = [&] {
    return set_release(flags, admin::bots::deploy, request, *owner, [&](const cluster_id& cluster, std::uint64_t step) {
      what.step = step;
      return deployment_content(cluster, what);
    });
  };
  const auto before = ask(flags, admin::bots::show);
  auto done = submit();
  if (!done && done.error().code == ec::not_found) { // the cluster does not have this program yet
    if (auto sent = upload(flags, program, *file); !sent)
      return report(sent.error(), common);
    done = submit();
  }
  if (!done)
    return report(done.error(), common);
  warn_of_missing_kinds(flags, *done);
  if (const auto source = find_uncompiled_source(flags.file))
    std::cerr << "signet: warning: " << harmless(source->string())
              << " has changed since the last build, so this release lacks that change. "
                 "Run npm run build, and deploy again\n";
  const auto release = done->release.value_or(0);
  const auto identity = harmless(done->bot.value_or(""));
  const auto start = check_start(flags, release);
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
           {"checked", start.is_checked},
           {"trouble", start.trouble}});
    return start.exit_code();
  }
  std::cout << flags.bot << " is deployed as release " << release << "  program " << program.hex().substr(0, 16)
            << "\n  identity " << identity << "\n";
  print_start_problem(flags, start);
  if (start.trouble.empty())
    std::cout << "  next:  signet send --as NAME --to " << alias << " \"hello\"   signet bot tail " << flags.bot
              << "\n";
  else if (before && before->release != release && !has_process_failed(*before))
    std::cout << "  to return to the release that ran before:  signet bot rollback " << flags.bot << " --release "
              << before->release << "\n";
  else if (before)
    print_how_to_choose_release(flags);
  return start.exit_code();
}

int of_bots::rollback(bot_flags flags, const common_flags& common) {
  const auto owner = find_owner(flags, common);
  if (!owner)
    return report(owner.error(), common);
  if (flags.release == 0 && *owner) // the signature covers the release number
    if (const auto shown = ask(flags, admin::bots::show))
      flags.release = shown->before;
  const auto said = set_release(flags, admin::bots::release, {.index = flags.release}, *owner,
                                [&](const cluster_id& cluster, std::uint64_t step) {
                                  return rollback_content(cluster, flags.bot, step, log_index{flags.release});
                                });
  if (!said)
    return report(said.error(), common);
  warn_of_missing_kinds(flags, *said);
  const auto release = said->release.value_or(0);
  const auto start = check_start(flags, release);
  if (common.json) {
    auto result = said->raw;
    result["checked"] = start.is_checked;
    result["trouble"] = start.trouble;
    print(result);
    return start.exit_code();
  }
  std::cout << flags.bot << " runs release " << release << " again\n";
  print_start_problem(flags, start);
  if (!start.trouble.empty())
    print_how_to_choose_release(flags);
  return start.exit_code();
}

int deploy_bot(const std::filesystem::path& data, const std::string& file, const std::string& as,
               const common_flags& common) {
  bot_flags flags;
  flags.data = data.string();
  flags.file = file;
  flags.as = as;
  flags.allow_network = flags.changed_fields = flags.is_trial = true; // developers try their own programs
  return deploy(std::move(flags), common);
}

} // namespace signet::cli
