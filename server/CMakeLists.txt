foreach(layer IN ITEMS registry identity store replica upgrade service gateway app)
    add_subdirectory(${layer})
endforeach()
