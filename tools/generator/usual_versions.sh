#!/bin/sh
# Succeeds if this system has the versions of protobuf-c and nanopb that have written generated/.
case $(dpkg-query -W -f='${Version} ' nanopb protobuf-c-compiler 2>/dev/null) in
0.4.7-*' '1.4.1-*) exit 0 ;;
esac
echo "The checked-in files come from protobuf-c 1.4.1 and nanopb 0.4.7, as in Debian 12. This system has other versions." >&2
exit 1
