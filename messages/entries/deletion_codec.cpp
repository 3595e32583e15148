#include "messages/entries/deletion_codec.hpp"

#include "messages/entries/entry_builder.hpp"

namespace signet {

bytes copies_found_entry(const found_copies& what) {
  return entry_builder::build(128 * what.copies.size(), [&](schema::LogEntry::Builder& entry) {
    auto found = entry.initCopiesFound();
    found.setSearchedUpTo(value(what.searched_up_to));
    for (auto copy = what.copies.begin(); auto out : found.initCopies(static_cast<unsigned>(what.copies.size()))) {
      out.setIndex(value(copy->index));
      out.setPlace(copy->place);
      out.setIsItem(copy->is_item);
      out.setIsPost(copy->is_post);
      out.setOriginalIndex(value(copy->original));
      out.setLink(entry_builder::octets(copy->link.view()));
      out.setAuthor(entry_builder::octets(copy->author.view()));
      out.setExpiresMs(value(copy->expires));
      ++copy;
    }
  });
}

bytes erasures_restored_entry(std::span<const erasure> what) {
  return entry_builder::build(128 * what.size(), [&](schema::LogEntry::Builder& entry) {
    for (auto each = what.begin(); auto out : entry.initErasuresRestored(static_cast<unsigned>(what.size()))) {
      out.setWhat(static_cast<schema::RestoredErasure::What>(each->what));
      out.setWho(entry_builder::octets(each->who.view()));
      out.setMessage(entry_builder::octets(each->message.is_zero() ? bytes_view{} : each->message.view()));
      out.setPlace(each->place);
      out.setTimeMs(value(each->time));
      out.setSinceMs(value(each->since));
      ++each;
    }
  });
}

found_copies read_copies_found(field_reader& fields, schema::CopiesFound::Reader in) {
  found_copies out{log_index{in.getSearchedUpTo()}};
  const auto copies = in.getCopies(); // once: each call counts the whole list against the traversal limit
  fields.good = fields.good && copies.size() <= deletions_per_entry_max;
  for (unsigned i = 0; fields.good && i < copies.size(); ++i) {
    const auto copy = copies[i];
    out.copies.push_back({log_index{copy.getIndex()}, copy.getPlace(), copy.getIsItem(), copy.getIsPost(),
                          log_index{copy.getOriginalIndex()}, fields.as<link>(copy.getLink()),
                          fields.as<permalink>(copy.getAuthor()), wall_ms{copy.getExpiresMs()}});
  }
  return out;
}

std::vector<erasure> read_erasures_restored(field_reader& fields, capnp::List<schema::RestoredErasure>::Reader in) {
  std::vector<erasure> out;
  fields.good = fields.good && in.size() <= deletions_per_entry_max;
  for (unsigned i = 0; fields.good && i < in.size(); ++i) {
    fields.good = in[i].getWhat() <= schema::RestoredErasure::What::MESSAGE;
    out.push_back({static_cast<erasure::kind>(in[i].getWhat()), fields.as<permalink>(in[i].getWho()),
                   fields.as_or_none<link>(in[i].getMessage()), in[i].getPlace(), wall_ms{in[i].getTimeMs()},
                   wall_ms{in[i].getSinceMs()}});
  }
  return out;
}

} // namespace signet
