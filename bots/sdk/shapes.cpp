// The fields of what a program remembers, so that a deployment can tell a number that is used again.
#include "context_parts.hpp"
#include "json_fields.hpp"
#include "objects.hpp"

#include <set>

namespace signet::bots {
namespace {

struct shape_writer {
  json out = json::object();
  std::set<std::uint64_t> seen;

  std::string type_of(capnp::Type type) {
    static constexpr std::array names{"Void",   "Bool",    "Int8",     "Int16",        "Int32",     "Int64", "UInt8",
                                      "UInt16", "UInt32",  "UInt64",   "Float32",      "Float64",   "Text",  "Data",
                                      "List",   "an enum", "a struct", "an interface", "AnyPointer"};
    if (type.isStruct())
      add(type.asStruct(), type.asStruct());
    return type.isList() ? "List(" + type_of(type.asList().getElementType()) + ")"
                         : names.at(static_cast<std::size_t>(type.which()));
  }

  /// Groups share the numbers of their struct.
  void add(capnp::StructSchema fields, capnp::StructSchema within) {
    if (!seen.insert(fields.getProto().getId()).second)
      return;
    for (const auto field : fields.getFields()) {
      const auto said = field.getProto();
      if (said.isGroup())
        add(field.getType().asStruct(), within);
      else
        out[std::to_string(within.getProto().getId()) + " @" + std::to_string(said.getOrdinal().getExplicit())] = {
            {"name", std::string{within.getShortDisplayName().cStr()} + "." + said.getName().cStr()},
            {"type", type_of(field.getType())}};
    }
  }
};

} // namespace

std::string show_shapes() {
  shape_writer shapes;
  for (const auto& [id, type] : remembered_types())
    shapes.add(schema_of(type), schema_of(type));
  return shapes.out.dump();
}

} // namespace signet::bots
