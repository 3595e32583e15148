#pragma once
// Applies print_scope to std::cout, std::cerr and std::clog.

#include "diagnostics.hpp"

#include <iostream>

namespace signet::bots {

/// It has no buffer, so threads can share it.
class filtered_stream final : public std::streambuf {
public:
  explicit filtered_stream(std::ostream& stream) : stream_{stream}, original_{stream.rdbuf(this)} {}
  filtered_stream(const filtered_stream&) = delete;
  filtered_stream& operator=(const filtered_stream&) = delete;
  ~filtered_stream() override { stream_.rdbuf(original_); }

private:
  std::streamsize xsputn(const char* text, std::streamsize size) override {
    const auto shown = print_scope::filter({text, static_cast<std::size_t>(size)});
    original_->sputn(shown.data(), std::ssize(shown));
    return size;
  }
  int_type overflow(int_type c) override {
    if (const char one = traits_type::to_char_type(c); c != traits_type::eof())
      xsputn(&one, 1);
    return traits_type::not_eof(c);
  }
  int sync() override { return original_->pubsync(); }

  std::ostream& stream_;
  std::streambuf* original_;
};

struct filtered_streams {
  filtered_stream out{std::cout}, error{std::cerr}, log{std::clog};
};

} // namespace signet::bots
