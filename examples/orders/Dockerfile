# Builds a program that uses libqvt, in any folder. docs/tasks/compose-silos.md has the whole recipe.
#
#   docker build -f docker/Dockerfile -t qvt-sdk --target sdk .    once, at the top of qvt's repository
#   docker build -t orders:1.0.0 --build-arg VERSION=1.0.0 .       in the program's folder

# qvt-sdk is Debian 12 with gcc, CMake, make, pkg-config and libqvt.
FROM qvt-sdk:latest AS build
WORKDIR /source
COPY . .
ARG VERSION=1.0.0
RUN cmake -B /build -DCMAKE_BUILD_TYPE=Release -DVERSION=$VERSION && cmake --build /build

# The final image has only the programs, libqvt, the libraries that libqvt needs, and the public certificate authorities.
FROM debian:bookworm-slim
RUN apt-get update \
    && apt-get install -y -q --no-install-recommends ca-certificates libgnutls30 libnghttp2-14 libuv1 zlib1g \
    && rm -rf /var/lib/apt/lists/*
COPY --from=build /usr/local/lib/libqvt.so.0 /usr/lib/
COPY --from=build /build/silo /build/caller /usr/local/bin/
USER nobody
# Keep the brackets. Without them, a shell would get Docker's SIGTERM in place of the silo.
CMD ["silo"]
