#include "storage/setup/logging.hpp"

#include "storage/lmdb/damage.hpp"

#include <nlohmann/json.hpp>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

namespace signet {

namespace {
/// The text of a line: as a JSON string, or with line breaks and escapes made harmless, so that nothing that came from
/// outside can forge a line or drive a terminal.
class payload final : public spdlog::custom_flag_formatter {
public:
  explicit payload(bool json) : json_{json} {}
  void format(const spdlog::details::log_msg& line, const std::tm&, spdlog::memory_buf_t& out) override {
    std::string text(line.payload.data(), line.payload.size());
    if (json_)
      text = nlohmann::json(text).dump(-1, ' ', true, nlohmann::json::error_handler_t::replace);
    else
      for (char& c : text)
        if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f)
          c = '?';
    out.append(text.data(), text.data() + text.size());
  }
  std::unique_ptr<custom_flag_formatter> clone() const override { return std::make_unique<payload>(json_); }

private:
  bool json_;
};
} // namespace

void start_logging(const std::string& level, const std::string& format) {
  auto logger = spdlog::stderr_logger_mt("signet");
  const bool json = format == "json";
  auto lines = std::make_unique<spdlog::pattern_formatter>(spdlog::pattern_time_type::utc);
  lines->add_flag<payload>('*', json);
  lines->set_pattern(json ? R"({"time":"%Y-%m-%dT%H:%M:%S.%eZ","level":"%l","event":%*})"
                          : "%Y-%m-%dT%H:%M:%S.%eZ %^%-5l%$ %*");
  logger->set_formatter(std::move(lines));
  logger->set_level(spdlog::level::from_str(level));
  logger->flush_on(spdlog::level::info);
  spdlog::set_default_logger(std::move(logger));
}

void stop_process(int code, const std::string& why) {
  // Nothing may be committed after a failed write or sync, so no cleanup runs either.
  if (storage::will_restart())
    spdlog::error("store_damage_met reason=\"{}\" next=\"the process restarts automatically and repairs the store\"",
                  why);
  else if (code == 72)
    spdlog::critical("fenced reason=\"{}\" exit=72 next=\"keep the data directory for investigation, and follow the "
                     "advice in the reason; see exit code 72 in docs/reference/node.md\"",
                     why);
  else
    spdlog::critical(
        "{} reason=\"{}\" exit={} next=\"{}, then start the node again; what was acknowledged is durable\"",
        code == 71 ? "storage_failed" : "defect", why, code,
        code == 71 ? "check the disk" : "keep and report the lines above");
  spdlog::default_logger_raw()->flush(); // it stays: other threads may be writing
  storage::leave_process(code);
}

} // namespace signet
