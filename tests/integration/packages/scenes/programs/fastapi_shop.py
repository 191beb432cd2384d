"""The shop for uvicorn. It calls with httpx."""

import asyncio

import fastapi
import httpx
import qvt
import qvt.httpx
from fastapi.responses import PlainTextResponse, StreamingResponse

import shop

api = fastapi.FastAPI()
app = qvt.asgi(api)

if shop.orders:
    http = httpx.AsyncClient(transport=qvt.httpx.Transport(shop.orders), timeout=shop.TIMEOUT_S)


async def cut_off():
    """ASGI cannot close a connection, but uvicorn does so after an error in the middle of an answer."""
    yield "half"
    raise RuntimeError("a bug")


@api.post("/front")
async def front(request: fastapi.Request):
    call, headers = (await request.body()).decode(), {"qvt-actor": request.headers["qvt-actor"]}
    shop.note("sent", call)
    try:
        answer = await http.post("http://orders/orders", content=call, headers=headers)
    except httpx.TransportError as error:
        return PlainTextResponse(*shop.describe_error(error))
    return PlainTextResponse(*shop.describe_answer(answer.status_code, answer.text))


@api.post("/orders")
async def order(request: fastapi.Request):
    shop.note("ran", (await request.body()).decode())
    if shop.FAULT == "error":
        # After an exception, uvicorn also closes the connection, which could lose the caller's next call.
        raise fastapi.HTTPException(500)
    if shop.FAULT == "drop":
        return StreamingResponse(cut_off())
    if shop.FAULT == "slow":
        await asyncio.sleep(shop.SLOW_S)
    return PlainTextResponse(shop.SILO_ID)
