#include "storage/files/inventory.hpp"

#include "storage/tables/tables.hpp"

namespace signet::storage {

std::vector<file_row> read_files(const read_txn& txn, const std::optional<digest>& after, std::size_t max) {
  std::vector<file_row> out;
  scan<table::files>(txn, after ? after->view() : bytes_view{}, [&](const id_key<digest>& key, const file_row& row) {
    if (key.id != after)
      out.push_back(row);
    return out.size() < max;
  });
  return out;
}

void each_stored_file(const environment& store, const std::function<bool(const file_row&)>& visit) {
  constexpr std::size_t rows_at_once = 256;
  for (std::optional<digest> after;;) {
    const auto rows = read_files(store.read(), after, rows_at_once);
    if (rows.empty() || !std::ranges::all_of(rows, [&](const file_row& row) { return !row.stored || visit(row); }))
      return;
    after = rows.back().name.id();
  }
}

result<copy_check::piece> copy_check::read_next() {
  if (file_.held() < file_.name().blocks())
    return fail(ec::not_found, "it is missing or incomplete");
  const auto count = std::min(piece_blocks_max, file_.held() - checked_);
  return file_.read(checked_, count).transform([&](bytes blocks) {
    return piece{std::exchange(checked_, checked_ + count), std::move(blocks)};
  });
}

status check_copy(file_store& files, const file_row& row, const std::function<void(const copy_check::piece&)>& take) {
  for (copy_check check{files, row}; !check.is_done();) {
    const auto piece = check.read_next();
    if (!piece)
      return std::unexpected(piece.error());
    if (take)
      take(*piece);
  }
  return {};
}

} // namespace signet::storage
