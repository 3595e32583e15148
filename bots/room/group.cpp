#include "group.hpp"

#include "group_version.hpp"

#include <algorithm>
#include <capnp/dynamic.h>
#include <charconv>
#include <format>
#include <map>
#include <set>

namespace room {
namespace {

using signet::permalink;
using signet::bots::context;
using signet::bots::parcel;

constexpr std::size_t members_max = 1'000;
constexpr std::size_t versions_per_page = 64;
constexpr std::size_t groups_per_page = 500;
constexpr std::size_t reply_bytes_max = 48'000;
constexpr std::size_t sealed_characters_max = 2'000;
/// For so long, a room without a record believes the first member who brings one.
constexpr std::chrono::hours rebuilding_time{1};

permalink person(capnp::Text::Reader hex) { return *permalink::parse(view(hex)); }

bool lists(capnp::List<capnp::Text>::Reader people, const permalink& who) {
  const auto hex = who.hex();
  return std::any_of(people.begin(), people.end(), [&](auto each) { return view(each) == hex; });
}

/// The link of a stored version, or an empty text.
std::string link_at(context& c, std::uint32_t number) {
  const auto newest = c.state<Room>().asReader().getNewest();
  if (number == newest.getNumber())
    return newest.getLink();
  const auto stored = c.table<Version>("versions").find(number);
  return stored ? link_of(c.key().text(), *stored) : "";
}

/// Stored data: whether the user may sign the first version of a group that an earlier release of this bot has run.
bool may_convert(context& c) {
  const auto managers = c.table<Manager>("managers").all();
  if (const auto own = c.table<Manager>("managers").find(c.user()))
    return std::ranges::none_of(managers, [&](const auto& each) { return each.second.getRank() < own->getRank(); });
  const auto owner = *permalink::parse(c.key().text().substr(0, 2 * permalink::size));
  const auto members = c.table<Member>("members");
  // A bot before 0.4.0 knew no successors.
  return managers.empty() && (owner == c.user() || (members.find(c.user()) && !members.find(owner)));
}

/// Applies the versions of one request. The rows of an erased person are deleted, so that person has no seat or role.
class record_writer {
public:
  record_writer(context& c, Change::Reader change) : c_{c}, change_{change} {
    for (const auto& [who, seat] : c.table<Seat>("seats").all())
      seats_.emplace(who.person(), seat.getVersion());
    for (const auto& [who, row] : c.table<Role>("roles").all())
      roles_.emplace(who.person(), role{.rank = row.getRank(), .version = row.getVersion()});
  }

  /// A version that the record already has is skipped, so a request can be repeated.
  void append(Version::Reader version) {
    require(c_, is_well_formed(version), "A version is malformed.");
    const auto link = link_of(c_.key().text(), version);
    const auto newest = state().getNewest();
    if (version.getNumber() <= newest.asReader().getNumber() && link_at(c_, version.getNumber()) == link)
      return;
    require(c_,
            version.getNumber() == newest.asReader().getNumber() + 1 &&
                version.getPrevious() == newest.asReader().getLink(),
            "Another version came first.");
    if (version.getNumber() == 1)
      begin(version);
    else
      require(c_, is_authorized(version, link), "That change is for an admin.");
    apply(version);
    list(version);
    store(version, link);
  }

  /// An admin can replace a key. Any other member can only supply one that is missing.
  void store_key(NameKey::Reader key) {
    const auto who = permalink::parse(view(key.getWho()));
    require(c_, who && key.getSealed().size() <= sealed_characters_max, "A key is malformed.");
    if (!seats_.contains(*who) || !seats_.contains(c_.user()) || change_.getNamed() != state().asReader().getNamed())
      return;
    const auto keys = c_.table<SealedKey>("keys");
    if (const auto known = is_admin() ? std::nullopt : keys.find(*who);
        known && known->getNamed() == change_.getNamed())
      return;
    auto row = keys.put(*who, *who);
    row.setNamed(change_.getNamed());
    row.setSealed(key.getSealed());
    concerned_.insert(*who);
  }

  void announce() {
    if (has_appended_)
      for (const auto& [who, version] : seats_)
        concerned_.insert(who);
    if (concerned_.empty())
      return;
    const auto notice = c_.make<Said>([&](Said::Builder said) {
      said.setRoom(c_.key().text());
      said.setNumber(state().getSaid());
      said.setVersion(state().getNewest().getNumber());
    });
    c_.send({.to = signet::to_many,
             .type = "Said",
             .content_type = "application/json; quiet=all",
             .body = notice.body,
             .thread = {},
             .reply_to = {},
             .audience = {concerned_.begin(), concerned_.end()}});
  }

private:
  struct role {
    std::uint32_t rank;
    std::uint32_t version;
  };

  Room::Builder state() { return c_.state<Room>(); }

  bool is_admin(const permalink& who) const { return roles_.contains(who) && roles_.at(who).rank == 0; }
  bool is_admin() const { return is_admin(c_.user()); }

  /// An admin, or the first successor if no admin is left.
  bool is_in_charge() const {
    const auto own = roles_.find(c_.user());
    return own != roles_.end() &&
           std::ranges::none_of(roles_, [&](const auto& each) { return each.second.rank < own->second.rank; });
  }

  void begin(Version::Reader version) {
    const bool is_brought_back = version.getStamp().size() > 0;
    // An empty room cannot know who has succeeded the creator, and outsiders cannot guess its name.
    const bool is_unverifiable = !has_unconverted_ && (is_brought_back || version.getParts() > 0);
    require(c_, is_unverifiable || may_convert(c_), "That change is for an admin.");
    require(c_, is_brought_back || person(version.getBy()) == c_.user(), "A version must name its sender.");
    state().setSecret(
        std::format("{:016x}{:016x}{:016x}{:016x}", c_.random()(), c_.random()(), c_.random()(), c_.random()()));
    if (is_brought_back) {
      state().setRebuilder(c_.user().hex());
      state().setRebuiltMs(c_.now().time_since_epoch().count());
    }
    for (const auto& [who, manager] : c_.table<Manager>("managers").all())
      c_.table<Manager>("managers").erase(who);
  }

  bool is_stamped(Version::Reader version, const std::string& link) {
    return view(version.getStamp()) == stamp_of(view(state().asReader().getSecret()), link);
  }

  bool is_rebuilding() {
    const signet::bots::time_point began{std::chrono::milliseconds{state().getRebuiltMs()}};
    return view(state().asReader().getRebuilder()) == c_.user().hex() && c_.now() < began + rebuilding_time;
  }

  bool is_authorized(Version::Reader version, const std::string& link) {
    if (version.getStamp().size() > 0 && (is_stamped(version, link) || is_rebuilding() || is_admin()))
      return true;
    if (person(version.getBy()) != c_.user())
      return false;
    if (!seats_.contains(c_.user()))
      return c_.table<Seat>("former").find(c_.user()) && withdraws_anything(version) && repeats_lost_removals(version);
    if (version.getStamp().size() == 0)
      state().setRebuiltMs(0);
    return is_in_charge() || repeats_lost_removals(version);
  }

  /// A former member cannot lengthen the record with versions that have no effect.
  bool withdraws_anything(Version::Reader version) const {
    const auto is_seated = [&](capnp::Text::Reader hex) { return seats_.contains(person(hex)); };
    const auto is_an_admin = [&](capnp::Text::Reader hex) { return is_admin(person(hex)); };
    return std::any_of(version.getRemove().begin(), version.getRemove().end(), is_seated) ||
           std::any_of(version.getDemote().begin(), version.getDemote().end(), is_an_admin);
  }

  /// Any member may leave, and may repeat the removals of versions that this room had accepted before a restore.
  bool repeats_lost_removals(Version::Reader version) {
    if (version.getVouches())
      return false;
    std::vector<Version::Reader> lost;
    for (const auto each : change_.getLost()) {
      const auto link = link_of(c_.key().text(), each);
      if (is_stamped(each, link) && link_at(c_, each.getNumber()) != link)
        lost.push_back(each);
    }
    // A lost version does not undo an addition or a promotion that was made after the record had reached its number.
    const auto was_removed = [&](capnp::Text::Reader hex) {
      const auto who = person(hex);
      return who == c_.user() || !seats_.contains(who) || std::ranges::any_of(lost, [&](auto each) {
               return lists(each.getRemove(), who) && seats_.at(who) <= each.getNumber();
             });
    };
    const auto was_demoted = [&](capnp::Text::Reader hex) {
      const auto who = person(hex);
      return !roles_.contains(who) || std::ranges::any_of(lost, [&](auto each) {
        return (lists(each.getDemote(), who) || lists(each.getRemove(), who)) &&
               roles_.at(who).version <= each.getNumber();
      });
    };
    return std::all_of(version.getRemove().begin(), version.getRemove().end(), was_removed) &&
           std::all_of(version.getDemote().begin(), version.getDemote().end(), was_demoted);
  }

  void drop_role(const permalink& who) {
    if (roles_.erase(who) > 0)
      c_.table<Role>("roles").erase(who);
  }

  void give_role(const permalink& who, role given) {
    if (!seats_.contains(who) || is_admin(who))
      return;
    roles_[who] = given;
    auto row = c_.table<Role>("roles").put(who, who);
    row.setRank(given.rank);
    row.setVersion(given.version);
  }

  void add(const permalink& who, std::uint32_t number) {
    if (seats_.emplace(who, number).second)
      c_.table<Seat>("seats").put(who, who).setVersion(number);
    if (has_unconverted_)
      c_.table<Member>("members").erase(who);
  }

  void remove(const permalink& who, std::uint32_t number) {
    if (seats_.erase(who) == 0)
      return;
    drop_role(who);
    c_.table<Seat>("seats").erase(who);
    c_.table<SealedKey>("keys").erase(who);
    c_.table<Seat>("former").put(who, who).setVersion(number);
    concerned_.insert(who);
  }

  void apply(Version::Reader version) {
    const auto number = version.getNumber();
    for (const auto who : version.getRemove())
      remove(person(who), number);
    for (const auto who : version.getDemote())
      if (is_admin(person(who)))
        drop_role(person(who));
    if (!version.getVouches())
      return;
    for (const auto who : version.getAdd())
      add(person(who), number);
    for (const auto& [who, held] : auto{roles_})
      if (held.rank > 0)
        drop_role(who);
    for (const auto who : version.getPromote())
      give_role(person(who), {.rank = 0, .version = number});
    std::uint32_t rank = 0;
    for (const auto who : version.getSuccessors())
      give_role(person(who), {.rank = ++rank, .version = number});
    const auto admins = std::ranges::count_if(roles_, [](const auto& each) { return each.second.rank == 0; });
    require(c_, seats_.size() <= members_max && std::cmp_less_equal(admins, admins_max), "The group is full.");
  }

  void list(Version::Reader version) {
    if (version.getAdd().size() + version.getRemove().size() == 0)
      return;
    c_.tell("listing", "all", c_.make<Listing>([&](Listing::Builder listing) {
      listing.setRoom(c_.key().text());
      listing.setAdd(version.getAdd());
      listing.setRemove(version.getRemove());
    }));
  }

  void store(Version::Reader version, const std::string& link) {
    auto row = c_.table<Version>("versions").put(version.getNumber());
    copy_fields(version, row);
    row.setStamp(stamp_of(view(state().asReader().getSecret()), link));
    state().getNewest().setNumber(version.getNumber());
    state().getNewest().setLink(link);
    if (version.getName().size() > 0)
      state().setNamed(link);
    has_appended_ = true;
  }

  static void copy_fields(capnp::DynamicStruct::Reader from, capnp::DynamicStruct::Builder to) {
    for (const auto field : from.getSchema().getFields())
      if (from.has(field))
        to.set(field, from.get(field));
  }

  context& c_;
  Change::Reader change_;
  /// The version that has added each member.
  std::map<permalink, std::uint32_t> seats_;
  std::map<permalink, role> roles_;
  /// Who is told of this request.
  std::set<permalink> concerned_;
  bool has_appended_ = false;
  /// Stored data: an earlier release of this bot has listed members whom no version has added yet.
  bool has_unconverted_ = !c_.table<Member>("members").all(1).empty();
};

/// A former member reads up to the version that has removed them.
std::uint32_t last_readable(context& c) {
  if (c.table<Seat>("seats").find(c.user()))
    return c.state<Room>().asReader().getNewest().getNumber();
  const auto former = c.table<Seat>("former").find(c.user());
  return former ? former->getVersion() : 0;
}

std::vector<Version::Reader> page_of_versions(context& c, std::uint32_t after, std::uint32_t last) {
  std::vector<Version::Reader> page;
  std::size_t bytes = 0;
  if (after >= last)
    return page;
  for (const auto& [number, version] : c.table<Version>("versions").range(after + 1, last + 1, versions_per_page)) {
    bytes += parcel{version}.body.size();
    if (bytes > reply_bytes_max)
      break;
    page.push_back(version);
  }
  return page;
}

} // namespace

bool is_group(context& c) {
  const auto name = c.key().text();
  constexpr auto slash = 2 * permalink::size;
  return name.size() == slash + 1 + 32 && name.find_first_not_of("0123456789abcdef") == slash && name[slash] == '/' &&
         name.find_first_not_of("0123456789abcdef", slash + 1) == std::string::npos;
}

void require(context& c, bool holds, std::string_view sentence) {
  if (!holds)
    c.refuse(std::format("Group {}: {}", c.key().text(), sentence));
}

void change_group(context& c, Change::Reader change) {
  c.validate(is_group(c), "That is for a group.");
  std::size_t people = 0;
  for (const auto version : change.getVersions())
    people += version.getAdd().size() + version.getRemove().size();
  require(c,
          people <= people_per_change_max && change.getKeys().size() <= people_per_change_max &&
              change.getVersions().size() + change.getLost().size() <= versions_per_page,
          "That is too much at a time.");
  record_writer writer{c, change};
  for (const auto version : change.getVersions())
    writer.append(version);
  for (const auto key : change.getKeys())
    writer.store_key(key);
  writer.announce();
}

void post_to_group(context& c, Post::Reader post, const std::string& content_type) {
  const auto under = post.getVersion();
  require(c, under.getNumber() > 0, "This post was not delivered, because its app is outdated. Update the app.");
  require(c, link_at(c, under.getNumber()) == view(under.getLink()) && under.getLink().size() > 0,
          "The room lacks the version of this post.");
  std::vector<permalink> members;
  for (const auto& [who, seat] : c.table<Seat>("seats").all())
    members.push_back(who.person());
  require(c, std::ranges::contains(members, c.user()), "Only a member can post.");
  auto state = c.state<Room>();
  state.setSaid(state.getSaid() + 1);
  state.setSent(state.getSaid());
  const auto said = c.make<Said>([&](Said::Builder out) {
    out.setRoom(c.key().text());
    out.setNumber(state.getSaid());
    out.setAuthor(c.user().hex());
    out.setSigned(post.getSaid().getSigned());
    if (post.getSaid().hasFile())
      out.setFile(post.getSaid().getFile());
    out.setVersion(state.getNewest().getNumber());
  });
  c.send({.to = signet::to_many,
          .type = "Said",
          .content_type = content_type,
          .body = said.body,
          .thread = {},
          .reply_to = {},
          .audience = std::move(members),
          .file = signet::digest::parse(view(post.getSaid().getFile())).value_or(signet::digest{})});
}

void show_record(context& c) {
  std::uint32_t after = 0;
  const auto text = c.text();
  c.validate(std::from_chars(text.data(), text.data() + text.size(), after).ec == std::errc{},
             "Name the number of the last version that you have.");
  const auto readable = last_readable(c);
  const auto page = page_of_versions(c, after, readable);
  const auto record = c.make<Record>([&](Record::Builder out) {
    out.setNewest(c.state<Room>().asReader().getNewest());
    out.setReadable(readable);
    auto versions = out.initVersions(static_cast<unsigned>(page.size()));
    for (unsigned i = 0; i < page.size(); ++i)
      versions.setWithCaveats(i, page[i]);
    if (const auto key = c.table<SealedKey>("keys").find(c.user()))
      out.setKey(*key);
  });
  c.reply(signet::as_text(record.body));
}

void update_listing(context& c, Listing::Reader listing) {
  const auto groups = c.table<Seat>("groups");
  for (const auto who : listing.getRemove())
    groups.erase({person(who), listing.getRoom()});
  for (const auto who : listing.getAdd())
    groups.put({person(who), listing.getRoom()}, person(who));
}

void show_listing(context& c) {
  std::string page = "groups";
  for (const auto& [key, seat] :
       c.table<Seat>("groups").range({c.user(), std::string{c.text()} + "!"}, {c.user(), "~"}, groups_per_page))
    page += " " + key.text(1);
  c.reply(page);
}

void show_unconverted_members(context& c) {
  std::string members;
  if (is_group(c) && (c.table<Member>("members").find(c.user()) || c.table<Seat>("seats").find(c.user())))
    for (const auto& [who, member] : c.table<Member>("members").all(members_max))
      members += who.text();
  c.reply(members.empty() ? "none" : members);
}

} // namespace room
