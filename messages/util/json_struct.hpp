#pragma once
// Conversion between structs and JSON. A struct lists its fields in one place, and both directions follow from it:
//
//   struct problem {
//     bool urgent{};
//     std::string what{}, next{};
//     SIGNET_JSON_FIELDS(urgent, what, next)
//   };
//
// A field is a bool, an integer, a double, a string, a vector, a map with string keys, another such struct, or one of
// the wrappers below. A std::optional without a value is left out. When JSON is read, a missing field keeps its default
// and an unknown field is ignored, so programs of different releases understand each other.
//
// Everything that needs the JSON library is in json_struct.cpp, which keeps this header cheap to compile.

#include "messages/errors.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

/// Names all members of the struct; the structured binding does not compile if one is left out. A struct whose JSON
/// names are not identifiers defines visit_json_fields itself.
#define SIGNET_JSON_FIELDS(...)                                                                                        \
  template <class Visitor>                                                                                             \
  void visit_json_fields(Visitor& visit) {                                                                             \
    visit(#__VA_ARGS__, __VA_ARGS__);                                                                                  \
    [[maybe_unused]] auto& [__VA_ARGS__] = *this;                                                                      \
  }

namespace signet {

/// Is written as null when it has no value.
template <class T>
struct nullable : std::optional<T> {
  using std::optional<T>::optional;
};

/// Is left out when it is empty.
template <class T>
struct omitted_if_empty : std::vector<T> {};

/// The fields of T as fields of the enclosing object: all of them, or none. While absent, they have their defaults.
template <class T>
struct field_group : T {
  field_group() : T{} {}
  field_group(T fields) : T{std::move(fields)}, is_present{true} {}
  bool is_present = false;
};

/// A value that has no fixed structure, as JSON text.
struct raw_json {
  std::string text = "null";
};

struct empty_object {
  template <class Visitor>
  void visit_json_fields(Visitor&) {}
};

namespace json_detail {

/// Removes the first name from "a, b, c".
std::string_view take_name(std::string_view& names);

/// Owns a JSON value for code that does not include the JSON library.
class document {
public:
  document();
  explicit document(std::string_view text);
  ~document();
  nlohmann::json& root() const { return *root_; }
  /// Invalid UTF-8 is replaced.
  std::string text() const;

private:
  std::unique_ptr<nlohmann::json> root_;
};

class writer {
public:
  explicit writer(nlohmann::json& out) : out_{out} {}

  void write(bool value);
  void write(std::uint32_t value);
  void write(std::uint64_t value);
  void write(std::int64_t value);
  void write(double value);
  void write(const std::string& value);
  void write(const raw_json& value);
  template <class T>
  void write(const nullable<T>& value) {
    if (value)
      write(*value);
  }
  template <class T>
  void write(const std::vector<T>& values) {
    begin_array();
    for (const auto& each : values)
      add_element().write(each);
  }
  template <class T>
  void write(const std::map<std::string, T>& values) {
    begin_object();
    for (const auto& [name, each] : values)
      add_member(name).write(each);
  }
  template <class T>
  void write(const T& object) {
    begin_object();
    const_cast<T&>(object).visit_json_fields(*this); // The reader shares this function; the writer changes nothing.
  }

  template <class... Fields>
  void operator()(std::string_view names, const Fields&... fields) {
    (write_field(take_name(names), fields), ...);
  }

private:
  template <class T>
  void write_field(std::string_view name, const T& field) {
    add_member(name).write(field);
  }
  template <class T>
  void write_field(std::string_view name, const std::optional<T>& field) {
    if (field)
      add_member(name).write(*field);
  }
  template <class T>
  void write_field(std::string_view name, const omitted_if_empty<T>& field) {
    if (!field.empty())
      add_member(name).write(static_cast<const std::vector<T>&>(field));
  }
  template <class T>
  void write_field(std::string_view, const field_group<T>& group) {
    if (group.is_present)
      write(static_cast<const T&>(group));
  }

  void begin_array();
  void begin_object();
  writer add_element();
  writer add_member(std::string_view name);

  nlohmann::json& out_;
};

/// Each read() returns false, and leaves its argument unchanged, if the JSON value has another type.
class reader {
public:
  /// `problem` receives the description of the first value that has a wrong type.
  reader(const nlohmann::json& in, std::string& problem) : in_{&in}, problem_{&problem} {}

  bool read(bool& value);
  bool read(std::uint32_t& value);
  bool read(std::uint64_t& value);
  bool read(std::int64_t& value);
  bool read(double& value);
  bool read(std::string& value);
  bool read(raw_json& value);
  template <class T>
  bool read(std::optional<T>& value) {
    T found{};
    if (!read(found))
      return false;
    value = std::move(found);
    return true;
  }
  template <class T>
  bool read(nullable<T>& value) {
    return is_null() || read(static_cast<std::optional<T>&>(value));
  }
  template <class T>
  bool read(std::vector<T>& values) {
    if (!expect_array())
      return false;
    for (std::size_t i = 0; i < size(); ++i)
      if (!element(i).read(values.emplace_back()))
        values.pop_back();
    return true;
  }
  template <class T>
  bool read(omitted_if_empty<T>& values) {
    return read(static_cast<std::vector<T>&>(values));
  }
  template <class T>
  bool read(std::map<std::string, T>& values) {
    if (!expect_object())
      return false;
    for (const auto& name : member_names())
      if (!member(name).read(values[name]))
        values.erase(name);
    fields_read_ += values.size();
    return true;
  }
  template <class T>
  bool read(T& object) {
    if (!expect_object())
      return false;
    object.visit_json_fields(*this);
    return true;
  }

  template <class... Fields>
  void operator()(std::string_view names, Fields&... fields) {
    (read_field(take_name(names), fields), ...);
  }

private:
  reader(const nlohmann::json* in, const reader& parent, std::string_view name)
      : in_{in}, problem_{parent.problem_}, parent_{&parent}, name_{name} {}

  template <class T>
  void read_field(std::string_view name, T& field) {
    if (auto found = member(name); found.in_ && found.read(field))
      ++fields_read_;
  }
  template <class T>
  void read_field(std::string_view, field_group<T>& group) {
    const auto before = fields_read_;
    read(static_cast<T&>(group));
    group.is_present = fields_read_ > before;
  }

  /// Records a problem unless `holds`, and returns `holds`.
  bool expect(bool holds, std::string_view expected);
  bool expect_array();
  bool expect_object();
  template <class Integer>
  bool read_integer(Integer& value);
  bool is_null() const;
  std::size_t size() const;
  std::vector<std::string> member_names() const;
  reader element(std::size_t index) const;
  reader member(std::string_view name) const;
  std::string path() const;

  const nlohmann::json* in_; ///< null for a member that is missing
  std::string* problem_;
  const reader* parent_ = nullptr;
  std::string_view name_; ///< empty for the root and for an element of an array
  std::size_t fields_read_ = 0;
};

} // namespace json_detail

/// If `out` is an object already, it keeps its other members.
template <class T>
void write_json(nlohmann::json& out, const T& value) {
  json_detail::writer{out}.write(value);
}

template <class T>
std::string to_json_text(const T& value) {
  const json_detail::document out;
  write_json(out.root(), value);
  return out.text();
}

/// For answers, which may come from another release: a value of a wrong type counts as missing.
template <class T>
T read_json(const nlohmann::json& in) {
  T out{};
  std::string ignored;
  json_detail::reader{in, ignored}.read(out);
  return out;
}

/// Like read_json. Text that is not JSON gives the defaults.
template <class T>
T read_json_text(std::string_view text) {
  return read_json<T>(json_detail::document{text}.root());
}

/// For requests: a value of a wrong type is a configuration error that names the field.
template <class T>
result<T> read_json_strictly(const nlohmann::json& in) {
  T out{};
  std::string problem;
  json_detail::reader{in, problem}.read(out);
  if (!problem.empty())
    return fail(ec::configuration, std::move(problem));
  return out;
}

} // namespace signet
