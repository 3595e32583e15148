#include "actors/files/download.hpp"

#include "actors/bridge/websocket.hpp"
#include "actors/requests/answer_or_else.hpp"
#include "storage/views/files.hpp"
#include "storage/views/roster.hpp"

#include <charconv>

namespace signet {
namespace {

constexpr std::string_view files_path = "/files/";

/// It goes into a header.
bool is_plain_media_type(std::string_view text) {
  return !text.empty() && text.size() <= type_bytes_max && std::ranges::all_of(text, [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view{"/+-._;= "}.find(c) != std::string_view::npos;
  });
}

std::optional<file_ticket> read_ticket(const file_service_handle& handle, std::string_view text) {
  const auto opened =
      handle.ticket_key.decrypt({}, from_base64url(text.substr(0, text.find_first_of("/?"))).value_or(bytes{}));
  if (!opened)
    return std::nullopt;
  const auto raw = opened->view();
  return file_ticket{*digest::from(raw.first(32)), *permalink::from(raw.subspan(32, 32)),
                     *public_key::from(raw.subspan(64, 32)), steady_ms{read_u64(&raw[96])},
                     std::string{as_text(raw.subspan(104))}};
}

/// What people send may be a page: it gets no origin and no scripts.
std::string response_head(std::string_view status, std::string_view type, std::uint64_t size,
                          const std::string& more = {}) {
  return "HTTP/1.1 " + std::string{status} + "\r\nContent-Type: " + std::string{type} +
         "\r\nContent-Length: " + std::to_string(size) + "\r\n" + more +
         "Accept-Ranges: bytes\r\nAccess-Control-Allow-Origin: *\r\nAccess-Control-Expose-Headers: "
         "Content-Range\r\nCache-Control: no-store\r\n"
         "Content-Security-Policy: sandbox; default-src 'none'\r\nX-Content-Type-Options: nosniff\r\nReferrer-Policy: "
         "no-referrer\r\nConnection: close\r\n\r\n";
}

/// On the file service's thread.
class file_download : public std::enable_shared_from_this<file_download> {
public:
  file_download(std::shared_ptr<file_service_handle> handle, websocket::plain_request request)
      : handle_{std::move(handle)}, request_{std::move(request)} {}

  void ask(const http_part& then) {
    handle_->post(
        [self = shared_from_this(), then](file_service& service, bot_file_access&) { self->next(service, then); });
  }

  void answer_part(const http_part& then) {
    ask(answer_or_else(then, [self = shared_from_this(), then] {
      self->refuse(then, "503 Service Unavailable", "The file service is restarting. Try again.");
    }));
  }

private:
  void refuse(const http_part& then, std::string_view status, const std::string& sentence,
              const std::string& more = {}) const {
    const auto text =
        response_head(status, "text/plain", sentence.size() + 1, more) + (request_.is_head ? "" : sentence + "\n");
    then(has_begun_ ? bytes{} : to_bytes(as_bytes(text)), true);
  }

  std::optional<storage::file_row> find(const storage::read_txn& txn) const {
    const bool stands = storage::judge_key(txn, ticket_->who, ticket_->device, key_purpose::sign) == ec::ok &&
                        !storage::read_person(txn, ticket_->who).banned;
    return stands ? storage::find_file_for(txn, ticket_->file, ticket_->who) : std::nullopt;
  }

  void next(file_service& service, const http_part& then) {
    if (!has_begun_)
      ticket_ = read_ticket(*handle_, std::string_view{request_.target}.substr(files_path.size()));
    if (!ticket_ || (!has_begun_ && ticket_->ends <= service.ports().clock.steady()))
      return refuse(then, "403 Forbidden",
                    "This download ticket has expired or was issued by another node. Request a new one.");
    const auto row = find(service.ports().disk.read());
    if (!row)
      return refuse(then, "404 Not Found", "This file has been deleted.");
    std::string head;
    if (!has_begun_) {
      const auto size = row->name.size_bytes;
      const auto range = read_range(request_.range, size);
      std::tie(at_, end_) = range.value_or(std::pair{std::uint64_t{0}, size});
      const auto part = "Content-Range: bytes " +
                        (at_ < end_ ? std::to_string(at_) + "-" + std::to_string(end_ - 1) : "*") + "/" +
                        std::to_string(size) + "\r\n";
      if (range && at_ == end_)
        return refuse(then, "416 Range Not Satisfiable", "The requested range is beyond the end of the file.", part);
      head =
          response_head(range ? "206 Partial Content" : "200 OK", ticket_->media_type, end_ - at_, range ? part : "");
      if (request_.is_head)
        return then(to_bytes(as_bytes(head)), true);
    }
    const auto chunk = static_cast<std::uint32_t>(at_ / chunk_bytes);
    const auto count = std::min({piece_blocks_max, page_chunks - chunk % page_chunks,
                                 static_cast<std::uint32_t>(count_chunks(end_, chunk_bytes)) - chunk});
    service.get(*row, block_of(chunk), count, [self = shared_from_this(), head, then](result<bytes> chunks) {
      self->give(head, std::move(chunks), then);
    });
  }

  void give(const std::string& head, result<bytes> chunks, const http_part& then) {
    if (!chunks)
      return chunks.error().code == ec::overloaded
                 ? ask(then)
                 : refuse(then, "503 Service Unavailable", "No reachable node has this file.");
    chunks->erase(chunks->begin(), chunks->begin() + static_cast<std::ptrdiff_t>(at_ % chunk_bytes));
    chunks->resize(std::min(chunks->size(), end_ - at_));
    at_ += chunks->size();
    chunks->insert(chunks->begin(), head.begin(), head.end());
    has_begun_ = true;
    then(std::move(*chunks), at_ == end_);
  }

  std::shared_ptr<file_service_handle> handle_;
  websocket::plain_request request_;
  std::optional<file_ticket> ticket_;
  std::uint64_t at_ = 0, end_ = 0;
  bool has_begun_ = false;
};

} // namespace

std::string path_of(const file_service_handle& handle, const file_ticket& ticket) {
  bytes raw;
  for (const auto id : {ticket.file.view(), ticket.who.view(), ticket.device.view()})
    append(raw, id);
  append_u64(raw, value(ticket.ends));
  append(raw, as_bytes(is_plain_media_type(ticket.media_type) ? ticket.media_type : "application/octet-stream"));
  return std::string{files_path} + to_base64url(handle.ticket_key.encrypt({}, raw, system_random()));
}

std::optional<std::pair<std::uint64_t, std::uint64_t>> read_range(std::string_view header, std::uint64_t size) {
  constexpr std::string_view unit = "bytes=";
  const auto dash = header.find('-');
  if (!header.starts_with(unit) || dash == std::string_view::npos || header.size() == unit.size() + 1)
    return std::nullopt;
  const auto read = [](std::string_view digits, std::uint64_t& into) {
    return std::from_chars(digits.begin(), digits.end(), into).ptr == digits.end();
  };
  std::uint64_t first = UINT64_MAX, last = UINT64_MAX; // also where the digits say more
  if (!read(header.substr(unit.size(), dash - unit.size()), first) || !read(header.substr(dash + 1), last))
    return std::nullopt;
  if (dash == unit.size())
    return std::pair{size - std::min(size, last), size};
  return first <= last ? std::optional{std::pair{std::min(first, size), last < size ? last + 1 : size}} : std::nullopt;
}

http_parts answer_download(const std::shared_ptr<file_service_handle>& handle, bytes_view request) {
  auto asked = websocket::read_plain_request(request);
  if (!asked || !asked->target.starts_with(files_path))
    return nullptr;
  return [download = std::make_shared<file_download>(handle, std::move(*asked))](const http_part& then) {
    download->answer_part(then);
  };
}

} // namespace signet
