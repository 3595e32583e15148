#pragma once
// Answers one POST request with the handler of its endpoint:
//
//   return dispatcher{body}.on(roster::show, show_roster, node).on(roster::list, list_members, node).answer();

#include "messages/admin/endpoint.hpp"

#include <functional>

namespace signet::admin {

class dispatcher {
public:
  explicit dispatcher(std::string_view body) : body_{body} {
    if (const auto head = read<request_body<>>())
      action_ = head->action.value_or("");
    else
      answer_ = std::unexpected(head.error());
  }

  /// If the request is for this endpoint, calls handler(arguments..., request), which returns the answer or a result of
  /// it. A request without fields is not passed. The handler is not called if a field has a wrong type.
  template <class Request, class Answer, class Handler, class... Arguments>
  dispatcher& on(const endpoint<Request, Answer>& which, const Handler& handler, Arguments&&... arguments) {
    known_actions_ += (known_actions_.empty() ? "" : ", ") + std::string{which.action};
    if (answer_ || which.action != action_)
      return *this;
    if constexpr (std::is_empty_v<Request>)
      finish<Answer>(std::invoke(handler, arguments...));
    else if (const auto request = read<Request>())
      finish<Answer>(std::invoke(handler, arguments..., *request));
    else
      answer_ = std::unexpected(request.error());
    return *this;
  }

  /// The answer as JSON text, or the reason for the refusal.
  result<std::string> answer() const {
    if (answer_)
      return *answer_;
    return fail(ec::configuration, "unknown action \"" + action_ + "\" in the field \"do\"; " +
                                       (known_actions_.empty() ? "leave it out" : "use one of: " + known_actions_));
  }

  bool is_answered() const { return answer_.has_value(); }
  const std::string& action() const { return action_; }
  /// For checks that several endpoints share.
  template <class Fields>
  result<Fields> read() const {
    return read_json_strictly<Fields>(body_.root());
  }

private:
  template <class Answer>
  void finish(const Answer& answer) {
    answer_ = to_json_text(answer);
  }
  template <class Answer>
  void finish(const result<Answer>& answer) {
    if (answer)
      finish<Answer>(*answer);
    else
      answer_ = std::unexpected(answer.error());
  }

  json_detail::document body_;
  std::string action_, known_actions_;
  std::optional<result<std::string>> answer_;
};

} // namespace signet::admin
