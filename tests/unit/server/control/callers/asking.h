/* A mirror, and a demand on virtual time, for tests that ask for versions. */
#ifndef QVT_TESTS_UNIT_SERVER_CONTROL_CALLERS_ASKING_H
#define QVT_TESTS_UNIT_SERVER_CONTROL_CALLERS_ASKING_H

#include "server/control/callers/demand.h"
#include "tests/support/virtual_clock.h"
#include "tests/unit/server/propose/scene.h"

struct asking {
    struct scene scene;
    struct virtual_clock clock;
    struct store *store;
    struct demand demand;
};

void asking_open(struct asking *asking);
void asking_close(struct asking *asking);

/* Moves the clock so far that demand is known. */
void asking_wait(struct asking *asking);

/* Registers silos: "orders-1 Order=1.0.0 Cart=2.0.0; orders-2 Order=1.0.0". The silos `orders-3+gpu` and
 * `orders-4+tenant=7` have a label. */
void asking_register(struct asking *asking, const char *silos);

/* Registers silos of one build of a service, written as for asking_register. */
void asking_deploy(struct asking *asking, const char *service, const char *build, const char *silos);

/* Writes a record as it is, for states that only the steps of a tracker lead to. */
void asking_put(struct asking *asking, uint32_t kind, uint32_t field, qvt_slice key, const ProtobufCMessage *message);

/* Makes 1.0.0 the current version of Order with this size, and lets 2.0.0 take half of the actors as its overflow. */
void asking_overflow(struct asking *asking, uint32_t size);

/* Counts finds: "web Order 1.0.0; ? Order 1.0.0 MINOR; web Order". The caller `?` does not say who it is, `!ann` only
 * looks, `~web` is idle, `-web` may register no silo, and `web@front-1` runs in that silo. The type `Order+gpu` asks for a label. */
void asking_ask(struct asking *asking, const char *queries);

/* Counts `count` different finds. `query` is as for asking_ask, and each # in it becomes the find's number. */
void asking_flood(struct asking *asking, const char *query, int count);

#endif
