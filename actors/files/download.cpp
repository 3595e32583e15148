#include "actors/files/download.hpp"

#include "actors/bridge/websocket.hpp"
#include "actors/requests/answer_or_else.hpp"
#include "messages/util/safe_file_name.hpp"
#include "net/download_rules.hpp"
#include "storage/views/files.hpp"
#include "storage/views/roster.hpp"

namespace signet {
namespace {

constexpr std::string_view files_path = "/files/";
constexpr auto allow_header = "Allow: GET, HEAD, OPTIONS\r\n";
constexpr auto retry_after_header = "Retry-After: 1\r\n";
constexpr auto preflight_header = "Access-Control-Allow-Headers: Range, If-Range, If-Match, If-None-Match, "
                                  "If-Modified-Since, If-Unmodified-Since\r\n";

std::optional<file_ticket> read_ticket(const file_service_handle& handle, std::string_view text) {
  const auto opened =
      handle.ticket_key.decrypt({}, from_base64url(text.substr(0, text.find_first_of("/?"))).value_or(bytes{}));
  if (!opened)
    return std::nullopt;
  const auto raw = opened->view();
  const auto type_and_name = as_text(raw.subspan(104));
  const auto type_end = type_and_name.find('\n');
  return file_ticket{*digest::from(raw.first(32)),
                     *permalink::from(raw.subspan(32, 32)),
                     *public_key::from(raw.subspan(64, 32)),
                     steady_ms{read_u64(&raw[96])},
                     std::string{type_and_name.substr(0, type_end)},
                     std::string{type_and_name.substr(type_end + 1)}};
}

std::string header_line(std::string_view name, std::string_view content) {
  return std::string{name}.append(": ").append(content).append("\r\n");
}

/// What people send may be a page: it gets no origin and no scripts.
std::string response_head(std::string_view status, const std::string& headers) {
  return "HTTP/1.1 " + std::string{status} + "\r\n" +
         header_line("Date", websocket::http_date(value(system_clock().wall()) / 1'000)) + headers +
         "Accept-Ranges: bytes\r\n"
         "Access-Control-Allow-Origin: *\r\n"
         "Access-Control-Expose-Headers: Accept-Ranges, Content-Disposition, Content-Range, ETag, Retry-After\r\n"
         "Cache-Control: no-store\r\n"
         "Content-Security-Policy: sandbox; default-src 'none'\r\n"
         "X-Content-Type-Options: nosniff\r\n"
         "Referrer-Policy: no-referrer\r\n"
         "Connection: close\r\n\r\n";
}

std::string content_headers(std::string_view type, std::uint64_t size) {
  return header_line("Content-Type", type) + header_line("Content-Length", std::to_string(size));
}

/// On the file service's thread.
class file_download : public std::enable_shared_from_this<file_download> {
public:
  file_download(std::shared_ptr<file_service_handle> handle, plain_request request)
      : handle_{std::move(handle)}, request_{std::move(request)} {}

  void ask(const http_part& then) {
    handle_->post(
        [self = shared_from_this(), then](file_service& service, bot_file_access&) { self->next(service, then); });
  }

  void answer_part(const http_part& then) {
    ask(answer_or_else(then, [self = shared_from_this(), then] {
      self->refuse(then, "503 Service Unavailable", "The file service is restarting. Try again.", retry_after_header);
    }));
  }

private:
  void refuse(const http_part& then, std::string_view status, const std::string& sentence,
              const std::string& more = {}) const {
    const auto head = response_head(status, content_headers("text/plain; charset=utf-8", sentence.size() + 1) + more);
    finish(then, request_.method == "HEAD" ? head : head + sentence + "\n");
  }

  /// Once the body has begun, a failure can only end it before its Content-Length.
  void finish(const http_part& then, const std::string& response) const {
    then(has_begun_ ? bytes{} : to_bytes(as_bytes(response)), true);
  }

  std::optional<storage::file_row> find(const storage::read_txn& txn) const {
    const bool stands = storage::judge_key(txn, ticket_->who, ticket_->device, key_purpose::sign) == ec::ok &&
                        !storage::read_person(txn, ticket_->who).banned;
    return stands ? storage::find_file_for(txn, ticket_->file, ticket_->who) : std::nullopt;
  }

  void next(file_service& service, const http_part& then) {
    if (!request_.has_valid_host)
      return refuse(then, "400 Bad Request", "The request must have one Host header.");
    if (request_.method == "OPTIONS")
      return finish(then, response_head("204 No Content", std::string{allow_header} + preflight_header));
    if (request_.method != "GET" && request_.method != "HEAD")
      return refuse(then, "405 Method Not Allowed", "Use GET or HEAD. Files are uploaded over MQTT.", allow_header);
    if (!has_begun_)
      ticket_ = read_ticket(*handle_, origin_form(request_.target).substr(files_path.size()));
    if (!ticket_ || (!has_begun_ && ticket_->ends <= service.ports().clock.steady()))
      return refuse(then, "403 Forbidden",
                    "This download ticket has expired or was issued by another node. Request a new one.");
    const auto row = find(service.ports().disk.read());
    if (!row)
      return refuse(then, "404 Not Found", "This file has been deleted.");
    if (has_begun_)
      read_part(service, *row, "", then);
    else
      begin(service, *row, then);
  }

  void begin(file_service& service, const storage::file_row& row, const http_part& then) {
    using enum download_plan::kind;
    // The id is a hash of the contents, so the tag is the same for every ticket and at every node.
    const auto etag = '"' + ticket_->file.hex() + '"';
    const auto size = std::to_string(row.name.size_bytes);
    const auto plan = plan_download(request_, etag, row.name.size_bytes);
    auto headers = header_line("ETag", etag);
    if (plan.what == not_modified)
      return finish(then, response_head("304 Not Modified", headers));
    if (plan.what == precondition_failed)
      return refuse(then, "412 Precondition Failed", "If-Match does not list the entity tag of this file.");
    if (plan.what == not_satisfiable)
      return refuse(then, "416 Range Not Satisfiable", "The requested range is beyond the end of the file.",
                    header_line("Content-Range", "bytes */" + size));
    at_ = plan.first;
    end_ = plan.end;
    headers += content_headers(ticket_->media_type, end_ - at_);
    if (!ticket_->name.empty())
      headers += header_line("Content-Disposition", content_disposition_for(ticket_->name));
    if (plan.what == partial)
      headers +=
          header_line("Content-Range", "bytes " + std::to_string(at_) + "-" + std::to_string(end_ - 1) + "/" + size);
    const auto head = response_head(plan.what == partial ? "206 Partial Content" : "200 OK", headers);
    if (request_.method == "HEAD" || at_ == end_)
      return finish(then, head);
    read_part(service, row, head, then);
  }

  void read_part(file_service& service, const storage::file_row& row, const std::string& head, const http_part& then) {
    const auto chunk = static_cast<std::uint32_t>(at_ / chunk_bytes);
    const auto count = std::min({piece_blocks_max, page_chunks - chunk % page_chunks,
                                 static_cast<std::uint32_t>(count_chunks(end_, chunk_bytes)) - chunk});
    service.get(row, block_of(chunk), count, [self = shared_from_this(), head, then](result<bytes> chunks) {
      self->give(head, std::move(chunks), then);
    });
  }

  void give(const std::string& head, result<bytes> chunks, const http_part& then) {
    if (!chunks)
      return chunks.error().code == ec::overloaded
                 ? ask(then)
                 : refuse(then, "503 Service Unavailable", "No reachable node has this file.", retry_after_header);
    chunks->erase(chunks->begin(), chunks->begin() + static_cast<std::ptrdiff_t>(at_ % chunk_bytes));
    chunks->resize(std::min(chunks->size(), end_ - at_));
    at_ += chunks->size();
    chunks->insert(chunks->begin(), head.begin(), head.end());
    has_begun_ = true;
    then(std::move(*chunks), at_ == end_);
  }

  std::shared_ptr<file_service_handle> handle_;
  plain_request request_;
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
  append(raw, as_bytes(content_type_for(ticket.media_type) + "\n" +
                       (ticket.name.empty() ? "" : safe_file_name(ticket.name))));
  return std::string{files_path} + to_base64url(handle.ticket_key.encrypt({}, raw, system_random()));
}

http_parts answer_download(const std::shared_ptr<file_service_handle>& handle, bytes_view request) {
  auto asked = websocket::read_plain_request(request);
  if (!asked || !origin_form(asked->target).starts_with(files_path))
    return nullptr;
  return [download = std::make_shared<file_download>(handle, std::move(*asked))](const http_part& then) {
    download->answer_part(then);
  };
}

} // namespace signet
