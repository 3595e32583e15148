// Verbs that speak in objects: ask, refuse, verify; and objects that arrive.
#include "context_parts.hpp"
#include "objects.hpp"
#include "signet/dialogue.capnp.h"

#include <algorithm>

namespace signet::bots {
namespace {

const char* kind_of(capnp::Type type) {
  using which = capnp::schema::Type;
  switch (type.which()) {
    case which::BOOL: return "yesno";
    case which::TEXT: return "text";
    case which::DATA: return "data";
    case which::ENUM: return "choice";
    case which::LIST: return "list";
    case which::STRUCT: return "object";
    case which::VOID: case which::INTERFACE: case which::ANY_POINTER: return "other";
    default: return "number";
  }
}

void describe(capnp::StructSchema schema, Ask::Builder ask) {
  const auto fields = schema.getFields();
  auto out = ask.initFields(fields.size());
  for (unsigned i = 0; i < fields.size(); ++i) {
    const auto type = fields[i].getType();
    out[i].setName(fields[i].getProto().getName());
    out[i].setKind(kind_of(type));
    if (type.isEnum()) {
      const auto words = type.asEnum().getEnumerants();
      auto choices = out[i].initChoices(words.size());
      for (unsigned k = 0; k < words.size(); ++k)
        choices.set(k, words[k].getProto().getName());
    }
  }
}

} // namespace

any_object& context::received(const object_type& type) {
  need_no_step();
  for (auto& [known, value] : parts_.received)
    if (known.id == type.id)
      return value;
  const auto* mail = std::get_if<actor_mail>(&parts_.cause());
  if ((mail ? mail->type : message().type) != name_of(type))
    throw error{"the message that came is no " + name_of(type)};
  auto value = mail ? read_object(parts_.body_of(*mail), type, content_type_json) : read_object(message().body, type, message().content_type);
  if (!value)
    refuse("What you have sent as " + name_of(type) + " cannot be read.");
  return parts_.received.emplace_back(type, *std::move(value)).second;
}

void context::send(const permalink& to, const any_object& value, const object_type& type) {
  const auto* came = std::get_if<message_arrived>(&parts_.cause());
  outgoing message;
  message.to = to;
  message.type = name_of(type);
  // As the user speaks.
  message.content_type = came && came->content_type == content_type_capnp ? content_type_capnp : content_type_json;
  message.body = write_object(value, type, message.content_type);
  if (came && to == user()) {
    message.thread = came->thread;
    message.reply_to = came->link;
  }
  send(std::move(message));
}

void context::reply(const any_object& value, const object_type& type) {
  if ((parts_.request.actor.empty() && parts_.request.query.empty()) || !parts_.answer(mail_kind::answer, {value, type}))
    send(user(), value, type);
}

void context::ask(const object_type& type, std::string_view question) {
  reply<Ask>([&](Ask::Builder ask) {
    ask.setType(name_of(type));
    ask.setQuestion(std::string{question});
    describe(schema_of(type), ask);
  });
}

void context::verify(const link& what, std::string_view how) {
  if (what.is_zero())
    throw error{"a verification of nothing"};
  send<Verification>(user(), [&](Verification::Builder verification) {
    verification.setWhat(what.hex());
    verification.setHow(std::string{how});
  });
}

} // namespace signet::bots
