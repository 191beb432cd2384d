foreach(layer IN ITEMS record mirror propose identity store replica control api gateway app)
    add_subdirectory(${layer})
endforeach()
