#include "actors/bots/hosting/host_factory.hpp"

#include "actors/bots/sandbox/sandbox.hpp"
#include "actors/files/bot_access.hpp"
#include "messages/util/fnv1a.hpp"
#include "signet/turn_json.hpp"
#include "storage/views/read.hpp"

#include <spdlog/spdlog.h>
#include <system_error>
#include <unistd.h>

namespace signet {
namespace {

/// Empty if the bot gets no files.
std::string files_directory_of(const bot_services& services, const std::string& bot) {
  return services.files ? make_lending_directory(services.files->lent_in, bot).value_or("").string() : "";
}

} // namespace

result<const trusted_bot*> find_trusted_bot(const bot_services& services, const std::string& bot) {
  const auto found = services.trusted->find(bot);
  if (found == services.trusted->end())
    return fail(ec::configuration, "it is a trusted bot, but this node has not loaded its module; list it in "
                                   "node.trusted_bots on every node");
  return &found->second;
}

result<std::shared_ptr<const descriptor>> hold_program_of(const std::string& bot, bytes_view program) {
  auto held = hold_program(bot, program);
  if (!held)
    return fail(ec::io, "there is no memory for its program: " + std::generic_category().message(errno));
  return std::make_shared<const descriptor>(std::move(held));
}

host_program describe_process(const bot_services& services, const std::string& bot, const std::string& manifest,
                              std::shared_ptr<const descriptor> file) {
  return {.name = bot,
          .manifest = bots::read_manifest(manifest),
          .file = std::move(file),
          .launcher = services.launcher,
          .files = files_directory_of(services, bot),
          .memory_only = services.is_encrypted};
}

std::uint64_t hash_of_variables(std::string_view bot) {
  const auto prefix = variables_of(bot);
  std::uint64_t out = 0;
  for (char** each = environ; *each != nullptr; ++each)
    if (const std::string_view variable{*each}; variable.starts_with(prefix))
      out += fnv1a(variable); // their order does not matter
  return out;
}

void local_host::run(bots::turn_request request, std::chrono::milliseconds cpu_max) {
  if (!files_.empty())
    request.config.emplace(bots::files_setting, files_);
  host_->run(std::move(request), cpu_max);
}

result<local_host> host_factory::start(log_index release, bool braked, host_listener listener) {
  auto started = try_start(release, braked, std::move(listener));
  if (!started && started.error().code != ec::not_found) // a follower may be a moment behind
    spdlog::warn("bot_not_started bot={} reason=\"{}\"", name_, started.error().context);
  return started;
}

result<local_host> host_factory::try_start(log_index index, bool braked, host_listener listener) {
  const auto release = storage::find_release(services_.store->read(), bot_, index);
  if (!release)
    return fail(ec::not_found, "its release is not in the log");
  if (release->program.is_zero())
    return find_trusted_bot(services_, name_).transform([&](const trusted_bot* program) {
      return local_host{start_trusted_host(*program, std::move(listener)), files_directory_of(services_, name_)};
    });
  if (program_ != release->program) {
    const auto file = storage::read_program(services_.store->read(), release->program);
    if (!file)
      return fail(ec::not_found, "its program is not in the log");
    const auto held = hold_program_of(name_, *file);
    if (!held)
      return std::unexpected(held.error());
    program_file_ = *held;
    program_ = release->program;
  }
  spdlog::info("bot_host_started bot={} release={} program={}", name_, to_string(index), release->program.hex());
  auto program = describe_process(services_, name_, release->manifest, program_file_);
  program.braked = braked;
  const auto* files = program.files.empty() ? "" : sandbox_files_path;
  return local_host{start_process_host(std::move(program), std::move(listener)), files};
}

} // namespace signet
