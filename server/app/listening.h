/* The addresses to listen on, and whether strangers could reach the server there and do what they like. */
#ifndef QVT_SERVER_APP_LISTENING_H
#define QVT_SERVER_APP_LISTENING_H

#include <stdbool.h>

#include "qvt/error.h"
#include "server/app/settings.h"

enum { LISTENING_ADDRESS_MAX = 256 };

/* Writes the address that the user gave, with 127.0.0.1 for "localhost". If the kernel has no IPv6, [::] becomes
 * 0.0.0.0. A text that is too long is cut. */
void listening_address(char out[LISTENING_ADDRESS_MAX], const char *text);

/* Takes the port of the address without listening: clients are refused, and no other process gets it. out is the
 * address with its real port. Returns a descriptor, which holds the port until it is closed, and does not keep qvtd
 * itself from listening there. -1: errno says why. */
int listening_hold(char out[LISTENING_ADDRESS_MAX], const char *text);

/* FAILED_PRECONDITION if an address to listen on is beyond loopback, and strangers could use it. TLS with
 * credentials keeps them out, and --insecure allows them. The error says which address it is and what to do. A text
 * that is no address passes, because listening will refuse it. */
QVT_MUST_CHECK qvt_status listening_check(const struct settings *settings, qvt_error *error);

/* Whether a web page could use the HTTP port through a browser on this machine, by letting its name point to a
 * loopback address. TLS prevents that, because the certificate does not have that name. */
bool listening_is_open_to_pages(const struct settings *settings);

#endif
