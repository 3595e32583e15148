// Implements signet/client.hpp: wires the parts of the library together and turns their errors into exceptions.

#include "clients/cpp/signet/client.hpp"

#include "clients/cpp/encryption_keys.hpp"
#include "clients/cpp/inbox.hpp"
#include "clients/cpp/outbox.hpp"
#include "clients/cpp/queries.hpp"

#include <algorithm>
#include <cerrno>
#include <poll.h>

namespace signet::clients {
namespace {

namespace core = client_core;

[[noreturn]] void throw_error(const signet::error& problem) {
  // This code also stands for a wrong argument, so its general sentence would mislead.
  const bool is_argument = problem.code == ec::configuration && !problem.context.empty();
  throw error{std::string{name(problem.code)}, is_argument ? problem.context : render(problem)};
}

template <class T>
T value_or_throw(result<T> from) {
  if (!from)
    throw_error(from.error());
  if constexpr (!std::is_void_v<T>)
    return std::move(*from);
}

/// Callers may pass milliseconds::max(), which the clock cannot add.
std::chrono::milliseconds bounded(std::chrono::milliseconds timeout) {
  return std::clamp<std::chrono::milliseconds>(timeout, {}, std::chrono::years{10});
}

options validated(options settings) {
  if (settings.nodes.empty())
    throw_error({ec::configuration, "options.nodes is empty; name at least one node"});
  for (const auto& url : settings.nodes)
    value_or_throw(core::parse_node_url(url));
  if (settings.timeout.count() <= 0)
    throw_error({ec::configuration, "options.timeout must be positive"});
  if (!settings.on_warning)
    settings.on_warning = [](const std::string&) {};
  return settings;
}

core::home home_of(const options& settings) {
  auto where = core::home::find(settings.home.string());
  where.restrict_to(settings.name);
  return where;
}

result<core::own_identity> load_or_make_identity(const core::home& where, const std::string& name) {
  if (auto known = where.load(name); known || known.error().code != ec::not_found)
    return known;
  return where.make_identity(name).and_then([](const core::own_identity& made) {
    return core::note_how_it_reads(made, core::reads_with::signet).transform([&] { return made; });
  });
}

core::client_options connection_options(const options& settings) {
  core::client_options out;
  out.trust.ca_file = settings.ca_file.string();
  out.patience = bounded(settings.timeout);
  out.invitation = settings.invitation;
  // A full window of 32 deliveries must fit the connection's queue while a send waits for its receipt.
  out.packet_bytes_max = 384 << 10;
  return out;
}

std::string privacy_word(privacy_mode mode) {
  switch (mode) {
    case privacy_mode::preferred: return "preferred";
    case privacy_mode::off: return "off";
    case privacy_mode::required: break;
  }
  return "required";
}

} // namespace

struct client::state {
  explicit state(const options& settings)
      : where{home_of(settings)}, who{value_or_throw(load_or_make_identity(where, settings.name))},
        connection{where, who, settings.nodes, connection_options(settings), settings.on_warning},
        outbox{where, who, connection, privacy_word(settings.privacy), settings.on_warning},
        inbox{where, who, connection, settings.privacy != privacy_mode::off, settings.on_warning} {
    inbox.before_subscribing = [this](core::client& node) { return outbox.prepare(node); };
  }

  /// It connects only when it is used.
  core::file_transfer file_transfer() {
    const auto keep_alive = [this](const file_name&, std::uint32_t) {
      if (auto* idle = connection.current())
        (void)idle->keep_alive();
    };
    return {who, [this] { return connection.connect_any(); }, connection.timeout(), keep_alive};
  }

  core::home where;
  core::own_identity who;
  core::failover_connection connection;
  core::outbox outbox;
  core::inbox inbox;
};

client::client(options settings) : state_{std::make_unique<state>(validated(std::move(settings)))} {
  value_or_throw(state_->outbox.open());
}
client::client(client&&) noexcept = default;
client& client::operator=(client&&) noexcept = default;
client::~client() = default;

std::string client::id() const { return state_->who.who().hex(); }

receipt client::send(const std::string& to, const outgoing& what) { return send_batch(to, {&what, 1}).front(); }

std::vector<receipt> client::send_batch(const std::string& to, std::span<const outgoing> what) {
  if (what.empty())
    return {};
  return value_or_throw(state_->outbox.send(to, what, state_->file_transfer()));
}

std::vector<receipt> client::flush() { return value_or_throw(state_->outbox.flush()); }

std::vector<message> client::receive(std::chrono::milliseconds timeout) {
  auto received = state_->inbox.receive(core::in(bounded(timeout)));
  if (!received && received.error().code == ec::bad_signature)
    throw error{"bad_delivery", "a node has sent data that does not verify: " + received.error().context};
  return value_or_throw(std::move(received));
}

void client::acknowledge(const message& up_to) { value_or_throw(state_->inbox.acknowledge(up_to)); }

std::filesystem::path client::download(const attachment& file, const std::filesystem::path& directory) {
  const auto metadata = core::parse_attachment_metadata(as_bytes(file.handle));
  if (!metadata)
    throw_error({ec::configuration, "download() takes an attachment that receive() has returned"});
  if (std::error_code problem; !std::filesystem::create_directories(directory, problem) && problem)
    throw_error({ec::io, "cannot create the directory \"" + directory.string() + "\": " + problem.message()});
  return value_or_throw(state_->file_transfer().download(*metadata, directory));
}

std::string client::query(const std::string& bot, const std::string& name, const std::string& text,
                          const std::string& actor) {
  const auto who = value_or_throw(state_->where.resolve(bot));
  value_or_throw(core::validate_query(name, text, actor));
  auto said = value_or_throw(core::query_bot(state_->connection, who, name, text, actor));
  if (said.how != core::query_reply::kind::answered)
    throw error{said.how == core::query_reply::kind::refused ? "query_refused" : "query_failed", said.text};
  return std::move(said.text);
}

std::vector<client*> client::wait(std::span<client* const> clients, std::chrono::milliseconds timeout) {
  constexpr std::chrono::milliseconds keep_alive_step{5'000};
  for (const auto until = core::in(bounded(timeout));;) {
    std::vector<client*> ready;
    std::vector<pollfd> sockets;
    for (auto* each : clients) {
      if (each->state_->inbox.needs_receive())
        ready.push_back(each);
      else
        sockets.push_back({each->state_->connection.current()->socket(), POLLIN, 0});
    }
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - std::chrono::steady_clock::now());
    if (!ready.empty() || left.count() <= 0)
      return ready;
    if (::poll(sockets.data(), sockets.size(), static_cast<int>(std::min(left, keep_alive_step).count())) < 0 &&
        errno != EINTR)
      throw_error(io_failure("waiting for the nodes").error());
  }
}

} // namespace signet::clients
