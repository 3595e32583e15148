# A bot for Signet.  cmake -B build && cmake --build build && ctest --test-dir build
cmake_minimum_required(VERSION 4.4)
project(greeter CXX)
find_package(Signet REQUIRED COMPONENTS bot testing HINTS "$ENV{SIGNET_SDK}")

signet_add_bot(greeter greeter.cpp SCHEMAS greeter.capnp)

enable_testing()
add_executable(greeter_test greeter_test.cpp)
target_link_libraries(greeter_test PRIVATE greeter_objects Signet::testing)
add_test(NAME greeter COMMAND greeter_test)
