#include "clients/cpp/file_transfer.hpp"

#include "clients/cpp/partial_download.hpp"
#include "clients/cpp/upload_source.hpp"
#include "messages/envelope/pace.hpp"
#include "messages/util/sync_directory.hpp"

#include <fcntl.h>
#include <fstream>
#include <sys/stat.h>

namespace signet::client_core {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::hours upload_keys_kept{24};
/// Blocks in flight. A node refuses a download request while 512 KiB of answers wait to be sent to the client.
constexpr std::uint32_t upload_window_blocks = 4 * piece_blocks_max, download_window_blocks = 2 * piece_blocks_max;

std::uint32_t block_number(const client::json_answer& answer, const char* name) {
  const auto found = answer.fields.find(name);
  return found != answer.fields.end() && found->is_number_unsigned() ? found->get<std::uint32_t>() : 0;
}

/// With the key of the last time if not a byte has changed, else with a new one.
result<upload_source> private_source_of(const descriptor& file, attachment_metadata& metadata,
                                        const fs::path& kept_in) {
  std::error_code ignored;
  fs::create_directory(kept_in.parent_path(), ignored);
  for (const auto& each : fs::directory_iterator{kept_in.parent_path(), ignored})
    if (each.last_write_time(ignored) + upload_keys_kept < fs::file_time_type::clock::now())
      fs::remove(each, ignored);
  if (const auto before = parse_attachment_metadata(read_file(kept_in, body_bytes_max).value_or(bytes{}));
      before && before->size_bytes == metadata.size_bytes) {
    metadata.key = before->key;
    if (auto same = upload_source::make(file, metadata); !same || same->name().root == before->root)
      return same;
  }
  metadata.key = random_id<digest>(system_random());
  return upload_source::make(file, metadata).and_then([&](upload_source source) {
    metadata.root = source.name().root;
    return write_file(kept_in, as_bytes(to_json_text(metadata)), true).transform([&] { return std::move(source); });
  });
}

bool have_same_contents(const fs::path& one, const fs::path& other) {
  std::error_code none;
  if (fs::file_size(one, none) != fs::file_size(other, none))
    return false;
  std::ifstream first{one, std::ios::binary}, second{other, std::ios::binary};
  return second && std::equal(std::istreambuf_iterator<char>{first}, {}, std::istreambuf_iterator<char>{second});
}

result<fs::path> move_to_free_name(const fs::path& part, const fs::path& name) {
  for (int number = 1;; ++number) {
    auto path = part.parent_path() /
                (number == 1 ? name.string()
                             : name.stem().string() + " (" + std::to_string(number) + ")" + name.extension().string());
    std::error_code none;
    if (fs::exists(fs::symlink_status(path, none)) && !have_same_contents(part, path))
      continue;
    if (::rename(part.c_str(), path.c_str()) != 0)
      return io_failure(path.string());
    return sync_directory(part.parent_path()).transform([&] { return path; });
  }
}

} // namespace

file_transfer::file_transfer(const own_identity& who, connector connect, std::chrono::milliseconds timeout,
                             progress_handler on_progress, delay_handler on_delay)
    : who_{who}, connect_{std::move(connect)}, timeout_{timeout},
      on_progress_{std::move(on_progress)}, on_delay_{std::move(on_delay)} {}

status file_transfer::with_retries(const std::function<status()>& work) {
  for (gives_up_at_ = in(3 * timeout_);; pause_for(std::chrono::milliseconds(200))) {
    auto done = node_ ? work() : connect_().and_then([&](std::unique_ptr<client> node) {
      node_ = std::move(node);
      return work();
    });
    if (!done)
      node_.reset();
    if (done || !is_transient(done.error().code))
      return done;
    if (in({}) > gives_up_at_)
      return fail(done.error(), done.error().context + "; repeat the transfer to resume it, at this or another node");
  }
}

status
file_transfer::stream(const file_name& of, std::uint32_t first, std::uint32_t window_blocks,
                      const std::function<result<std::uint64_t>(std::uint32_t, std::uint32_t)>& ask,
                      const std::function<result<std::uint32_t>(std::uint32_t, const client::json_answer&)>& take) {
  struct request {
    std::uint64_t id;
    std::uint32_t first, count;
    steady_ms at;
  };
  std::deque<request> asked;
  pace link{window_blocks, 50};
  auto request_blocks_max =
      static_cast<std::uint32_t>(std::max<std::size_t>(1, (node_->packet_bytes_max() - 256) / chunk_bytes));
  for (auto next = first, in_flight = 0U; first < of.blocks() || !asked.empty();) {
    while (const auto count = std::min({link.room(in_flight), of.blocks() - next, request_blocks_max})) {
      const auto id = ask(next, count);
      if (!id)
        return std::unexpected(id.error());
      asked.push_back({*id, next, count, system_clock().steady()});
      next += count;
      in_flight += count;
    }
    const auto oldest = asked.front();
    asked.pop_front();
    in_flight -= oldest.count;
    const auto reached = node_->answer_to(oldest.id).and_then(
        [&](const client::json_answer& answer) { return oldest.first == first ? take(first, answer) : first; });
    if (!reached)
      return std::unexpected(reached.error());
    if (oldest.first != first)
      continue;
    if (*reached <= first)
      return fail(ec::unknown_outcome, "the file transfer makes no progress");
    link.answered(of.offset_of(first + oldest.count) - of.offset_of(first),
                  value(system_clock().steady()) - value(oldest.at));
    request_blocks_max = *reached < first + oldest.count ? *reached - first : request_blocks_max;
    first = std::min(*reached, of.blocks());
    next = first == oldest.first + oldest.count ? std::max(next, first) : first;
    gives_up_at_ = in(3 * timeout_);
    on_progress_(of, first);
  }
  return {};
}

result<client::json_answer> file_transfer::begin_upload(const file_name& name) {
  const nlohmann::json request{{"begin", name.root.hex()}, {"size", name.size_bytes}};
  auto first = node_->post("file", request).and_then([&](std::uint64_t id) { return node_->answer_to(id); });
  if (first || (first.error().code != ec::overloaded && first.error().code != ec::rate_limited))
    return first;
  if (first.error().code == ec::overloaded && on_delay_)
    std::exchange(on_delay_, {})(first.error());
  return node_->ask_json("file", request); // it repeats the request on the same connection
}

status file_transfer::put(const upload_source& source) {
  const auto& name = source.name();
  const auto ask = [&, id = name.id().hex()](std::uint32_t first, std::uint32_t count) {
    return source.read(first, count).and_then([&](const bytes& blocks) {
      return node_->post("file", {{"put", id}, {"first", first}}, blocks);
    });
  };
  // Other nodes may copy it more slowly than it came.
  for (const std::chrono::microseconds copying{name.size_bytes}; in({}) < gives_up_at_ + copying;) {
    auto upload_state = begin_upload(name);
    if (!upload_state)
      return std::unexpected(upload_state.error());
    const auto held = std::min(block_number(*upload_state, "have"), name.blocks());
    if (held == name.blocks() && upload_state->fields["stored"] == true)
      return {};
    if (auto sent =
            stream(name, held, upload_window_blocks, ask,
                   [](std::uint32_t, const client::json_answer& answer) { return block_number(answer, "have"); });
        !sent)
      return sent.error().code == ec::wrong_hash ? file_has_changed() : sent;
  }
  return fail(ec::not_leader, "the file is not stored on a majority of the nodes yet");
}

result<attachment_metadata> file_transfer::upload(const fs::path& file, bool is_private) {
  const descriptor in{::open(file.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
  struct stat about {};
  if (!in || ::fstat(in.get(), &about) != 0)
    return fail(ec::configuration, io_failure("cannot read " + file.string()).error().context);
  if (!S_ISREG(about.st_mode))
    return fail(ec::configuration,
                file.string() +
                    " is not a regular file; pack a directory into an archive, or save a stream to a file, first");
  attachment_metadata metadata{who_.who(), {}, static_cast<std::uint64_t>(about.st_size), {}, file.filename().string(),
                               {}};
  const auto fits = [&](const client::json_answer& answer) {
    const auto limit = std::min<std::uint64_t>(block_number(answer, "limit"), file_bytes_max);
    return metadata.size_bytes <= limit
               ? status{}
               : fail(ec::too_large, "this cluster accepts files of at most " + std::to_string(limit) +
                                         " bytes; the operator can raise storage.file_bytes_max");
  };
  const auto kept_in =
      who_.directory / "uploads" / hash(label::file, as_bytes(fs::absolute(file).lexically_normal().native())).hex();
  return with_retries([&] {
           return node_->ask_json("file", {{"limit", true}}).and_then(fits);
         })
      .and_then(
          [&] { return is_private ? private_source_of(in, metadata, kept_in) : upload_source::make(in, metadata); })
      .and_then([&](const upload_source& source) {
        metadata.root = source.name().root;
        return with_retries([&] { return put(source); });
      })
      .transform([&] { return metadata; });
}

status file_transfer::get(const attachment_metadata& metadata, partial_download& into) {
  const auto name = metadata.stored();
  block_checker checker{name};
  const auto ask = [&, id = name.id().hex()](std::uint32_t first, std::uint32_t count) {
    return node_->post("file", {{"get", id}, {"first", first}, {"count", count}});
  };
  bytes plain; // of one answer
  const auto take = [&](std::uint32_t next, const client::json_answer& answer) {
    plain.clear();
    std::uint64_t at = 0;
    status decrypted;
    const auto gather = [&](std::uint32_t block, bytes_view content) {
      ++next;
      if (!decrypted || !is_chunk(block))
        return;
      if (plain.empty())
        at = std::uint64_t{chunk_of(block)} * metadata.plain_chunk_bytes();
      decrypted =
          metadata.unlock(chunk_of(block), content).transform([&](const bytes& chunk) { append(plain, chunk); });
    };
    return checker.check(next, answer.data, gather)
        .and_then([&] { return decrypted; })
        .and_then([&] { return into.write(at, plain); })
        .transform([&] { return next; });
  };
  const auto here = into.size_bytes() / metadata.plain_chunk_bytes();
  const auto first = block_of(static_cast<std::uint32_t>(std::min<std::uint64_t>(here, name.chunks() - 1)));
  while (const auto above = checker.lacks(first)) {
    const auto seen = ask(*above, 1)
                          .and_then([&](std::uint64_t id) { return node_->answer_to(id); })
                          .and_then([&](const auto& answer) { return take(*above, answer); });
    if (!seen || *seen == *above)
      return seen ? fail(ec::unknown_outcome, "the file transfer makes no progress") : std::unexpected(seen.error());
  }
  return stream(name, first, download_window_blocks, ask, take);
}

result<fs::path> file_transfer::download(const attachment_metadata& metadata, const fs::path& directory) {
  const auto part =
      directory / ("." + hash(label::file, {metadata.stored().id().view(), metadata.key.view()}).hex() + ".part");
  auto into = partial_download::open(part, metadata.plain_chunk_bytes());
  if (!into)
    return std::unexpected(into.error());
  const auto got = with_retries([&] { return get(metadata, *into); }).and_then([&] { return into->sync(); });
  if (!got && (got.error().code == ec::not_found || into->size_bytes() == 0))
    ::unlink(part.c_str());
  return got.and_then([&] { return move_to_free_name(part, safe_file_name(metadata.name)); });
}

} // namespace signet::client_core
