#!/bin/sh
# Prints the folder with the .proto files of gRPC's health and reflection services.
# Debian 13 has no package grpc-proto, but its package of gRPC for Go has the files.
for folder in /usr/share/grpc-proto /usr/share/gocode/src/google.golang.org/grpc/debian/missing-sources/grpc/grpc-proto/master; do
    if [ -d "$folder" ]; then
        echo "$folder"
        exit 0
    fi
done
echo "grpc_protos.sh: install grpc-proto, or golang-google-grpc-dev on Debian 13" >&2
exit 1
