#include "actors/bots/records/sparse_fields.hpp"

namespace signet::sparse {
namespace {

constexpr unsigned number_bits = 7, more_bit = 1U << number_bits;

/// The number before a piece of a text is eight times its size, plus twice its kind, plus 1 if another piece follows.
enum class piece_kind : std::uint8_t {
  plain,
  hexadecimal, ///< lower-case digits, of which each byte holds two
  common,      ///< no bytes follow; the size is an index into common_pieces
};
constexpr std::array<std::string_view, 7> common_pieces{"signet:wait", "signet:step/", "user/", "text", "json", " ",
                                                        " +"};
constexpr std::string_view hexadecimal_digits = "0123456789abcdef";
/// A shorter run saves nothing.
constexpr std::size_t packed_digits_min = 8;

void write_piece(bytes& to, piece_kind kind, std::size_t size, bool is_last) {
  write_number(to, 8 * size + 2 * static_cast<std::size_t>(kind) + (is_last ? 0 : 1));
}

/// The start and the even length of the first run of digits that is worth packing. It may be empty, at the end.
std::pair<std::size_t, std::size_t> find_digits(std::string_view text) {
  for (auto at = text.find_first_of(hexadecimal_digits); at != std::string_view::npos;) {
    const auto end = std::min(text.find_first_not_of(hexadecimal_digits, at), text.size());
    if (end - at >= packed_digits_min)
      return {at, (end - at) / 2 * 2};
    at = text.find_first_of(hexadecimal_digits, end);
  }
  return {text.size(), 0};
}

void write_plain(bytes& to, std::string_view text, bool is_last) {
  for (auto index = common_pieces.size(); index-- > 0;) {
    if (!text.starts_with(common_pieces.at(index)))
      continue;
    text.remove_prefix(common_pieces.at(index).size());
    write_piece(to, piece_kind::common, index, is_last && text.empty());
    if (text.empty())
      return;
    break;
  }
  write_piece(to, piece_kind::plain, text.size(), is_last);
  append(to, as_bytes(text));
}

} // namespace

void write_number(bytes& to, std::uint64_t number) {
  for (; number >= more_bit; number >>= number_bits)
    to.push_back(static_cast<std::uint8_t>(number | more_bit));
  to.push_back(static_cast<std::uint8_t>(number));
}

std::uint64_t read_number(storage::reader& in) {
  std::uint64_t out = 0;
  for (unsigned shift = 0; shift < 64; shift += number_bits) {
    const std::uint64_t byte = in.u8();
    out |= byte % more_bit << shift;
    if (byte < more_bit)
      return out;
  }
  in.insist(false);
  return 0;
}

void write(bytes& to, const bytes& data) {
  write_number(to, data.size());
  append(to, data);
}

void read(storage::reader& in, bytes& data) { data = to_bytes(in.raw(read_number(in))); }

void write(bytes& to, const std::string& text) {
  std::string_view rest = text;
  do {
    const auto [at, digits] = find_digits(rest);
    if (at > 0 || digits == 0)
      write_plain(to, rest.substr(0, at), digits == 0);
    if (digits > 0) {
      write_piece(to, piece_kind::hexadecimal, digits / 2, at + digits == rest.size());
      append(to, from_hex(rest.substr(at, digits)).value());
    }
    rest.remove_prefix(at + digits);
  } while (!rest.empty());
}

void read(storage::reader& in, std::string& text) {
  text.clear();
  for (bool has_more = true; has_more && in.good();) {
    const auto head = read_number(in);
    const auto kind = static_cast<piece_kind>(head / 2 % 4);
    const auto size = head / 8;
    has_more = head % 2 == 1;
    if (kind == piece_kind::plain)
      text += as_text(in.raw(size));
    else if (kind == piece_kind::hexadecimal)
      text += to_hex(in.raw(size));
    else if (kind == piece_kind::common && size < common_pieces.size())
      text += common_pieces.at(size);
    else
      in.insist(false);
  }
}

void write(bytes& to, const std::map<std::string, std::string, std::less<>>& texts) {
  write_number(to, texts.size());
  for (const auto& [name, text] : texts) {
    write(to, name);
    write(to, text);
  }
}

void read(storage::reader& in, std::map<std::string, std::string, std::less<>>& texts) {
  for (auto left = read_number(in); left > 0 && in.good(); --left) {
    std::string name;
    read(in, name);
    read(in, texts[name]);
  }
}

} // namespace signet::sparse
