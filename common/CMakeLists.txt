# What server and client share. This folder is an include root: #include "base/buf.h".
add_subdirectory(base)
add_subdirectory(rules)
add_subdirectory(rpc)
add_subdirectory(json)
if(QVT_PROGRAMS)
    add_subdirectory(credentials)
endif()
