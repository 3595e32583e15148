file(GLOB sources CONFIGURE_DEPENDS */*.cpp */*.c)
file(GLOB setup CONFIGURE_DEPENDS setup/*.cpp)
list(REMOVE_ITEM sources ${setup})
add_library(signet_storage STATIC ${sources})
target_link_libraries(signet_storage PUBLIC signet_messages signet_net nlohmann_json::nlohmann_json PRIVATE Lmdb::Lmdb OpenSSL::Crypto Raft::Raft
  CURL::libcurl EXPAT::EXPAT signet_flags)

# What happens before a node runs.
add_library(signet_setup STATIC ${setup})
target_link_libraries(signet_setup PUBLIC signet_storage spdlog::spdlog tomlplusplus::tomlplusplus PRIVATE signet_flags)

signet_optimise_for_size(signet_setup)
signet_compile_by_room(signet_storage signet_setup)
signet_merge_directories(signet_storage views apply cluster compaction files lmdb log metadata peer raft replica retention snapshot tables)
signet_merge_directories(signet_storage backup file_bucket repair s3 seals)
signet_merge_directories(signet_storage verification inspection)
signet_precompile(signet_storage capnp/message.h nlohmann/json.hpp expected)
