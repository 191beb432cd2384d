"""The shop for gunicorn. It calls with requests."""

import socket
import time

import flask
import qvt
import qvt.requests
import requests

import shop

app = flask.Flask(__name__)
app.wsgi_app = qvt.wsgi(app.wsgi_app)

http = requests.Session()
if shop.orders:
    http.mount("http://orders/", qvt.requests.Adapter(shop.orders))


@app.post("/front")
def front():
    call, headers = flask.request.get_data(as_text=True), {"qvt-actor": flask.request.headers["qvt-actor"]}
    shop.note("sent", call)
    try:
        answer = http.post("http://orders/orders", data=call, headers=headers, timeout=shop.TIMEOUT_S)
    except requests.RequestException as error:
        return shop.describe_error(error)
    return shop.describe_answer(answer.status_code, answer.text)


@app.post("/orders")
def order():
    call = flask.request.get_data(as_text=True)
    if not shop.is_home_of(flask.request.headers["qvt-actor"]):
        shop.note("refused", call)
        return "", 421

    shop.note("ran", call)
    if shop.FAULT == "error":
        raise RuntimeError("a bug")
    if shop.FAULT == "drop":
        flask.request.environ["gunicorn.socket"].shutdown(socket.SHUT_RDWR)
    if shop.FAULT == "slow":
        time.sleep(shop.SLOW_S)
    return shop.SILO_ID


@app.get("/calls")
def calls():
    return shop.count_runs()
