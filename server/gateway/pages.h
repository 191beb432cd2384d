/* Private to server/gateway: the pages, which answer without a method of the API. */
#ifndef QVT_SERVER_GATEWAY_PAGES_H
#define QVT_SERVER_GATEWAY_PAGES_H

#include "server/gateway/request.h"

/* generated/openapi.json, inside the program. */
extern const uint8_t openapi_json[];
extern const size_t openapi_json_len;

/* Whether the request asks for a page that is for callers without a credential too. */
bool pages_are_open(const struct request *request);

/* /healthz (the process lives), /readyz (it has its records), /readyz/writes (the store takes writes), /metrics,
 * /openapi.json, /whoami and the console. false: the path is none of them. */
bool pages_serve(struct request *request);

#endif
