# qvtd and qvtctl on Debian 12. From the top folder: docker build -f docker/Dockerfile -t qvt .
# BASE may be any image of Debian 12 or 13. Behind a proxy: --build-arg http_proxy=...
# /usr/bin/qvtctl is static, so a copy of it runs in any other image.
ARG BASE=debian:bookworm-slim

FROM ${BASE} AS build
ENV DEBIAN_FRONTEND=noninteractive
WORKDIR /source
COPY tools/packaging/debian-packages.txt tools/packaging/packages.sh tools/packaging/
RUN apt-get update \
    && tools/packaging/packages.sh build | xargs apt-get install -y -q --no-install-recommends ca-certificates
COPY . .
# All programs and libraries are stripped, so the compiler need not write debug information.
RUN cmake -G Ninja -S . -B /build -DQVT_TESTS=OFF -DCMAKE_INSTALL_PREFIX=/usr -DCMAKE_C_FLAGS_RELWITHDEBINFO=-O2 \
    && cmake --build /build --target qvtd qvtctl hello_silo example_silo orders_silo orders_caller \
    && mkdir -p /image/usr/bin /qvtctl/usr/bin /qvtctl/usr/share/doc /silo/usr/bin /silo/usr/lib \
    && install -D -m 0644 docker/compose.qvt.yaml /image/usr/share/qvt/compose.qvt.yaml \
    && strip -o /image/usr/bin/qvtd /build/bin/qvtd \
    && tools/packaging/static.sh /build /qvtctl/usr/bin/qvtctl /qvtctl/usr/share/doc/qvtctl.licences \
    && strip -o /silo/usr/bin/hello_silo /build/bin/hello_silo \
    && strip -o /silo/usr/bin/example_silo /build/bin/example_silo \
    && strip -o /silo/usr/bin/orders_silo /build/bin/orders_silo \
    && strip -o /silo/usr/bin/orders_caller /build/bin/orders_caller \
    && strip -o /silo/usr/lib/libqvt.so.0 /build/lib/libqvt.so.0

# What every image of qvt has: the libraries, the public certificate authorities, a user without rights, no package lists.
FROM ${BASE} AS run
ENV DEBIAN_FRONTEND=noninteractive
COPY tools/packaging/debian-packages.txt tools/packaging/packages.sh /tmp/
RUN apt-get update \
    && /tmp/packages.sh run | xargs apt-get install -y -q --no-install-recommends ca-certificates \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/* /var/log/* /var/cache/* /tmp/debian-packages.txt /tmp/packages.sh \
    && useradd --system --uid 10070 --user-group --no-create-home --home-dir /var/lib/qvt --shell /usr/sbin/nologin qvt \
    && install -d -o qvt -g qvt -m 0700 /var/lib/qvt
ARG VERSION=0.11.0
ARG REVISION=unknown
LABEL org.opencontainers.image.title="qvt" \
    org.opencontainers.image.description="Quark version tracker" \
    org.opencontainers.image.licenses="Apache-2.0" \
    org.opencontainers.image.version="${VERSION}" \
    org.opencontainers.image.revision="${REVISION}"
USER 10070:10070

# The server. It listens on every address of its container, so it needs TLS and credentials, or --insecure.
FROM run AS server
COPY --from=build /image /
COPY --from=build /qvtctl /
ENV QVT_GRPC_LISTEN=0.0.0.0:7070 \
    QVT_HTTP_LISTEN=0.0.0.0:7080 \
    QVT_HEALTH_LISTEN=127.0.0.1:7079 \
    QVT_STORE=sqlite:/var/lib/qvt/qvt.db
VOLUME /var/lib/qvt
EXPOSE 7070 7080
# The check needs neither certificate nor token, whatever the tracker asks of its clients. env drops what people may have set
# for qvtctl itself, such as QVT_CLIENT_TLS.
HEALTHCHECK --interval=5s --timeout=3s --start-period=60s --retries=3 \
    CMD env -i /usr/bin/qvtctl health --endpoint "$QVT_HEALTH_LISTEN" --timeout 2s
ENTRYPOINT ["qvtd"]

# The examples, with qvtctl for probes and hooks: docker build --target silo
FROM run AS silo
COPY --from=build /qvtctl /
COPY --from=build /silo /
ENTRYPOINT ["hello_silo"]

# gcc, CMake, make and pkg-config, with libqvt in /usr/local: docker build --target sdk
# examples/orders/Dockerfile compiles a program in this image.
FROM build AS sdk
WORKDIR /
RUN cmake /build -DQVT_PROGRAMS=OFF -DCMAKE_INSTALL_PREFIX=/usr/local -DCMAKE_INSTALL_LIBDIR=lib \
    && cmake --build /build --target install/strip \
    && ldconfig \
    && rm -rf /source /build /image /qvtctl /silo

# qvtctl, curl and jq, for scripts: docker build --target tools
FROM run AS tools
USER root
RUN apt-get update \
    && apt-get install -y -q --no-install-recommends curl jq \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/* /var/log/* /var/cache/*
USER 10070:10070
COPY --from=build /qvtctl /

# The proxy and the agent, and examples/any with Python: docker build --target any
FROM tools AS any
USER root
RUN apt-get update \
    && apt-get install -y -q --no-install-recommends haproxy python3 \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/* /var/log/* /var/cache/*
USER 10070:10070
COPY examples/any /examples/any

# The default target. Docker's legacy builder makes all stages before its target, so the server comes first above.
FROM server
