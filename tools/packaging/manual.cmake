# The man pages and the shell completions. The build runs the new programs to write them.
set(pages)
foreach(page IN ITEMS qvtd.8 qvtctl.1)
    cmake_path(GET page STEM program)
    cmake_path(GET page EXTENSION section)
    string(REPLACE "." "man" section "${section}")
    add_custom_command(OUTPUT ${page}
        COMMAND man/make.sh ${CMAKE_CROSSCOMPILING_EMULATOR} "$<TARGET_FILE:${program}>" > "${CMAKE_CURRENT_BINARY_DIR}/${page}"
        WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}"
        DEPENDS ${program} man/make.sh man/flags.awk man/${program}.mdoc
        VERBATIM)
    list(APPEND pages "${CMAKE_CURRENT_BINARY_DIR}/${page}")
    install(FILES "${CMAKE_CURRENT_BINARY_DIR}/${page}" DESTINATION "${CMAKE_INSTALL_MANDIR}/${section}")
endforeach()
add_custom_target(manual ALL DEPENDS ${pages})

# Where each shell looks for them.
set(bash_completion bash-completion/completions/qvtctl)
set(zsh_completion zsh/site-functions/_qvtctl)
set(fish_completion fish/vendor_completions.d/qvtctl.fish)
set(completions)
foreach(shell IN ITEMS bash zsh fish)
    set(file "${CMAKE_CURRENT_BINARY_DIR}/completion.${shell}")
    add_custom_command(OUTPUT "${file}" COMMAND qvtctl completion ${shell} > "${file}" DEPENDS qvtctl VERBATIM)
    list(APPEND completions "${file}")
    cmake_path(GET ${shell}_completion PARENT_PATH folder)
    cmake_path(GET ${shell}_completion FILENAME name)
    install(FILES "${file}" DESTINATION "${CMAKE_INSTALL_DATADIR}/${folder}" RENAME "${name}")
endforeach()
add_custom_target(completions ALL DEPENDS ${completions})

if(QVT_TESTS)
    qvt_script_test(packaging_manual COMMAND tests/packaging/manual.sh ${pages} NEEDS manual)
endif()
