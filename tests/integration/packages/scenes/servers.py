"""The commands of the servers, which run in the folder `programs`. PORT stands for a free port."""

import sys

GUNICORN = (sys.executable, "-m", "gunicorn", "--bind=127.0.0.1:PORT", "--workers=2", "flask_shop:app")
PRELOADED_GUNICORN = (*GUNICORN, "--preload")
UVICORN = (sys.executable, "-m", "uvicorn", "--port=PORT", "--no-access-log", "fastapi_shop:app")
GRPC_FRONT = (*GUNICORN[:-1], "grpc_front:app")
GRPC_ORDERS = (sys.executable, "grpc_orders.py")

EXPRESS = ("node", "express_shop.js")
CLUSTER = ("node", "cluster_shop.js")
FASTIFY = ("node", "fastify_shop.js")
