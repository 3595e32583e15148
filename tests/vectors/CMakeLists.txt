# Test vectors: written by a program of ours, judged by one that shares no code with it.
add_executable(make_envelope_vectors make_envelope_vectors.cpp client_vectors.cpp)
target_link_libraries(make_envelope_vectors PRIVATE signet_storage nlohmann_json::nlohmann_json signet_flags)
target_compile_options(make_envelope_vectors PRIVATE $<$<CONFIG:Dev>:-O0>)

signet_add_test(NAME envelope_vectors_are_those_the_code_makes
  COMMAND "${CMAKE_COMMAND}" "-DMAKER=$<TARGET_FILE:make_envelope_vectors>"
          "-DSTANDING=${CMAKE_CURRENT_SOURCE_DIR}/envelope" "-DMADE=${CMAKE_CURRENT_BINARY_DIR}/envelope"
          -P "${CMAKE_CURRENT_SOURCE_DIR}/compare.cmake")

# Debian's own interpreter: it sees Debian's python3-nacl.
find_program(SIGNET_TEST_PYTHON NAMES python3 PATHS /usr/bin NO_DEFAULT_PATH)
if(NOT SIGNET_TEST_PYTHON)
  message(FATAL_ERROR "The envelope vectors are judged by Python. Next: apt-get install python3 python3-nacl capnproto")
endif()
signet_add_test(NAME envelope_vectors_hold_for_an_independent_implementation
  COMMAND "${SIGNET_TEST_PYTHON}" -m tests.vectors.verify_envelope
          --capnp "${CAPNP_COMPILER}" --schemas "${PROJECT_SOURCE_DIR}/messages/schema"
          "${CMAKE_CURRENT_SOURCE_DIR}/envelope")
signet_add_test(NAME layouts_are_those_of_the_schemas COMMAND "${SIGNET_TEST_PYTHON}" "${CMAKE_CURRENT_SOURCE_DIR}/layouts.py" "${CAPNP_COMPILER}")
signet_add_test(NAME box_vectors_are_those_of_an_independent_implementation COMMAND "${SIGNET_TEST_PYTHON}" "${CMAKE_CURRENT_SOURCE_DIR}/boxes.py")
