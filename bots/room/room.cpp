// ROOM: chat rooms with members, a history and a moderator. Each room is an actor, and so puts what is said into one
// order.
#include "group.hpp"
#include "room.capnp.h"

#include <signet/bot.hpp>

namespace {

using namespace room;
using signet::bots::context;

constexpr std::size_t text_bytes_max = 8'000, signed_bytes_max = 16'000, history_page = 6, admitted_max = 200;
constexpr std::size_t page = 3'000; // members that one turn can read

std::optional<signet::permalink> person_named(capnp::Text::Reader hex) {
  return signet::permalink::parse({hex.cStr(), hex.size()});
}

/// Of a closed room.
std::optional<signet::permalink> owner_of(context& c) {
  const auto name = c.key().text();
  return name.find('/') == 2 * signet::permalink::size ? signet::permalink::parse(name.substr(0, name.find('/')))
                                                       : std::nullopt;
}

/// One page of members, and a timer for the next.
void send_on(context& c, const std::string& content_type = "application/json") {
  auto state = c.state<Room>();
  const auto number = state.getSent() + 1;
  std::string reached;
  if (const auto row = c.table<Said>("history").find(number)) {
    const auto members = c.table<Member>("members").after(state.getReached(), page);
    std::vector<signet::permalink> people;
    for (const auto& [who, member] : members)
      if (member.getSince() < number)
        people.push_back(who.person());
    const auto file = signet::digest::parse(row->getFile().cStr()).value_or(signet::digest{});
    if (!people.empty())
      c.send({signet::to_many, "Said", content_type, signet::bots::parcel{*row}.body, {}, {}, people, file});
    reached = members.size() == page ? members.back().first.text() : "";
  }
  state.setReached(reached);
  if (reached.empty())
    state.setSent(number);
  if (reached.empty() && owner_of(c))
    c.table<Said>("history").erase(number);
  if (state.getSent() < state.getSaid())
    c.remind("send", c.now());
}

void need_member(context& c) {
  c.validate(c.table<Member>("members").find(c.user()).has_value(), "Join this room first.");
}
bool is_moderator(context& c) { return c.state<Room>().getModerator().cStr() == c.user().hex(); }

std::string content_type_for(const std::string& quiet) {
  return quiet.empty() ? "application/json" : "application/json; quiet=" + quiet;
}

void forward(context& c, Said::Reader came, const std::string& quiet) {
  need_member(c);
  auto state = c.state<Room>();
  state.setSaid(state.getSaid() + 1);
  auto said = c.table<Said>("history").put(state.getSaid(), c.user());
  said.setRoom(c.key().text());
  said.setNumber(state.getSaid());
  said.setAuthor(c.user().hex());
  said.setSigned(came.getSigned());
  if (came.hasFile())
    said.setFile(came.getFile());
  if (!owner_of(c))
    said.setText(came.getText());
  const bool is_next = state.getSent() + 1 == state.getSaid();
  send_on(c, content_type_for(is_next ? quiet : ""));
}

void check_admission(context& c, Admit::Reader request) {
  c.validate(request.getAdd().size() + request.getRemove().size() <= admitted_max, "That is too many at a time.");
  for (const auto list : {request.getAdd(), request.getRemove()})
    for (const auto who : list)
      c.validate(person_named(who).has_value(), "Name a person by their permalink.");
}

/// Only its record changes a group.
void refuse_in_group(context& c) {
  require(c, !is_group(c), "This request was not carried out, because its app is outdated. Update the app.");
}

} // namespace

SIGNET_BOT(room) {
  signatures();
  const auto tell_room = [](context& c, auto request) { c.tell("room", request.getRoom(), request); };
  on<Join>(tell_room);
  on<Leave>(tell_room);
  on<History>(tell_room);
  on<Remove>(tell_room);
  on<Change>(tell_room);
  on<Ban>([=](context& c, Ban::Reader ban) {
    c.validate(person_named(ban.getWho()).has_value(), "Name a person by their permalink.");
    tell_room(c, ban);
  });
  on<Admit>([=](context& c, Admit::Reader request) {
    check_admission(c, request);
    tell_room(c, request);
  });
  on<Say>([](context& c, Say::Reader say) {
    c.validate(say.getText().size() <= text_bytes_max && c.message().signed_by_author.size() <= signed_bytes_max,
               "That is too long.");
    c.tell("room", say.getRoom(), c.make<Post>([&](Post::Builder post) {
      if (say.getQuiet() == "all" || say.getQuiet() == "author")
        post.setQuiet(say.getQuiet());
      if (say.hasVersion())
        post.setVersion(say.getVersion());
      auto said = post.initSaid();
      said.setSigned(c.message().signed_by_author);
      said.setText(say.getText());
      if (!c.message().file.is_zero())
        said.setFile(c.message().file.hex());
    }));
  });

  auto& listing = actor_kind("listing");
  listing.on_dead_letter(skip);
  listing.on<Listing>(update_listing);
  listing.open_to_clients("groups");
  listing.on_query("groups", show_listing);

  auto& each = actor_kind("room");
  each.on_dead_letter(skip);
  each.on_timer("send", [](context& c) { send_on(c); });
  each.open_to_clients("record");
  each.on_query("record", show_record);
  each.open_to_clients("unconverted");
  each.on_query("unconverted", show_unconverted_members);
  each.on<Change>(change_group);

  each.on<Join>([](context& c, Join::Reader) {
    c.validate(!owner_of(c) && !c.table<Member>("banned").find(c.user()), "You may not join this room.");
    auto state = c.state<Room>();
    if (state.getModerator().size() == 0)
      state.setModerator(c.user().hex());
    if (!c.table<Member>("members").find(c.user()))
      c.table<Member>("members").put(c.user(), c.user()).setSince(state.getSaid());
    c.reply("Joined: " + c.key().text());
  });

  each.on<Leave>([](context& c, Leave::Reader) {
    refuse_in_group(c);
    c.table<Member>("members").erase(c.user());
    if (!owner_of(c))
      c.reply("Left: " + c.key().text());
  });

  each.on<Admit>([](context& c, Admit::Reader request) {
    refuse_in_group(c);
    c.validate(owner_of(c) == c.user(), "That is for the owner of a closed room.");
    for (const auto who : request.getRemove())
      c.table<Member>("members").erase(*person_named(who));
    for (const auto who : request.getAdd())
      c.table<Member>("members").put(*person_named(who), *person_named(who)).setSince(c.state<Room>().getSaid());
  });

  each.on<Said>([](context& c, Said::Reader came) {
    refuse_in_group(c);
    forward(c, came, "");
  });

  each.on<Post>([](context& c, Post::Reader post) {
    const auto quiet = post.getQuiet() == "author" ? c.user().hex() : post.getQuiet().cStr();
    if (is_group(c))
      post_to_group(c, post, content_type_for(quiet));
    else
      forward(c, post.getSaid(), quiet);
  });

  each.on<History>([](context& c, History::Reader request) {
    need_member(c);
    for (const auto& [number, said] : c.table<Said>("history").after(request.getAfter(), history_page))
      c.send({c.user(), "Said", "application/json", signet::bots::parcel{said}.body, {}, {}});
  });

  each.on<Ban>([](context& c, Ban::Reader ban) {
    c.validate(is_moderator(c), "That is for the moderator.");
    const auto who = typed_key{ban.getWho()}.person();
    c.table<Member>("members").erase(who);
    c.table<Member>("banned").put(who, who);
    c.reply("Banned: " + who.hex());
  });

  each.on<Remove>([](context& c, Remove::Reader request) {
    const auto said = c.table<Said>("history").find(request.getNumber());
    c.validate(said && (is_moderator(c) || said->getAuthor().cStr() == c.user().hex()), "That is not yours to remove.");
    c.table<Said>("history").erase(request.getNumber());
    c.reply("Removed: " + std::to_string(request.getNumber()));
  });
}
