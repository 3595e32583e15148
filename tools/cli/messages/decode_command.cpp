// signet decode: verifies and prints the payloads that a standard MQTT client has received.

#include "clients/cpp/node_payloads.hpp"
#include "messages/util/file_io.hpp"
#include "tools/cli/messages/messages.hpp"
#include "tools/cli/messages/printing.hpp"

#include <array>
#include <iostream>
#include <nlohmann/json.hpp>
#include <unistd.h>

namespace signet::cli {
namespace {

/// After so many payloads in a row that cannot be decoded, the input is taken for something else.
constexpr std::size_t undecodable_max = 16;

/// Each call returns false if something in the payload does not verify.
struct payload_printer {
  const home& where;
  const common_flags& common;
  author_verifier authors{where, nullptr};

  bool operator()(const std::vector<inbox_entry>& entries) {
    bool good = true;
    message_opener opener{where};
    authors.begin_delivery();
    for (const auto& entry : entries) {
      if (const auto* reference = std::get_if<delivered_reference>(&entry)) {
        print_reference(*reference, common);
        continue;
      }
      const auto& message = std::get<delivered_message>(entry);
      const auto verdict = authors.verify(message);
      const auto signer = authors.status_of_signer(message);
      const auto opened = opener.open(message, signer);
      if (opened)
        print_message(message, *opened, {}, verdict, true, where, common);
      else
        report(opened.error(), common);
      good = good && opened && verdict != authorship::foreign_key && signer != device_status::excluded;
    }
    return good;
  }

  bool operator()(const receipt& answer) const {
    if (common.json) {
      auto lines = nlohmann::json::array();
      for (const auto& line : answer.lines)
        lines.push_back(to_json(line.outcome, line.link));
      print({{"receipt", answer.root.hex()},
             {"outcomes", lines},
             {"problem", answer.problem},
             {"retry_after_ms", answer.retry_after_ms}});
      return true;
    }
    std::cout << "receipt " << answer.root.hex().substr(0, 16)
              << (answer.problem.empty() ? "" : "  refused: " + harmless(answer.problem)) << "\n";
    for (const auto& line : answer.lines)
      std::cout << "  " << name(line.outcome.code)
                << (line.outcome.good() ? "  log index " + to_string(line.outcome.index) : "")
                << (value(line.outcome.expected) ? "  expected n " + to_string(line.outcome.expected) : "") << "\n";
    return true;
  }

  bool operator()(const decoded_notice& notice) const {
    const auto detail = notice.expiry_ms ? utc_text(*notice.expiry_ms) : notice.detail;
    if (common.json)
      print({{"notice", notice.kind}, {"detail", detail}, {"server_time_ms", notice.server_time_ms}});
    else
      std::cout << "notice: " << notice.kind << " " << harmless(detail) << "\n";
    return true;
  }

  bool operator()(const client::identity_answer& answer) const {
    if (common.json)
      print({{"identity_answer", answer.code},
             {"correlation", answer.correlation},
             {"versions", answer.versions.size()},
             {"index", value(answer.index)}});
    else
      std::cout << "identity: " << harmless(answer.code) << ", " << answer.versions.size() << " versions\n";
    return true;
  }
};

/// Converts the output of mosquitto_sub -F %x. A last digit without its pair stays in `digits`.
result<bytes> read_hex_chunk(std::string_view chunk, std::string& digits) {
  for (const char c : chunk)
    if (std::isxdigit(static_cast<unsigned char>(c)))
      digits.push_back(c);
    else if (!std::isspace(static_cast<unsigned char>(c)))
      return fail(ec::malformed, "with --hex, standard input must contain only hexadecimal digits and line ends");
  const auto paired = digits.size() / 2 * 2;
  auto out = from_hex(std::string_view{digits}.substr(0, paired)).value_or(bytes{});
  digits.erase(0, paired);
  return out;
}

} // namespace

int decode(const message_flags& flags, const common_flags& common) {
  const auto where = home::find(common.home);
  payload_printer printer{where, common};
  payload_stream stream;
  bool good = true;
  std::size_t undecodable = 0;
  std::string digits;
  std::array<char, 65'536> buffer;
  for (ssize_t size = 0; (size = ::read(STDIN_FILENO, buffer.data(), buffer.size())) != 0;) {
    if (size < 0)
      return report(io_failure("reading standard input").error(), common);
    const std::string_view chunk{buffer.data(), static_cast<std::size_t>(size)};
    const auto data = flags.hex ? read_hex_chunk(chunk, digits) : to_bytes(as_bytes(chunk));
    if (!data)
      return report(data.error(), common);
    stream.append(*data);
    while (const auto payload = stream.next()) {
      if (!*payload)
        report(payload->error(), common);
      undecodable = *payload ? 0 : undecodable + 1;
      if (undecodable == undecodable_max)
        return report({ec::malformed, "the rest of standard input was not read; pipe in the payloads of "
                                      "signet/v1/inbox, receipts, session or identity"},
                      common);
      good = *payload && std::visit(printer, **payload) && good;
      std::cout.flush();
    }
  }
  if (stream.has_partial_payload() || !digits.empty())
    return report({ec::malformed, "standard input ends within a message"}, common);
  return good ? exit_good : exit_refused;
}

} // namespace signet::cli
