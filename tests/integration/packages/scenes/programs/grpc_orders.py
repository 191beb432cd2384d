"""The service `orders` as a server of gRPC, which has no way to drop a connection."""

import os
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
import qvt.grpc

import shop


def place_order(call, _context):
    shop.note("ran", call.decode())
    if shop.FAULT == "error":
        raise RuntimeError("a bug")
    if shop.FAULT == "slow":
        time.sleep(shop.SLOW_S)
    return shop.SILO_ID.encode()


handler = grpc.method_handlers_generic_handler("shop.Orders", {"Place": grpc.unary_unary_rpc_method_handler(place_order)})
server = grpc.server(ThreadPoolExecutor(4), handlers=[handler], interceptors=[qvt.grpc.Counter()])
server.add_insecure_port(f"127.0.0.1:{os.environ['PORT']}")
server.start()
server.wait_for_termination()
