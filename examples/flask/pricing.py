"""A Flask service whose requests count for the guard. docs/start/python.md runs and releases it."""

import os

import flask
import qvt

app = flask.Flask(__name__)
app.wsgi_app = qvt.wsgi(app.wsgi_app)  # type: ignore


@app.get("/price")
def price() -> str:
    return f"{int(os.environ['PRICE'])} euros"


@app.get("/health")
def health() -> str:
    return "ok"
