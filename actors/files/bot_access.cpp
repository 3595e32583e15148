#include "actors/files/bot_access.hpp"

#include "storage/setup/founding.hpp"
#include "storage/views/files.hpp"

#include <fcntl.h>
#include <nlohmann/json.hpp>
#include <sys/stat.h>

namespace signet {
namespace {

constexpr std::uint64_t lent_for_ms = 180'000;

/// The directories stay: processes may hold them.
void empty_lending_place(const std::filesystem::path& place) {
  std::error_code none;
  if (struct stat about{}; ::lstat(place.c_str(), &about) == 0 && S_ISDIR(about.st_mode) && about.st_uid == ::geteuid())
    for (std::filesystem::recursive_directory_iterator each{place, none}, end; each != end; each.increment(none))
      ::unlink(each->path().c_str());
}

} // namespace

std::filesystem::path lending_place(const std::filesystem::path& data, bool is_encrypted) {
  const auto whole = std::filesystem::absolute(data);
  return is_encrypted ? std::filesystem::path{"/dev/shm/signet-" +
                                              hash(label::file, as_bytes(whole.native())).hex().substr(0, 16)}
                      : whole / "lent";
}

result<std::filesystem::path> make_lending_directory(const std::filesystem::path& place, const std::string& bot) {
  return make_private_directory(place).and_then([&]() -> result<std::filesystem::path> {
    if (struct stat about{}; ::lstat(place.c_str(), &about) != 0 || about.st_uid != ::geteuid())
      return fail(ec::io, place.string() + " belongs to another user; remove it");
    auto out = place / bot;
    if ((::mkdir(out.c_str(), 0700) != 0 && errno != EEXIST) ||
        ::chmod(out.c_str(), 0711) != 0) // a bot may be another user
      return io_failure(out.string());
    return out;
  });
}

struct bot_file_access::work {
  job asked;
  digest name;
  std::filesystem::path path, written;
  descriptor file{};
  std::optional<file_tree> tree{};
  std::uint32_t block = 0;

  void answer(const result<std::string>& text) const {
    const auto code = text ? ec::ok : text.error().code;
    const bool is_for_good = code == ec::not_found || code == ec::too_large || code == ec::malformed;
    asked.tell({asked.order.id,
                text          ? bot_fetched::kind::answered
                : is_for_good ? bot_fetched::kind::refused
                              : bot_fetched::kind::away,
                text ? *text : render(text.error())});
  }
  status open() {
    file = descriptor{::open(written.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600)};
    return file && ::fchmod(file.get(), 0644) == 0 ? status{} : io_failure("lending a file");
  }
  std::uint64_t size() const { return static_cast<std::uint64_t>(::lseek(file.get(), 0, SEEK_END)); }
};

bot_file_access::bot_file_access(file_service& service, const file_service_handle& handle)
    : service_{service}, handle_{handle}, place_{handle.lent_in} {
  empty_lending_place(place_);
}
bot_file_access::~bot_file_access() { empty_lending_place(place_); }

void bot_file_access::take_back() {
  const auto txn = service_.ports().disk.read();
  std::erase_if(lent_, [&](const auto& each) {
    const auto& [until, bot, file] = each.second;
    const bool has_ended =
        until <= service_.ports().clock.steady() || (!file.is_zero() && !storage::find_file_for(txn, file, bot));
    return has_ended && (::unlink(each.first.c_str()) == 0 || errno == ENOENT);
  });
}

void bot_file_access::extend_loan(const work& what, const digest& file) {
  lent_[what.path] = lent_[what.written] = {service_.ports().clock.steady() + lent_for_ms, what.asked.bot, file};
}

void bot_file_access::go_on(void (bot_file_access::*step)(const work_ptr&), const work_ptr& what) const {
  handle_.post([step, what](file_service&, bot_file_access& bot_access) { (bot_access.*step)(what); });
}

void bot_file_access::serve(const job& asked) {
  const auto& request = asked.order.wanted.request;
  const auto name = digest::parse(request.url.substr(bots::file_url.size())).value_or(digest{});
  const auto path = place_ / asked.bot_name / (name.hex() + (request.method == "GET" ? "" : ".made"));
  const auto what = std::make_shared<work>(
      work{asked, name, path,
           request.method == "GET" ? path.string() + "." + std::to_string(asked.order.id) : path.string()});
  extend_loan(*what);
  if (const auto opened = what->open(); !opened)
    return what->answer(std::unexpected(opened.error()));
  if (request.method == "GET")
    return lend(what);
  const auto gathered = gather(*what);
  if (!gathered || !what->tree)
    return what->answer(gathered.transform([] { return std::string{}; }));
  store(what);
}

void bot_file_access::lend(const work_ptr& what) {
  const auto row = storage::find_file_for(service_.ports().disk.read(), what->name, what->asked.bot);
  if (!row || !service_.has_room(0))
    return what->answer(row ? fail(ec::disk_full)
                            : fail(ec::not_found, "the file has gone, or was never sent to this bot"));
  extend_loan(*what, what->name);
  if (what->block == row->name.blocks())
    return what->answer(::rename(what->written.c_str(), what->path.c_str()) == 0 ? result<std::string>{}
                                                                                 : io_failure("lending a file"));
  const auto first = what->block + (is_chunk(what->block) ? 0 : what->block == 0 ? 2 : 1);
  const auto count =
      std::min({piece_blocks_max, row->name.blocks() - first, page_chunks - chunk_of(first) % page_chunks});
  service_.get(*row, first, count, [this, what, first, count](const result<bytes>& chunks) {
    const auto written = chunks.and_then(
        [&](const bytes& all) { return write_exactly(what->file, std::uint64_t{chunk_of(first)} * chunk_bytes, all); });
    if (!written)
      return what->answer(std::unexpected(written.error()));
    what->block = first + count;
    go_on(&bot_file_access::lend, what);
  });
}

status bot_file_access::gather(work& what) {
  const auto& request = what.asked.order.wanted.request;
  const auto said = request.headers.find("at");
  const auto at = said == request.headers.end() ? 0 : std::strtoull(said->second.c_str(), nullptr, 10);
  if (at > what.size() || !service_.has_room(request.body.size()))
    return fail(at > what.size() ? ec::unavailable : ec::disk_full);
  if (at + request.body.size() > service_.rules().file_bytes_max)
    return fail(ec::too_large, "storage.file_bytes_max");
  if (auto written = write_exactly(what.file, at, as_bytes(request.body)); !written || request.method != "POST")
    return written;
  return file_tree::make(what.asked.bot, what.size(),
                         [&file = what.file, size = what.size()](std::uint64_t chunk) {
                           return read_exactly(file, chunk * chunk_bytes,
                                               std::min<std::uint64_t>(chunk_bytes, size - chunk * chunk_bytes));
                         })
      .transform([&](file_tree tree) { what.tree = std::move(tree); });
}

void bot_file_access::store(const work_ptr& what) {
  const auto& name = what->tree->name();
  service_.begin(name, [this, what, &name](const result<upload_standing>& standing) {
    if (standing && standing->stored) {
      handle_.post(
          [what, &name](file_service&, bot_file_access& bot_access) { bot_access.extend_loan(*what, name.id()); });
      return what->answer(nlohmann::json{
          {"file", name.id().hex()}, {"owner", name.owner.hex()}, {"root", name.root.hex()}, {"size", name.size_bytes}}
                              .dump());
    }
    if (!standing)
      return what->answer(std::unexpected(standing.error()));
    handle_.post([what, &name, first = standing->held](file_service& service, bot_file_access& bot_access) {
      const auto put = what->tree->read(first, piece_blocks_max).and_then([&](const bytes& blocks) {
        return service.put(name.owner, name.id(), first, blocks);
      });
      put ? bot_access.store(what) : what->answer(std::unexpected(put.error()));
    });
  });
}

} // namespace signet
