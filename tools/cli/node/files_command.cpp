// signet cluster files: has every node verify its copies, and says which files lack a majority or any copy. It also
// moves files into a bucket and back.

#include "messages/admin/files.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/commands.hpp"

#include <iostream>
#include <thread>

namespace signet::cli {
namespace {

struct files_flags {
  std::string data = "signet-data", token, location;
  bool abandons = false;
};

result<node_answer<admin::files::census_answer>> verify_all_copies(const files_flags& flags) {
  const auto& endpoint = flags.abandons        ? admin::files::abandon
                         : flags.token.empty() ? admin::files::census
                                               : admin::files::accept_loss;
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
  if (said.in_bucket > 0)
    std::cout << "  in the bucket  " << said.in_bucket << "\n";
  if (!said.bucket_problem.empty())
    std::cout << paint(colour::red, "the bucket could not be checked: " + harmless(said.bucket_problem)) << "\n";
  bool all_answered = true;
  for (const auto& each : said.nodes) {
    all_answered = all_answered && each.answered;
    std::cout << "  " << harmless(each.node) << "  "
              << (each.answered ? std::to_string(each.verified) + " verified" : paint(colour::red, "does not answer"))
              << (each.answered && said.in_bucket > 0 ? ", not counting cached files" : "") << "\n";
  }
  const auto& lost = said.without_copy;
  if (said.without_majority.count != lost.count)
    print_file_set(said.without_majority, "without verified copies on a majority of the voters");
  print_file_set(lost, "without a good copy on any node that answers");
  if (!said.bucket_problem.empty())
    std::cout << "next:  signet status\n";
  else if (said.without_majority.count == 0)
    std::cout << paint(colour::green, std::string{"every file "} + (said.in_bucket > 0 ? "is in the bucket or " : "") +
                                          "has verified copies on a majority of the voters")
              << "\n";
  else if (lost.count == 0 || !all_answered)
    std::cout << "next:  start the nodes that do not answer and free space on full disks; nodes fetch missing files "
                 "automatically\n";
  else
    std::cout
        << "next:  restore them from a backup (docs/operate/files.md), or record them as lost: signet cluster files "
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
  const auto& found = said->found;
  if (const auto& listed = found.without_majority; common.json && listed.count > listed.files.size())
    std::cerr << "signet: not all files are shown; repair or give up these, and repeat the command for the rest\n";
  const bool is_good = flags.token.empty() ? found.without_majority.count == 0 && found.bucket_problem.empty()
                                           : said->loss.remaining == 0;
  return is_good ? exit_good : exit_refused;
}

int abandon_bucket(const files_flags& flags, const common_flags& common) {
  const auto said = verify_all_copies(flags);
  if (!said)
    return report(said.error(), common);
  if (common.json)
    print(said->raw);
  else
    std::cout
        << "the cluster no longer uses " << harmless(said->left.abandoned) << "; " << files_text(said->left.files_lost)
        << " recorded as lost.\nObjects may remain there, and retention and erasure no longer delete them. Delete "
           "them yourself, unless another cluster uses them.\n";
  return exit_good;
}

int move_files(const files_flags& flags, const common_flags& common) {
  const auto said = ask_node(flags.data, admin::files::move, {.location = flags.location});
  if (!said)
    return report(said.error(), common);
  if (common.json)
    print(said->raw);
  else
    std::cout << "new files are now stored "
              << (said->location == "local" ? "on the nodes' disks" : "in " + harmless(said->location))
              << "; existing files move there in the background, and signet status shows how many are left\n";
  return exit_good;
}

} // namespace

void add_files_command(CLI::App& cluster, invocation& call) {
  const auto flags = std::make_shared<files_flags>();
  auto* command = cluster.add_subcommand(
      "files",
      "Verify the file attachments; exit with 1 unless each is intact on a majority of the voters, or is listed "
      "in the bucket with the right size");
  add_data_of_running_node(*command, flags->data);
  auto* accept =
      command
          ->add_option("--accept-file-loss", flags->token,
                       "Record the files that have no good copy as lost; a run without this option prints TOKEN")
          ->option_text("TOKEN");
  auto* move =
      command
          ->add_option("--move-to", flags->location,
                       "Keep the files in s3://BUCKET/PREFIX from now on, or with \"local\" on the disk of every node")
          ->option_text("LOCATION")
          ->excludes(accept);
  command
      ->add_flag("--abandon-bucket", flags->abandons,
                 "After --move-to local: forget a bucket that is lost, locked or another owner's; its objects remain")
      ->excludes(move);
  add_json(*command, call);
  example(*command, "signet cluster files --data signet-data");
  command->callback([flags, move, &call] {
    const auto run = flags->abandons ? abandon_bucket : move->count() > 0 ? move_files : check_files;
    call.code = run(*flags, call.flags);
  });
}

} // namespace signet::cli
