#include "actors/admin/program_uploads.hpp"

#include "messages/envelope/labels.hpp"
#include "storage/tables/tables.hpp"

#include <algorithm>

namespace signet {
namespace {

constexpr std::uint32_t uploaded_parts_max = 4 * program_parts_of(program_bytes_max);
constexpr std::uint64_t upload_abandoned_ms = 60'000;

bool has_valid_size(const program_part& part) {
  return part.size_bytes <= program_bytes_max && part.part < program_parts_of(part.size_bytes) &&
         part.data.size() == std::min(program_part_bytes, part.size_bytes - part.part * program_part_bytes);
}

} // namespace

status program_uploads::add(const program_part& part, steady_ms now) {
  if (!has_valid_size(part))
    return fail(ec::configuration, "a program has at most " + std::to_string(program_bytes_max) +
                                       " bytes, and each of its chunks but the last has " +
                                       std::to_string(program_part_bytes));
  const std::lock_guard lock{mutex_};
  if (const auto found = uploads_.find(part.program);
      found == uploads_.end() || found->second.size_bytes != part.size_bytes) {
    make_space(part.size_bytes);
    uploads_[part.program] = {.size_bytes = part.size_bytes};
  }
  auto& into = uploads_.at(part.program);
  into.parts[part.part] = part.data;
  into.last_used = now;
  return {};
}

void program_uploads::make_space(std::uint64_t size_bytes) {
  auto parts = program_parts_of(size_bytes);
  for (const auto& [program, each] : uploads_)
    parts += program_parts_of(each.size_bytes);
  while (parts > uploaded_parts_max) {
    const auto oldest = std::ranges::min_element(uploads_, {}, [](const auto& each) { return each.second.last_used; });
    parts -= program_parts_of(oldest->second.size_bytes);
    uploads_.erase(oldest);
  }
}

result<bytes> program_uploads::read(const digest& program) {
  const std::lock_guard lock{mutex_};
  const auto found = uploads_.find(program);
  if (found == uploads_.end() || found->second.parts.size() != program_parts_of(found->second.size_bytes))
    return fail(ec::not_found, "this node does not have the program; deploy it again");
  bytes out;
  out.reserve(found->second.size_bytes);
  for (const auto& [number, data] : found->second.parts)
    append(out, data);
  if (hash(label::program, out) == program)
    return out;
  uploads_.erase(found);
  return fail(ec::corrupt, "the uploaded program does not match its hash; deploy it again");
}

status program_uploads::store(const storage::read_txn& txn, const digest& program,
                              const std::function<status(const program_part&)>& propose,
                              std::chrono::milliseconds timeout) {
  const auto file = read(program);
  if (!file)
    return std::unexpected(file.error());
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  for (std::uint32_t number = 0; number < program_parts_of(file->size()); ++number) {
    if (storage::get<storage::table::program_parts>(txn, {program, number}))
      continue;
    const auto rest = bytes_view{*file}.subspan(number * program_part_bytes);
    const auto data = rest.first(std::min(program_part_bytes, rest.size()));
    if (auto stored = propose({program, file->size(), number, to_bytes(data)}); !stored)
      return stored;
    if (std::chrono::steady_clock::now() >= deadline)
      return fail(ec::behind, "the program is still being stored; repeat the request");
  }
  return {};
}

void program_uploads::touch(const digest& program, steady_ms now) {
  const std::lock_guard lock{mutex_};
  if (const auto found = uploads_.find(program); found != uploads_.end())
    found->second.last_used = now;
}

void program_uploads::forget(const digest& program) {
  const std::lock_guard lock{mutex_};
  uploads_.erase(program);
}

void program_uploads::expire(steady_ms now) {
  const std::lock_guard lock{mutex_};
  std::erase_if(uploads_, [&](const auto& each) { return each.second.last_used + upload_abandoned_ms <= now; });
}

} // namespace signet
