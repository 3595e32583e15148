# A project of somebody else, built against the installed package.
cmake_minimum_required(VERSION 4.4)
project(Greeter CXX)
find_package(Signet 0.1 REQUIRED COMPONENTS bot testing)

signet_add_bot(greeter greeter.cpp SCHEMAS schema/greeter.capnp)

enable_testing()
add_executable(greeter_test greeter_test.cpp)
target_link_libraries(greeter_test PRIVATE greeter_objects Signet::testing)
add_test(NAME greeter COMMAND greeter_test)
