# Built outside the checkout by test_cpp_client.py, which copies clients/cpp/examples beside many_identities.
cmake_minimum_required(VERSION 4.4)
project(ClientPrograms CXX)
add_compile_options(-Wall -Wextra -Wpedantic -Werror)
add_subdirectory(examples)

find_package(Signet REQUIRED COMPONENTS client)
add_executable(many_identities many_identities/main.cpp)
target_link_libraries(many_identities PRIVATE Signet::client)
