#include "actors/requests/client_request.hpp"
#include "messages/util/json_input.hpp"

namespace signet {

void client_request::read(bytes raw) {
  payload = share(std::move(raw));
  const auto all = as_text(*payload);
  const auto end = all.find("}\n");
  const auto text = all.substr(0, end == std::string_view::npos ? end : end + 2);
  data = bytes_view{*payload}.subspan(text.size());
  fields = parse_json<json>(text, {.bytes_max = 16'384, .depth_max = 16});
}

void client_request::answer(json what, bytes_view behind) const {
  const auto line = [&](json& of) {
    if (has("id") && fields["id"].is_number_unsigned())
      of["id"] = fields["id"];
    return to_bytes(as_bytes(of.dump() + "\n"));
  };
  auto out = line(what);
  append(out, behind);
  if (out.size() > answer_bytes_max)
    out = line(what = {{"error", name(ec::too_large)}});
  constexpr std::size_t short_bytes_max = 1'024;
  auto when_full = out.size() > short_bytes_max ? line(what = {{"error", name(ec::overloaded)}}) : bytes{};
  tell(std::move(out), std::move(when_full));
}

void client_request::answer(ec code) const { answer(code == ec::ok ? json::object() : json{{"error", name(code)}}); }

void client_request::refuse(const error& why) const {
  why.context.empty() ? answer(why.code) : answer({{"error", name(why.code)}, {"detail", why.context}});
}

void client_request::attend(const std::function<void()>& work) const {
  if (!fields.is_object())
    return answer(ec::malformed);
  try {
    work();
  } catch (const json_fields::wrong_field& wrong) {
    answer({{"error", name(ec::malformed)}, {"field", wrong.name}});
  }
}

bytes client_request::octets(const char* name, std::size_t size_max) const {
  auto out = from_base64url(json_fields::text(fields, name));
  if (!out || out->size() > size_max)
    throw json_fields::wrong_field{name};
  return std::move(*out);
}

std::vector<permalink> client_request::people(const char* name) const {
  constexpr std::size_t people_max = 100;
  if (!has(name))
    return {};
  std::vector<permalink> out;
  for (const auto& each : fields[name]) {
    const auto one = permalink::parse(json_fields::text_of(each, name));
    if (!one || out.size() == people_max)
      throw json_fields::wrong_field{name};
    out.push_back(*one);
  }
  return out;
}

} // namespace signet
