# Built outside the checkout by test_cpp_client.py, which copies clients/cpp/examples beside these programs.
cmake_minimum_required(VERSION 3.25)
project(ClientPrograms CXX)
add_compile_options(-Wall -Wextra -Wpedantic -Werror)
add_subdirectory(examples)

find_package(Signet REQUIRED COMPONENTS client)
foreach(program driver many_identities)
  add_executable(${program} ${program}/main.cpp)
  target_link_libraries(${program} PRIVATE Signet::client)
endforeach()
