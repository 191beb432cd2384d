"""Makes one call, and prints its error. NEED has the arguments of the Service."""

import json
import os

import qvt
import qvt.requests
import requests

try:
    http = requests.Session()
    http.mount("http://orders/", qvt.requests.Adapter(qvt.Service("orders", **json.loads(os.environ["NEED"]))))
    http.get("http://orders/")
except (qvt.NotRun, qvt.SetupError) as error:
    print(f"{type(error).__name__}: {error}")
