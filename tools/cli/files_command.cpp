// signet cluster files: has every node verify its copies, and says which files lack a majority or any copy.

#include "messages/admin/files.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/commands.hpp"

#include <iostream>
#include <thread>

namespace signet::cli {
namespace {

struct files_flags {
  std::string data = "signet-data", token;
};

std::string files_text(std::uint64_t count) { return std::to_string(count) + (count == 1 ? " file" : " files"); }

result<node_answer<admin::files::census_answer>> verify_all_copies(const files_flags& flags) {
  const auto& endpoint = flags.token.empty() ? admin::files::census : admin::files::accept_loss;
  admin::files::census_request request{.token = flags.token};
  auto said = ask_node(flags.data, endpoint, request);
  for (int polls = 1; said && !said->done; ++polls) {
    if (polls % 50 == 0)
      std::cerr << "signet: the nodes are verifying their copies; " << said->progress.files_done << " files are done\n";
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
    request.since = said->progress.since;
    said = ask_node(flags.data, endpoint, request);
  }
  return said;
}

void print_file_set(const admin::files::file_set& files, const char* what) {
  constexpr std::size_t listed_max = 20;
  const auto& named = files.files;
  if (named.empty())
    return;
  std::cout << paint(colour::red, files_text(files.count) + " " + what) << "\n";
  for (std::size_t i = 0; i < std::min(named.size(), listed_max); ++i)
    std::cout << "  " << named[i].file << "  " << named[i].size_bytes << " bytes  from " << named[i].owner << "\n";
  if (files.count > listed_max)
    std::cout << "  and more; --json lists up to 1000\n";
}

void print_census(const admin::files::census_result& said) {
  std::cout << files_text(said.files) << "\n";
  bool all_answered = true;
  for (const auto& each : said.nodes) {
    all_answered = all_answered && each.answered;
    std::cout << "  " << harmless(each.node) << "  "
              << (each.answered ? std::to_string(each.verified) + " verified" : paint(colour::red, "does not answer"))
              << "\n";
  }
  const auto& lost = said.without_copy;
  if (said.without_majority.count != lost.count)
    print_file_set(said.without_majority, "without verified copies on a majority of the voters");
  print_file_set(lost, "without a good copy on any node that answers");
  if (said.without_majority.count == 0)
    std::cout << paint(colour::green, "every file has verified copies on a majority of the voters") << "\n";
  else if (lost.count == 0 || !all_answered)
    std::cout << "next:  start the nodes that do not answer and free space on full disks; nodes fetch missing files "
                 "automatically\n";
  else
    std::cout << "next:  restore them from a backup (docs/files.md), or record them as lost: signet cluster files "
                 "--accept-file-loss "
              << lost.token << "\n";
}

int check_files(const files_flags& flags, const common_flags& common) {
  const auto said = verify_all_copies(flags);
  if (!said)
    return report(said.error(), common);
  if (common.json)
    print(said->raw);
  else if (flags.token.empty())
    print_census(said->found);
  else
    std::cout << files_text(said->loss.recorded) << " recorded as lost; " << said->loss.remaining
              << " more without a copy\n";
  return (flags.token.empty() ? said->found.without_majority.count : said->loss.remaining) == 0 ? exit_good
                                                                                                : exit_refused;
}

} // namespace

void add_files_command(CLI::App& cluster, invocation& call) {
  const auto flags = std::make_shared<files_flags>();
  auto* command = cluster.add_subcommand(
      "files", "Verify the file attachments on every node; exit with 1 unless each is on a majority of the voters");
  add_data_of_running_node(*command, flags->data);
  command
      ->add_option("--accept-file-loss", flags->token,
                   "Record the files that have no good copy as lost; a run without this option prints TOKEN")
      ->option_text("TOKEN");
  add_json(*command, call);
  example(*command, "signet cluster files --data signet-data");
  command->callback([flags, &call] { call.code = check_files(*flags, call.flags); });
}

} // namespace signet::cli
