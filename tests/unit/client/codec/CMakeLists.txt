# The codec of libqvt.
