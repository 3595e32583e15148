// Runs the read-only handler of a query.
#include "context_parts.hpp"
#include "objects.hpp"

#include <algorithm>
#include <capnp/dynamic.h>

namespace signet::bots {
namespace {

bool reads_alike(const capnp::DynamicValue::Reader& a, const capnp::DynamicValue::Reader& b);

bool structs_read_alike(capnp::DynamicStruct::Reader a, capnp::DynamicStruct::Reader b) {
  const auto is_same = [&](capnp::StructSchema::Field field) {
    return (!a.has(field) && !b.has(field)) || reads_alike(a.get(field), b.get(field));
  };
  for (const auto field : a.getSchema().getNonUnionFields())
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

bool has_changed_state(const context::parts& turn) {
  if (turn.forgot || !turn.state)
    return turn.forgot;
  const auto before = open_as(turn.request.state, turn.state_type, turn.declared);
  const auto read = [&](const any_object& state) {
    return root_of(state).asReader().getAs<capnp::DynamicStruct>(schema_of(turn.state_type));
  };
  return to_canonical(before) != to_canonical(*turn.state) && !structs_read_alike(read(before), read(*turn.state));
}

/// Other functions of the context fail at once in a query.
void need_no_changes(const context::parts& turn) {
  if (!turn.course.waits.empty())
    turn.need_writable("tell, call, cancel or wait");
  if (turn.result.http)
    turn.need_writable("use files or objects");
  if (has_changed_state(turn) || !turn.changed_rows().empty())
    turn.need_writable("change state or rows");
}

void run_query_handler(context::parts& turn) {
  const auto found = turn.declared.queries.find(turn.request.query);
  if (found == turn.declared.queries.end())
    throw error{(turn.request.actor.empty() ? "this bot" : "the kind " + turn.declared.manifest.name) +
                " has no on_query for \"" + turn.request.query + "\""};
  context c{turn};
  try {
    found->second(c);
  } catch (const call_failed& why) {
    turn.refused = true;
    turn.sentence = why.what();
  } catch (...) {
    if (!turn.refused && !turn.lacks_input())
      throw;
  }
}

} // namespace

turn_result run_query(context::parts& turn) {
  turn_result out;
  out.id = turn.request.id;
  try {
    run_query_handler(turn);
    if (!turn.result.read) {
      need_no_changes(turn);
      if (turn.refused) {
        turn.result.mail.clear();
        turn.course.answered = false;
        turn.answer(mail_kind::refusal, turn.sentence);
      } else if (!turn.course.answered) {
        throw error{"the query handler ended without a reply; end it with c.reply or c.refuse"};
      }
      out.mail = std::move(turn.result.mail);
    }
    out.read = std::move(turn.result.read);
  } catch (...) {
    out.error = describe_failure(std::current_exception());
  }
  return out;
}

} // namespace signet::bots
