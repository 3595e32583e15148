#pragma once
// An endpoint of the admin API: where a request is sent, and the structs of the request and of its answer. The node and
// the command line use the same constant, so the compiler checks that they agree.

#include "messages/util/json_struct.hpp"

namespace signet::admin {

template <class Request, class Answer>
struct endpoint {
  using request = Request;
  std::string_view path;
  std::string_view action{}; ///< the field "do" of the request; empty if the path has only this endpoint
};

template <class Request = empty_object>
struct request_body {
  std::optional<std::string> action{};
  field_group<Request> fields{};

  template <class Visitor>
  void visit_json_fields(Visitor& visit) {
    visit("do", action);
    visit("", fields);
  }
};

template <class Request, class Answer>
std::string request_text(const endpoint<Request, Answer>& to, const std::type_identity_t<Request>& request = {}) {
  request_body<Request> body{.fields = request};
  if (!to.action.empty())
    body.action = to.action;
  return to_json_text(body);
}

/// The body of an answer to a POST request whose HTTP status is 4xx.
struct refusal {
  std::string error{};
  std::uint32_t code = static_cast<std::uint32_t>(ec::internal);
  std::string context{};
  SIGNET_JSON_FIELDS(error, code, context)
};

inline refusal refusal_of(const error& why) {
  return {std::string{name(why.code)}, static_cast<std::uint32_t>(why.code), why.context};
}

/// Something that an operator has to look after, and the first step.
struct advice {
  std::string what{}, next{};
  SIGNET_JSON_FIELDS(what, next)
};

} // namespace signet::admin
