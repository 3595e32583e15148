#pragma once

#include "signet/typed.hpp"

namespace signet::bots {

/// Whether every field of two objects of this type reads the same, even if their bytes differ.
bool have_equal_values(const any_object& a, const any_object& b, const object_type& type);

} // namespace signet::bots
