#include "objects.hpp"

#include "json_fields.hpp"

#include <capnp/compat/json.h>
#include <capnp/dynamic.h>

#include <cstring>

namespace signet::bots {
namespace {

/// Cap'n Proto hands out schemas by C++ type only. This type stands for the one that is wanted at the moment.
thread_local const capnp::_::RawBrandedSchema* wanted_schema = nullptr;
struct wanted_type {
  struct _capnpPrivate {
    struct IsStruct;
    static const capnp::_::RawBrandedSchema* brand() { return wanted_schema; }
  };
};

constexpr int nesting_max_of_users = 16;

bool looks_like_json(bytes_view body) {
  // The first four bytes of a canonical object are 0, or FC FF FF FF.
  return !body.empty() && body.front() != 0 && body.front() != 0xFC;
}

} // namespace

struct any_object::parts {
  capnp::MallocMessageBuilder message{64};  // words at first: a turn may hold thousands of rows
  capnp::AnyPointer::Builder root = message.getRoot<capnp::AnyPointer>();
};
any_object::any_object() : parts_{std::make_unique<parts>()} {}
any_object::any_object(any_object&&) noexcept = default;
any_object& any_object::operator=(any_object&&) noexcept = default;
any_object::~any_object() = default;
void* any_object::root() const { return &parts_->root; }

capnp::StructSchema schema_of(const object_type& type) {
  wanted_schema = static_cast<const capnp::_::RawBrandedSchema*>(type.schema);
  return capnp::Schema::from<wanted_type>();
}

std::string name_of(const object_type& type) { return schema_of(type).getShortDisplayName().cStr(); }

bytes to_canonical(const any_object& value) {
  const auto words = root_of(value).asReader().getAs<capnp::AnyStruct>().canonicalize();
  const auto raw = words.asBytes();
  return {raw.begin(), raw.end()};
}

any_object from_segment(bytes_view raw, int nesting_max) {
  constexpr auto word_size = sizeof(capnp::word);
  KJ_REQUIRE(!raw.empty() && raw.size() % word_size == 0, "not whole words");
  auto words = kj::heapArray<capnp::word>(raw.size() / word_size);
  std::memcpy(words.asBytes().begin(), raw.data(), raw.size());
  capnp::ReaderOptions limits;
  limits.traversalLimitInWords = 4 * words.size() + 64;
  limits.nestingLimit = nesting_max;
  const kj::ArrayPtr<const capnp::word> segments[] = {words};
  capnp::SegmentArrayMessageReader reader{kj::arrayPtr(segments, 1), limits};
  any_object out;
  root_of(out).set(reader.getRoot<capnp::AnyPointer>());
  return out;
}

bytes write_object(const any_object& value, const object_type& type, std::string_view content_type) {
  if (content_type == content_type_capnp)
    return to_canonical(value);
  const auto text =
    capnp::JsonCodec{}.encode(root_of(value).asReader().getAs<capnp::DynamicStruct>(schema_of(type)), schema_of(type));
  return to_bytes(as_bytes({text.begin(), text.size()}));
}

std::optional<any_object> read_object(bytes_view body, const object_type& type, std::string_view content_type) {
  const bool json = content_type == content_type_json || (content_type != content_type_capnp && looks_like_json(body));
  try {
    if (!json) {
      auto value = from_segment(body, nesting_max_of_users);
      // Reading it once as what it should be finds pointers of a wrong kind now and not in the handler.
      static_cast<void>(root_of(value).asReader().getAs<capnp::AnyStruct>());
      return value;
    }
    if (!is_utf8(as_text(body)))
      return std::nullopt;
    any_object value;
    capnp::JsonCodec codec;
    codec.setMaxNestingDepth(nesting_max_of_users);
    codec.decode(kj::arrayPtr(reinterpret_cast<const char*>(body.data()), body.size()),
                 root_of(value).initAs<capnp::DynamicStruct>(schema_of(type)));
    return value;
  } catch (const kj::Exception&) {
    return std::nullopt;
  }
}

} // namespace signet::bots
