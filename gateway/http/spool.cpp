#include "gateway/http/spool.hpp"

#include "clients/cpp/recipient_keys.hpp"

namespace signet::gateway {

result<std::unique_ptr<spooled_transfer>> spooled_transfer::open(const services& shared, const std::string& account) {
  const auto directory = shared.access.home.spool() / random_id<token_nonce>(system_random()).hex();
  return account_connection::open(shared.access, account).and_then([&](std::unique_ptr<account_connection> connection) {
    return make_owner_directory(directory).transform(
        [&] { return std::make_unique<spooled_transfer>(std::move(connection), directory); });
  });
}

spooled_transfer::spooled_transfer(std::unique_ptr<account_connection> connection, std::filesystem::path directory)
    : connection_{std::move(connection)}, directory_{std::move(directory)} {}

spooled_transfer::~spooled_transfer() {
  std::error_code removed_at_next_start;
  std::filesystem::remove_all(directory_, removed_at_next_start);
}

result<std::uint64_t> spooled_transfer::find_limit() {
  std::uint64_t limit = 0;
  const auto asked = connection_->nodes.run([&](client_core::client& node) {
    return node.ask_json("file", {{"limit", true}}).transform([&](client_core::client::json_answer answer) {
      limit = read_json<std::uint64_t>(answer.fields["limit"]);
    });
  });
  return asked.transform([&] { return std::min<std::uint64_t>(limit, file_bytes_max); });
}

result<bool> spooled_transfer::is_private_to(const permalink& recipient, const std::string& privacy) {
  bool is_private = false;
  const auto asked = connection_->nodes.run([&](client_core::client& node) {
    return choose_readers(connection_->where, node, connection_->who.who(), recipient, privacy, connection_->warn)
        .transform([&](const std::vector<encryption_key>& readers) { is_private = !readers.empty(); });
  });
  connection_->nodes.close();
  return asked.transform([&] { return is_private; });
}

result<std::unique_ptr<client_core::client>> spooled_transfer::connect() {
  if (client_core::runtime::current().is_interrupted())
    return fail(ec::unavailable, "the gateway is stopping");
  return connection_->nodes.connect_any();
}

client_core::file_transfer spooled_transfer::files() {
  return {connection_->who, [this] { return connect(); }, connection_->nodes.timeout(),
          [](const file_name&, std::uint32_t) {}};
}

} // namespace signet::gateway
