#pragma once
// One client connection in the text protocol of NATS, to a loopback port.
#include "messages/util/descriptor.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <array>
#include <charconv>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <system_error>

namespace jetstream_load {

template <class Result>
Result checked(Result result, const char* action) {
  if (result < 0)
    throw std::system_error{errno, std::generic_category(), std::string{"cannot "} + action};
  return result;
}

/// The number that follows the last occurrence of `label`.
inline std::uint64_t number_after(std::string_view label, std::string_view text) {
  std::uint64_t number = 0;
  const auto at = text.rfind(label);
  if (at == text.npos || std::from_chars(text.data() + at + label.size(), text.end(), number).ec != std::errc{})
    throw std::runtime_error{"unexpected answer of nats-server: " + std::string{text}};
  return number;
}

class connection {
public:
  using message_handler = std::function<void(std::string_view payload)>;

  /// Returns when the server has registered the subscription. Without `uses_headers`, the server strips them.
  connection(std::uint16_t port, const std::string& subject, bool uses_headers, message_handler on_message)
      : socket_{checked(::socket(AF_INET, SOCK_STREAM, 0), "open a socket")}, on_message_{std::move(on_message)} {
    const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    checked(::connect(socket(), reinterpret_cast<const sockaddr*>(&address), sizeof address), "connect");
    const int yes = 1;
    checked(::setsockopt(socket(), IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes), "set TCP_NODELAY");
    queue(R"(CONNECT {"verbose":false,"pedantic":false,"headers":)", uses_headers ? "true" : "false", "}\r\n");
    queue("SUB ", subject, " 1\r\n", "PING\r\n");
    flush();
    while (!is_ready_)
      read_chunk(0);
  }

  int socket() const { return socket_.get(); }

  void queue(const auto&... parts) { (output_.append(parts), ...); }

  /// Writes as much as the socket accepts without blocking.
  void flush() {
    if (output_.empty())
      return;
    const auto sent = ::send(socket(), output_.data(), output_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent >= 0 || errno != EAGAIN)
      output_.erase(0, static_cast<std::size_t>(checked(sent, "write")));
  }

  /// Handles everything that has arrived.
  void receive() {
    while (read_chunk(MSG_DONTWAIT)) {
    }
  }

private:
  /// Returns whether more may be waiting.
  bool read_chunk(int flags) {
    static std::array<char, 1 << 18> chunk;
    const auto result = ::recv(socket(), chunk.data(), chunk.size(), flags);
    if (result < 0 && errno == EAGAIN)
      return false;
    const auto size = static_cast<std::size_t>(checked(result, "read"));
    if (size == 0)
      throw std::runtime_error{"nats-server closed a connection"};
    input_.append(chunk.data(), size);
    std::string_view rest = input_;
    while (const auto used = take_operation(rest))
      rest.remove_prefix(used);
    input_.erase(0, input_.size() - rest.size());
    return size == chunk.size();
  }

  /// Handles the first operation and returns its size, or returns 0 if it is incomplete.
  std::size_t take_operation(std::string_view input) {
    constexpr std::string_view line_end = "\r\n";
    const auto line_size = input.find(line_end);
    if (line_size == input.npos)
      return 0;
    const auto line = input.substr(0, line_size);
    const auto after_line = line_size + line_end.size();
    if (line.starts_with("MSG ")) {
      const auto payload_size = number_after(" ", line);
      const auto size = after_line + payload_size + line_end.size();
      if (input.size() < size)
        return 0;
      on_message_(input.substr(after_line, payload_size));
      return size;
    }
    if (line == "PING")
      queue("PONG\r\n");
    else if (line == "PONG")
      is_ready_ = true;
    else if (!line.starts_with("INFO "))
      throw std::runtime_error{"unexpected answer of nats-server: " + std::string{line}};
    return after_line;
  }

  signet::descriptor socket_;
  message_handler on_message_;
  std::string input_, output_;
  bool is_ready_ = false;
};

} // namespace jetstream_load
