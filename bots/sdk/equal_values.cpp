#include "equal_values.hpp"

#include "objects.hpp"

#include <capnp/dynamic.h>

namespace signet::bots {
namespace {

bool reads_alike(const capnp::DynamicValue::Reader& a, const capnp::DynamicValue::Reader& b);

bool structs_read_alike(capnp::DynamicStruct::Reader a, capnp::DynamicStruct::Reader b) {
  const auto is_same = [&](capnp::StructSchema::Field field) {
    return (!a.has(field) && !b.has(field)) || reads_alike(a.get(field), b.get(field));
  };
  const auto fields = a.getSchema().getNonUnionFields(); // GCC 14 mistakes a temporary here for a dangling reference
  for (const auto field : fields)
    if (!is_same(field))
      return false;
  const auto chosen = a.which(), other = b.which();
  KJ_IF_MAYBE (field, chosen) {
    KJ_IF_MAYBE (other_field, other) {
      return *field == *other_field && is_same(*field);
    }
  }
  return chosen == nullptr && other == nullptr;
}

/// The getters of a builder fill null pointers with their defaults, so reading alone can change the bytes of a state.
bool reads_alike(const capnp::DynamicValue::Reader& a, const capnp::DynamicValue::Reader& b) {
  if (a.getType() == capnp::DynamicValue::STRUCT)
    return structs_read_alike(a.as<capnp::DynamicStruct>(), b.as<capnp::DynamicStruct>());
  if (a.getType() == capnp::DynamicValue::ANY_POINTER)
    return a.as<capnp::AnyPointer>().equals(b.as<capnp::AnyPointer>()) == capnp::Equality::EQUAL;
  if (a.getType() != capnp::DynamicValue::LIST)
    return kj::str(a) == kj::str(b);
  const auto left = a.as<capnp::DynamicList>(), right = b.as<capnp::DynamicList>();
  bool is_same = left.size() == right.size();
  for (unsigned index = 0; is_same && index < left.size(); ++index)
    is_same = reads_alike(left[index], right[index]);
  return is_same;
}

} // namespace

bool have_equal_values(const any_object& a, const any_object& b, const object_type& type) {
  const auto read = [&](const any_object& object) {
    return root_of(object).asReader().getAs<capnp::DynamicStruct>(schema_of(type));
  };
  return to_canonical(a) == to_canonical(b) || structs_read_alike(read(a), read(b));
}

} // namespace signet::bots
