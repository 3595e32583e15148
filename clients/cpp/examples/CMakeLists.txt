# A project of its own, built against the installed library.
cmake_minimum_required(VERSION 4.4)
project(Hello CXX)
find_package(Signet REQUIRED COMPONENTS client)
add_executable(hello hello.cpp)
target_link_libraries(hello PRIVATE Signet::client)
