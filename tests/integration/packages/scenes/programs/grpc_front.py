"""A front for gunicorn that calls with gRPC."""

import flask
import grpc
import qvt.grpc

import shop

app = flask.Flask(__name__)
place_order = qvt.grpc.channel(shop.orders).unary_unary("/shop.Orders/Place")


@app.post("/front")
def front():
    call, metadata = flask.request.get_data(as_text=True), [("qvt-actor", flask.request.headers["qvt-actor"])]
    shop.note("sent", call)
    try:
        return place_order(call.encode(), metadata=metadata, timeout=shop.TIMEOUT_S)
    except grpc.RpcError as error:
        if error.code() == grpc.StatusCode.UNKNOWN:
            return shop.describe_answer(500, error.details())
        return shop.describe_error(error)
