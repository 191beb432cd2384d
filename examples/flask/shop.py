"""Asks the service `pricing` for a price, for 1,000 users in turn. docs/start/python.md runs it."""

import itertools
import time

import qvt.requests
import requests

http = requests.Session()
http.mount("http://pricing/", qvt.requests.Adapter(qvt.Service("pricing")))

for user in itertools.cycle(range(1000)):
    try:
        response = http.get("http://pricing/price", headers={"qvt-actor": f"user-{user}"}, timeout=10)
        response.raise_for_status()
        print(response.text, flush=True)
    except requests.RequestException as error:
        print("failed:", error, flush=True)
    time.sleep(0.05)
