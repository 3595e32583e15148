// The parts of the S3 client that tests/system/bucket cannot reach quickly.
#include "messages/util/descriptor.hpp"
#include "storage/s3/client.hpp"

#include <arpa/inet.h>
#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace signet::storage;
using namespace std::chrono_literals;

namespace {

/// The kernel completes connections to it, and nothing ever answers.
class silent_server {
public:
  silent_server() {
    sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
    socklen_t size = sizeof address;
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    BOOST_REQUIRE(::bind(listener_.get(), generic, size) == 0 && ::listen(listener_.get(), 8) == 0 &&
                  ::getsockname(listener_.get(), generic, &size) == 0);
    endpoint_ = "http://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }

  s3::client connect(s3::client_options options) const {
    const s3::variables from{
        {"AWS_ENDPOINT_URL", endpoint_}, {"AWS_ACCESS_KEY_ID", "id"}, {"AWS_SECRET_ACCESS_KEY", "s"}};
    return s3::client::open("s3://bucket/prefix", from, std::move(options)).value();
  }

  int count_connections() const {
    int out = 0;
    while (descriptor{::accept(listener_.get(), nullptr, nullptr)})
      ++out;
    return out;
  }

private:
  descriptor listener_{::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0)};
  std::string endpoint_;
};

} // namespace

BOOST_AUTO_TEST_SUITE(s3_client)

BOOST_AUTO_TEST_CASE(a_request_without_an_answer_times_out_and_is_repeated) {
  const silent_server server;
  const auto got = server.connect({.attempts = 2, .first_backoff = 1ms, .stall_timeout = 500ms}).get("name", 1);
  BOOST_REQUIRE(!got);
  BOOST_TEST(got.error().context.ends_with("the request timed out"));
  BOOST_TEST(server.count_connections() == 2);
}

BOOST_AUTO_TEST_CASE(an_interruption_ends_a_request_that_would_wait) {
  const silent_server server;
  int polls = 0;
  const auto put = server.connect({.stall_timeout = 24h, .interrupted = [&] { return ++polls > 2; }}).put("name", {});
  BOOST_REQUIRE(!put);
  BOOST_TEST(put.error().context.ends_with("interrupted"));
}

BOOST_AUTO_TEST_CASE(only_amazon_gets_virtual_hosted_addressing_by_default) {
  const auto is_virtual = [](const char* endpoint, const char* bucket) {
    const s3::variables from{
        {"AWS_ENDPOINT_URL", endpoint}, {"AWS_ACCESS_KEY_ID", "id"}, {"AWS_SECRET_ACCESS_KEY", "s"}};
    return s3::read_access(from, bucket).value().virtual_hosted;
  };
  BOOST_TEST(is_virtual("https://s3.eu-west-1.amazonaws.com/", "backups"));
  BOOST_TEST(!is_virtual("https://s3.eu-west-1.amazonaws.com", "backups.example"));
  BOOST_TEST(!is_virtual("http://[::1]:9000", "backups"));
}

BOOST_AUTO_TEST_CASE(a_location_has_a_valid_bucket_and_any_prefix) {
  BOOST_TEST(s3::parse_location("s3://bucket").value().prefix == "");
  BOOST_TEST(s3::parse_location("s3://bucket/a b/../?").value().prefix == "a b/../?/");
  for (const auto* wrong : {"bucket/prefix", "s3://", "s3:///prefix", "s3://id:secret@bucket", "s3://host#/x"})
    BOOST_TEST(!s3::parse_location(wrong), wrong);
  BOOST_TEST(!s3::parse_location("s3://bucket/" + std::string(900, 'x')));
}

BOOST_AUTO_TEST_CASE(xml_that_is_truncated_nested_deeply_or_defines_entities_is_refused) {
  BOOST_TEST(s3::parse_xml(" \n<?xml version='1.0'?><a><s:b>x&amp;y</s:b></a>").value().text_of("b") == "x&y");
  std::string nested = "<a/>";
  for (int depth = 0; depth < 20; ++depth)
    nested = "<a>" + nested + "</a>";
  for (const auto& wrong :
       {std::string{}, std::string{"<a><b/>"}, nested, std::string{"<!DOCTYPE a [<!ENTITY e 'x'>]><a>&e;</a>"}})
    BOOST_TEST(!s3::parse_xml(wrong), wrong);
}

BOOST_AUTO_TEST_SUITE_END()
