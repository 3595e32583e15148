// The gateway's parsers for device files and for the Accept header.
#include "gateway/accounts/csv.hpp"
#include "gateway/http/request.hpp"

#include <boost/test/unit_test.hpp>
#include <random>

namespace {

std::string random_csv_text(std::mt19937& random, std::size_t size) {
  constexpr std::string_view alphabet = "ab ,;\t\"\n";
  std::string out(size, ' ');
  for (auto& each : out)
    each = alphabet[random() % alphabet.size()];
  return out;
}

std::string quoted_cell(std::string_view cell) {
  std::string out = "\"";
  for (const char each : cell)
    out.append(each == '"' ? 2 : 1, each);
  return out + '"';
}

} // namespace

BOOST_AUTO_TEST_SUITE(gateway_parsers)

BOOST_AUTO_TEST_CASE(quoted_cells_are_read_back_with_any_separator_and_line_ending) {
  for (unsigned seed = 0; seed < 2'000; ++seed) {
    std::mt19937 random{seed};
    const char separator = std::string_view{",;\t"}[random() % 3];
    const char* const ending = std::array{"\n", "\r\n", "\r"}.at(random() % 3);
    const std::vector cells{"x" + random_csv_text(random, seed % 9) + "x", "y" + random_csv_text(random, 5) + "y"};
    const auto rows = signet::gateway::parse_csv(std::string{"name"} + separator + "allow" + ending +
                                                     quoted_cell(cells[0]) + separator + quoted_cell(cells[1]) + ending,
                                                 "name");
    BOOST_REQUIRE_MESSAGE(rows && rows->rows.size() == 1 && rows->rows.back().cells == cells, "seed " << seed);
  }
}

BOOST_AUTO_TEST_CASE(any_text_is_refused_or_keeps_all_its_letters) {
  for (unsigned seed = 0; seed < 10'000; ++seed) {
    std::mt19937 random{seed};
    const auto text = random_csv_text(random, seed % 24);
    const auto rows = signet::gateway::parse_csv("id\n" + text, "id");
    if (!rows)
      continue;
    std::ptrdiff_t letters = 0;
    for (const auto& row : rows->rows)
      for (const auto& cell : row.cells)
        letters += std::ranges::count(cell, 'a');
    BOOST_REQUIRE_MESSAGE(letters == std::ranges::count(text, 'a'), "seed " << seed);
  }
}

BOOST_AUTO_TEST_CASE(the_headings_are_found_below_titles_and_decide_the_separator) {
  for (const auto* text : {"Meters, hall 3, east\n;\nRoom;NAME\n1;007\n", "\xEF\xBB\xBFsep=:\r\nroom:name\r\n1:007",
                           "Exported,today\nroom|name\nroom|name\n1|=\"007\"||\n||\n"}) {
    const auto table = signet::gateway::parse_csv(text, "name");
    BOOST_REQUIRE_MESSAGE(table && table->rows.size() == 1, text);
    BOOST_TEST((table->find_column("name") == 1U && table->rows[0].cells == std::vector<std::string>{"1", "007"}),
               text);
  }
  for (const auto& text :
       {std::string{"device\na\n"}, std::string{"name,a\nname,b\n"}, "name\n" + std::string(20'000, ',')})
    BOOST_TEST(!signet::gateway::parse_csv(text, "name").has_value());
}

BOOST_AUTO_TEST_CASE(a_whole_number_is_read_only_if_it_has_one_meaning) {
  for (const auto* cell : {"2000", "2000.0", "2000,00", "2000.000", "2E+03", "2.000000e+03"})
    BOOST_TEST((signet::gateway::read_whole_cell(cell) == 2'000U), cell);
  for (const auto* cell : {"2.000", "2,000", "2,000.0", "2 000", "2000.5", "-1", "nan", "inf", "5e9", "2 kB"})
    BOOST_TEST(!signet::gateway::read_whole_cell(cell).has_value(), cell);
}

BOOST_AUTO_TEST_CASE(accept_ranks_by_weight_and_then_by_specificity) {
  const auto wants_events = [](std::string_view accept) {
    return signet::gateway::prefers(accept, "text/event-stream", "application/json");
  };
  for (const auto* each : {"Text/Event-Stream", "*/*, text/event-stream", "application/json;q=0.5, text/*"})
    BOOST_TEST(wants_events(each), each);
  for (const auto* each : {"", "*/*", "text/event-stream;q=0", "application/json, text/event-stream"})
    BOOST_TEST(!wants_events(each), each);
}

BOOST_AUTO_TEST_SUITE_END()
