#pragma once
// The routes of the gateway's HTTP API, which openapi.json describes.

#include "gateway/http/http_server.hpp"
#include "gateway/service/logins.hpp"

namespace signet::gateway {

struct route_services {
  services& shared;
  account_directory& accounts;
  login_checker& logins;
  std::function<status()> check_ready;
  std::function<std::string()> metrics_text;
};

void answer_request(const route_services& with, http_connection& connection, const http_request& request,
                    const http_server::client& from);

} // namespace signet::gateway
