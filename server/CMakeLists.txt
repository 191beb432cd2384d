foreach(layer IN ITEMS record mirror propose identity store replica upgrade service gateway app)
    add_subdirectory(${layer})
endforeach()
