add_subdirectory(cli)
add_subdirectory(proxy)
add_subdirectory(release)
add_subdirectory(wrapper)
