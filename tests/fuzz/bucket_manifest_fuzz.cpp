// The manifest of a backup in a bucket, and its name. A fuzzer cannot find a checksum or forge a box, so the input is
// also read as the fields of a manifest that has a valid checksum and a valid box.
#include "messages/envelope/labels.hpp"
#include "storage/backup/bucket_manifest.hpp"
#include "tests/fuzz/must.hpp"

using namespace signet;
using namespace signet::storage;

namespace {

const operator_key& known_key() {
  static const auto key = operator_key::from_text(as_bytes("signet-key-v1 " + std::string(64, 'a')));
  return *key;
}

/// The input is HEADER, a line end, and the contents of the box. LOCK in the header stands for a valid lock.
bytes manifest_of(std::string_view input, const data_key& key, const std::string& lock) {
  std::string header{input.substr(0, input.find('\n'))};
  const auto secret = input.substr(std::min(header.size() + 1, input.size()));
  if (const auto at = header.find("LOCK"); at != header.npos)
    header.replace(at, 4, lock);
  auto out = to_bytes(as_bytes("signet-bucket-1\n"));
  append_u32(out, static_cast<std::uint32_t>(header.size()));
  append(out, as_bytes(header));
  append(out, key.encrypt(as_bytes("name" + header), as_bytes(secret), system_random()));
  return out;
}

result<bucket_contents> read_with_checksum(bytes unchecked, const std::string& name) {
  append(unchecked, hash(label::backup, unchecked).view());
  return stored_manifest::decode(unchecked, name, name).and_then([](const stored_manifest& found) {
    return found.decrypt(known_key());
  });
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const bytes_view input{data, size};
  if (const auto entry = parse_entry(as_text(input)))
    must(new_run_name(sequence_of(entry->run), start_of(entry->run)).starts_with(entry->run.substr(0, 9)),
         "a run keeps its name");
  must(!read_with_checksum(to_bytes(input), "name"), "random bytes are no manifest");

  static const auto key = data_key::generate(system_random());
  static const auto lock = known_key().lock(key, system_random());
  const auto manifest = manifest_of(as_text(input), key, *lock);
  must(!read_with_checksum(manifest, "another name"), "a manifest belongs to its name");
  const auto contents = read_with_checksum(manifest, "name");
  if (!contents)
    return 0;
  std::vector<backup_part> parts;
  for (const auto& each : contents->objects)
    parts.insert(parts.end(), each.parts.begin(), each.parts.end());
  must(parts == contents->manifest.parts, "the objects hold all parts");
  const auto encoded = encode_manifest("name", {*lock, 1, {}}, *contents, key);
  const auto again = stored_manifest::decode(encoded, "name", "name").value().decrypt(known_key());
  must(again && again->manifest == contents->manifest && again->objects.size() == contents->objects.size(),
       "a manifest reads as it was written");
  return 0;
}
