# libqvt has its public headers in include/. dotnet/run.sh builds the packages for .NET.
add_subdirectory(lib)
