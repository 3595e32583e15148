#include "messages/entries/file_bucket_change.hpp"

#include "messages/entries/entry_builder.hpp"

namespace signet {

bytes file_bucket_entry(const file_bucket_change& what) {
  return entry_builder::build(what.location.size(), [&](auto& entry) {
    auto out = entry.initFileBucketChanged();
    out.setWhat(static_cast<schema::FileBucketChanged::What>(what.what));
    out.setLocation(what.location);
    out.setSetting(value(what.setting));
    out.setEpoch(what.epoch);
    if (!what.file.is_zero())
      out.setFile(entry_builder::octets(what.file.view()));
    out.setObject(value(what.object));
    if (!what.secret.is_zero())
      out.setSecret(entry_builder::octets(what.secret.view()));
    out.setLifeS(what.life_s);
    if (!what.name.is_zero())
      out.setName(entry_builder::octets(what.name.view()));
  });
}

} // namespace signet
