#include "messages/util/json_struct.hpp"

#include "messages/util/json_input.hpp"

#include <cmath>
#include <limits>
#include <utility>

namespace signet::json_detail {

std::string_view take_name(std::string_view& names) {
  const auto name = names.substr(0, names.find_first_of(", "));
  names.remove_prefix(std::min(names.find_first_not_of(", ", name.size()), names.size()));
  return name;
}

document::document() : root_{std::make_unique<nlohmann::json>()} {}
document::document(std::string_view text) : root_{std::make_unique<nlohmann::json>(parse_json(text))} {}
document::~document() = default;

std::string document::text() const { return root_->dump(-1, ' ', false, nlohmann::json::error_handler_t::replace); }

void writer::write(bool value) { out_ = value; }
void writer::write(std::uint32_t value) { out_ = value; }
void writer::write(std::uint64_t value) { out_ = value; }
void writer::write(std::int64_t value) { out_ = value; }
void writer::write(double value) { out_ = value; }
void writer::write(const std::string& value) { out_ = value; }

void writer::write(const raw_json& value) {
  if (auto parsed = parse_json(value.text); !parsed.is_discarded())
    out_ = std::move(parsed);
}

void writer::begin_array() { out_ = nlohmann::json::array(); }

void writer::begin_object() {
  if (!out_.is_object())
    out_ = nlohmann::json::object();
}

writer writer::add_element() { return writer{out_.emplace_back()}; }
writer writer::add_member(std::string_view name) { return writer{out_[std::string{name}] = nullptr}; }

bool reader::read(bool& value) {
  if (!expect(in_->is_boolean(), "true or false"))
    return false;
  value = in_->get<bool>();
  return true;
}

template <class Integer>
bool reader::read_integer(Integer& value) {
  const auto store = [&](auto number) {
    if (std::in_range<Integer>(number))
      value = static_cast<Integer>(number);
    return std::in_range<Integer>(number);
  };
  // Some encoders write 30 as 30.0. Up to 2^53, a double holds every integer exactly.
  const auto is_integral = [](double number) { return std::abs(number) <= 0x1p53 && std::trunc(number) == number; };
  if (in_->is_number_unsigned() ? store(in_->get<std::uint64_t>())
                                : in_->is_number() && (in_->is_number_integer() || is_integral(in_->get<double>())) &&
                                      store(in_->get<std::int64_t>()))
    return true;
  using limits = std::numeric_limits<Integer>;
  return expect(false, "an integer from " + std::to_string(limits::min()) + " to " + std::to_string(limits::max()));
}

bool reader::read(std::uint32_t& value) { return read_integer(value); }
bool reader::read(std::uint64_t& value) { return read_integer(value); }
bool reader::read(std::int64_t& value) { return read_integer(value); }

bool reader::read(double& value) {
  if (!expect(in_->is_number(), "a number"))
    return false;
  value = in_->get<double>();
  return true;
}

bool reader::read(std::string& value) {
  if (!expect(in_->is_string(), "a string"))
    return false;
  value = in_->get<std::string>();
  return true;
}

bool reader::read(raw_json& value) {
  value.text = in_->dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  return true;
}

bool reader::expect(bool holds, std::string_view expected) {
  if (!holds && problem_->empty())
    *problem_ = (parent_ ? "the field \"" + path() + "\"" : "the request") + " must be " + std::string{expected};
  return holds;
}

bool reader::expect_array() { return expect(in_->is_array(), "an array"); }
bool reader::expect_object() { return expect(in_->is_object(), "a JSON object"); }
bool reader::is_null() const { return in_->is_null(); }
std::size_t reader::size() const { return in_->size(); }

std::vector<std::string> reader::member_names() const {
  std::vector<std::string> out;
  for (auto each = in_->begin(); each != in_->end(); ++each)
    out.push_back(each.key());
  return out;
}

reader reader::element(std::size_t index) const { return {&(*in_)[index], *this, {}}; }

reader reader::member(std::string_view name) const {
  const auto found = in_->find(name);
  return {found == in_->end() ? nullptr : &*found, *this, name};
}

std::string reader::path() const {
  if (!parent_)
    return {};
  const auto outer = parent_->path();
  return name_.empty() ? outer + "[]" : outer + (outer.empty() ? "" : ".") + std::string{name_};
}

} // namespace signet::json_detail
