// signet encode: a signed batch for a stock MQTT client to publish.

#include "clients/cpp/batch_export.hpp"
#include "tools/cli/messages/message_input.hpp"

#include <iostream>

namespace signet::cli {
namespace {

result<built_batch> encode_next(const own_lane& place, const message_flags& flags, const common_flags& common) {
  return texts_of(flags)
      .and_then([&](const auto& texts) { return messages_of(flags, texts); })
      .and_then([&](const auto& messages) {
        return export_batch(place, messages, flags.privacy, options_from(flags, common), print_warning);
      });
}

} // namespace

int encode(const message_flags& flags, const common_flags& common) {
  if (is_terminal(1))
    return report(
        {ec::configuration, "a batch is binary; redirect it to a file or a pipe: signet encode … | mosquitto_pub -s …"},
        common);
  const auto where = home::find(common.home);
  const auto between = find_correspondence(where, flags.as, flags.to);
  if (!between)
    return report(between.error(), common);
  const auto pinned = where.find_pin(common.node);
  const auto pin = pinned ? *pinned : client::probe(where, between->who, options_from(flags, common));
  if (!pin)
    return report(pin.error(), common);
  const auto lock = where.lock_lanes(between->who);
  if (!lock)
    return report(lock.error(), common);
  const auto batch = encode_next({where, *between, pin->cluster}, flags, common);
  if (!batch)
    return report(batch.error(), common);
  std::cout << as_text(batch->serialised) << std::flush;
  return std::cout ? exit_good
                   : report({ec::io, "cannot write to standard output; the message is kept and is sent first by the "
                                     "next signet encode or signet send"},
                            common);
}

} // namespace signet::cli
