#pragma once
// Starts hosts of one bot on this node, from the releases in this node's store.

#include "actors/bots/hosting/bot_services.hpp"
#include "actors/bots/process/host.hpp"

namespace signet {

/// A host on this node. Destroying it ends whatever it runs.
class local_host {
public:
  /// `files` is the path under which the program sees the directory of its files; empty: it has none.
  local_host(std::unique_ptr<bot_host> host, std::string files) : host_{std::move(host)}, files_{std::move(files)} {}
  /// As bot_host::run. The caller has put the bot's settings into the request, and this adds the directory of files.
  void run(bots::turn_request request, std::chrono::milliseconds cpu_max = {});
  void answer_checkpoint(std::uint64_t run, bool is_durable) { host_->answer_checkpoint(run, is_durable); }
  bool is_loading() const { return host_->is_loading(); }

private:
  std::unique_ptr<bot_host> host_;
  std::string files_;
};

/// Of the environment variables that this node passes to the bot. Turns are spread only over nodes that agree in it.
std::uint64_t hash_of_variables(std::string_view bot);

/// Errors: configuration, with a sentence for the operator.
result<const trusted_bot*> find_trusted_bot(const bot_services& services, const std::string& bot);
/// As hold_program(). Errors: io.
result<std::shared_ptr<const descriptor>> hold_program_of(const std::string& bot, bytes_view program);
/// How this node runs a program of the bot.
host_program describe_process(const bot_services& services, const std::string& bot, const std::string& manifest,
                              std::shared_ptr<const descriptor> file);

/// For one thread. `services` outlives it.
class host_factory {
public:
  host_factory(const bot_services& services, std::string bot_name, permalink bot)
      : services_{services}, name_{std::move(bot_name)}, bot_{bot} {}

  /// The context of an error is a sentence for the operator. not_found: this node's store lacks the release or its
  /// program. May throw storage_failure. `braked` as in host_program.
  result<local_host> start(log_index release, bool braked, host_listener listener);

private:
  result<local_host> try_start(log_index release, bool braked, host_listener listener);

  const bot_services& services_;
  std::string name_;
  permalink bot_;
  digest program_{}; // what program_file_ holds; processes start often when a bot is faulty
  std::shared_ptr<const descriptor> program_file_;
};

} // namespace signet
