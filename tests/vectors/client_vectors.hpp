#pragma once
// tests/vectors/envelope/client.json: what a client is told in good form and well signed, and must not believe all the
// same.

#include <nlohmann/json.hpp>

namespace signet::vectors {

/// `seal`: a good one, as a document.
nlohmann::ordered_json client_vectors(const nlohmann::ordered_json& seal);

} // namespace signet::vectors
