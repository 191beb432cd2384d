/* Private to server/gateway: keeps web pages of other sites from using this server through a user's browser. */
#ifndef QVT_SERVER_GATEWAY_BROWSER_H
#define QVT_SERVER_GATEWAY_BROWSER_H

#include "server/gateway/request.h"

/* The owner of a web page can let the page's name point to 127.0.0.1. A browser then sends the page's requests here,
 * and takes page and server for one site. Only the Host header shows the page's name. gRPC needs no such check, because
 * browsers cannot speak it.
 *
 * Returns whether this header names neither localhost, nor an IP address, nor one of the gateway's `hosts`.
 * False without the header, which every browser sends, and when the gateway serves all names. */
bool browser_host_is_foreign(const struct request *request);

/* Whether a browser sent this request for a page that this server did not serve: an Origin header (RFC 6454 §7) that
 * does not name the Host. Programs send none. False if the browser says that page and server have the same origin. */
bool browser_origin_is_foreign(const struct request *request);

/* Lets the page that sent this request read the answer, if `allowed_origins` has the page's origin. */
void browser_let_page_read(const struct request *request, struct MHD_Response *response);

/* Whether a browser asks on behalf of such a page what the page may send (Fetch standard, "CORS-preflight request").
 * Browsers send no credential with this question. */
bool browser_is_preflight(const struct request *request);

/* Answers it: the page may send GET and HEAD, with the headers that reading needs. */
void browser_answer_preflight(struct request *request);

#endif
