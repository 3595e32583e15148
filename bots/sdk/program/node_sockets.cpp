#include "program/node_sockets.hpp"

#include "checkpoint_lines.hpp"
#include "row_lines.hpp"

#include <cstdlib>

namespace signet::bots {
namespace {

int find_socket(const char* variable) {
  const char* number = std::getenv(variable);
  return number != nullptr ? static_cast<int>(std::strtol(number, nullptr, 10)) : -1;
}

} // namespace

row_client::row_client() : socket_{find_socket(rows_variable)} {}

bool row_client::read(turn_request& request, const rows_wanted& wanted) {
  turn_result asked;
  asked.id = request.id;
  asked.read = wanted;
  const std::lock_guard lock{mutex_};
  if (!std::exchange(is_usable_, false)) // after an interrupted exchange, the next answer would be the wrong one
    return false;
  write_line(socket_, to_line(asked, request));
  const auto answer = answers_.next();
  is_usable_ = answer.has_value();
  if (!answer || *answer == read_declined)
    return false;
  request.rows.push_back(read_range(*answer));
  return true;
}

checkpoint_client::checkpoint_client() : socket_{find_socket(checkpoints_variable)} {}

bool checkpoint_client::record(const turn_request& request, const outside_call& result) {
  if (const std::lock_guard lock{mutex_}; !is_usable_)
    return false;
  turn_result asked;
  asked.id = request.id;
  asked.outside = {result};
  {
    const std::lock_guard lock{writing_};
    write_line(socket_, to_line(asked, request));
  }
  std::unique_lock lock{mutex_};
  while (is_usable_ && !answers_.contains(request.id))
    if (has_reader_)
      changed_.wait(lock);
    else
      read_answer(lock);
  const auto answer = answers_.extract(request.id);
  return answer && answer.mapped();
}

void checkpoint_client::read_answer(std::unique_lock<std::mutex>& lock) {
  has_reader_ = true;
  lock.unlock();
  std::optional<checkpoint_answer> answer;
  try {
    answer = read_checkpoint_answer(lines_.next().value_or(""));
  } catch (const std::exception&) {
    answer.reset(); // the node has closed the socket
  }
  lock.lock();
  has_reader_ = false;
  is_usable_ = answer.has_value();
  changed_.notify_all();
  if (answer)
    answers_.emplace(answer->id, answer->is_durable);
}

} // namespace signet::bots
