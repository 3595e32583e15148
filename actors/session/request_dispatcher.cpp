#include "actors/session/request_dispatcher.hpp"

#include "actors/files/file_requests.hpp"
#include "actors/files/object_requests.hpp"
#include "actors/requests/answer_or_else.hpp"
#include "actors/session/reader_requests.hpp"
#include "actors/supervision/guard.hpp"
#include "storage/views/level.hpp"
#include "storage/views/readers.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>

namespace signet {
namespace {

constexpr std::size_t signal_bytes_max = 4'096;
/// Above the rate of batches, since a client asks before each.
constexpr double desk_lookups_per_second = 4'000;

} // namespace

session_desks::session_desks(caf::event_based_actor* session, const session_services& services, const session_key& key)
    : session_{session}, services_{services}, key_{key},
      seat_{services.signals->sit_down(key.identity, session->address())}, lookups_{desk_lookups_per_second,
                                                                                    desk_lookups_per_second} {}

session_desks::~session_desks() { services_.signals->get_up(seat_); }

void session_desks::ask(out::ask_desk what) {
  question asked{key_.identity, key_.device, what.answer_bytes_max,
                 [role = what.role, to = session_->address()](bytes payload, bytes when_full) {
                   caf::anon_send(caf::actor_cast<caf::actor>(to),
                                  desk_said{role, std::move(payload), true, std::move(when_full)});
                 }};
  asked.read(std::move(what.payload));
  if (storage::find_level(services_.disk->read()) == level_first)
    return asked.answer(ec::wrong_format);
  if (!what.has_credit && what.role != topic_role::signal)
    return asked.answer(ec::overloaded);
  if (what.role == topic_role::file)
    return ask_files(std::move(asked));
  asked.attend([&] {
    if (what.role == topic_role::signal)
      send_signal(asked);
    else if (what.role == topic_role::object)
      ask_object(asked);
    else if (asked.has("publish"))
      name_reader(asked);
    else
      ask_readers(asked);
  });
}

bool session_desks::may(token_bucket& rate, const question& asked, std::size_t count) {
  if (rate.take(services_.clock->steady(), static_cast<double>(count)))
    return true;
  asked.answer(ec::rate_limited);
  return false;
}

void session_desks::ask_files(question asked) {
  asked.tell = answer_or_else(asked.tell, [asked] { asked.answer(ec::overloaded); });
  services_.files->post([asked = std::move(asked), door = services_.files](file_keeper& keeper, file_lender&) {
    asked.attend([&] { attend_to_file(keeper, *door, asked); });
  });
}

void session_desks::ask_readers(const question& asked) {
  if (may(lookups_, asked, 1 + 4 * asked.people("people").size() + asked.people("lanes").size()))
    asked.answer(show_readers(services_.disk->read(), asked));
}

void session_desks::ask_object(const question& asked) {
  if (may(lookups_, asked, 2))
    attend_to_object(services_.disk->read(), asked);
}

void session_desks::name_reader(const question& asked) {
  const auto record = parse_reader(asked.octets("publish", reader_record::size));
  if (!record || record->who != asked.who)
    return asked.answer(record ? ec::not_authorized : ec::malformed);
  if (!may(records_, asked))
    return;
  const auto txn = services_.disk->read();
  if (const auto code = storage::judge_reader(txn, *record);
      code != ec::ok || std::ranges::count(storage::read_readers(txn, asked.who), *record) > 0)
    return asked.answer(code);
  const std::chrono::milliseconds patience{services_.settings.entry_timeout_ms};
  session_->request(services_.replica, patience, propose_entry{share(reader_named_entry(*record)), false, true})
      .then([asked](const entry_result& applied) { asked.answer(applied.code); },
            [asked](const caf::error& why) { asked.answer(from_caf(why).code); });
}

void session_desks::send_signal(const question& asked) {
  const auto to = asked.id<permalink>("to");
  const question::json signal{{"from", asked.who.hex()},
                              {"device", asked.device.hex()},
                              {"payload", to_base64url(asked.octets("payload", signal_bytes_max))}};
  if (!may(signals_, asked))
    return;
  services_.signals->send(to, as_bytes(signal.dump() + "\n"));
  asked.answer();
}

} // namespace signet
