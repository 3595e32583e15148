// ROOM: chat rooms with members, a history and a moderator. Each room is an actor, and so puts what is said into one
// order.
#include "room.capnp.h"

#include <algorithm>
#include <signet/bot.hpp>
#include <sstream>

namespace {

using namespace room;
using signet::bots::context;

constexpr std::size_t text_bytes_max = 8'000, signed_bytes_max = 16'000, history_page = 6, admitted_max = 200,
                      managers_max = 32;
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
  send_on(c, quiet.empty() || !is_next ? "application/json" : "application/json; quiet=" + quiet);
}

void check_admission(context& c, Admit::Reader request) {
  c.validate(request.getAdd().size() + request.getRemove().size() <= admitted_max &&
                 request.getAdmins().size() + request.getSuccessors().size() <= managers_max,
             "That is too many at a time.");
  for (const auto list : {request.getAdd(), request.getRemove(), request.getAdmins(), request.getSuccessors()})
    for (const auto who : list)
      c.validate(person_named(who).has_value(), "Name a person by their permalink.");
}

/// Outsiders cannot guess such a name.
bool has_group_name(context& c) {
  const auto suffix = c.key().text().substr(2 * signet::permalink::size + 1);
  return suffix.size() == 32 && suffix.find_first_not_of("0123456789abcdef") == std::string::npos;
}

bool may_admit(context& c, Admit::Reader request) {
  if (!owner_of(c))
    return false;
  const auto managers = c.table<Manager>("managers").after("", managers_max);
  if (const auto own = c.table<Manager>("managers").find(c.user()))
    return std::ranges::none_of(managers, [&](const auto& each) { return each.second.getRank() < own->getRank(); });
  if (!managers.empty())
    return false;
  // A room that has lost its state cannot know who has succeeded its owner.
  // Stored data: neither can one that an earlier release of this bot has run.
  const auto members = c.table<Member>("members");
  const bool is_vacant = members.after("", 1).empty() || (members.find(c.user()) && !members.find(*owner_of(c)));
  return owner_of(c) == c.user() || (is_vacant && has_group_name(c) && request.getCharter() > 0);
}

/// The people in the query's text who are not members, each after a space. Only a member is told.
std::string named_outsiders(context& c) {
  const auto members = c.table<Member>("members");
  if (!members.find(c.user()))
    return "";
  std::istringstream words{std::string{c.text()}};
  std::string outsiders;
  for (std::string word; words >> word;) {
    const auto who = signet::permalink::parse(word);
    c.validate(who.has_value(), "Name a person by their permalink.");
    if (!members.find(*who))
      outsiders += " " + word;
  }
  return outsiders;
}

void admit(context& c, Admit::Reader request) {
  for (const auto who : request.getRemove()) {
    c.table<Member>("members").erase(*person_named(who));
    c.table<Manager>("managers").erase(*person_named(who));
  }
  for (const auto who : request.getAdd())
    c.table<Member>("members").put(*person_named(who), *person_named(who)).setSince(c.state<Room>().getSaid());
}

void set_managers(context& c, Admit::Reader request) {
  if (request.getCharter() == 0)
    return;
  c.state<Room>().setCharter(request.getCharter());
  const auto managers = c.table<Manager>("managers");
  for (const auto& [who, manager] : managers.after("", managers_max))
    managers.erase(who);
  std::uint32_t rank = 0;
  for (const auto who : request.getSuccessors())
    managers.put(*person_named(who), *person_named(who)).setRank(++rank);
  for (const auto who : request.getAdmins())
    managers.put(*person_named(who), *person_named(who)).setRank(0);
}

} // namespace

SIGNET_BOT(room) {
  signatures();
  const auto tell_room = [](context& c, auto request) { c.tell("room", request.getRoom(), request); };
  on<Join>(tell_room);
  on<Leave>(tell_room);
  on<History>(tell_room);
  on<Remove>(tell_room);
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
    check_admission(c, say.getAdmit());
    c.tell("room", say.getRoom(), c.make<Post>([&](Post::Builder post) {
      if (say.getQuiet() == "all" || say.getQuiet() == "author")
        post.setQuiet(say.getQuiet());
      if (say.hasAdmit())
        post.setAdmit(say.getAdmit());
      auto said = post.initSaid();
      said.setSigned(c.message().signed_by_author);
      said.setText(say.getText());
      if (!c.message().file.is_zero())
        said.setFile(c.message().file.hex());
    }));
  });

  auto& each = actor_kind("room");
  each.on_dead_letter(skip);
  each.on_timer("send", [](context& c) { send_on(c); });
  // Clients ask before they appoint an admin, because earlier releases of this bot know none.
  each.open_to_clients("has-admins");
  each.on_query("has-admins", [](context& c) { c.reply("yes"); });
  // Retention may have deleted the newest charter, or a removal, from an admin's inbox.
  each.open_to_clients("charter");
  each.on_query("charter", [](context& c) {
    c.reply(std::to_string(c.state<Room>().getCharter()) + (may_admit(c, {}) ? " admin" + named_outsiders(c) : ""));
  });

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
    c.table<Member>("members").erase(c.user());
    c.table<Manager>("managers").erase(c.user());
    if (!owner_of(c))
      c.reply("Left: " + c.key().text());
  });

  each.on<Admit>([](context& c, Admit::Reader request) {
    c.validate(may_admit(c, request), "That is for the owner of a closed room.");
    admit(c, request);
    if (request.getCharter() >= c.state<Room>().getCharter())
      set_managers(c, request);
  });

  each.on<Said>([](context& c, Said::Reader came) { forward(c, came, ""); });

  each.on<Post>([](context& c, Post::Reader post) {
    forward(c, post.getSaid(), post.getQuiet() == "author" ? c.user().hex() : post.getQuiet().cStr());
    if (!post.hasAdmit() || !may_admit(c, post.getAdmit()))
      return;
    admit(c, post.getAdmit());
    // Of two concurrent changes the first one counts, as it does for the members.
    if (post.getAdmit().getCharter() > c.state<Room>().getCharter())
      set_managers(c, post.getAdmit());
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
