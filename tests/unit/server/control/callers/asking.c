#include "tests/unit/server/control/callers/asking.h"

#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "quark/version/v1/change.fields.h"
#include "quark/version/v1/upgrade.aliases.h"
#include "server/store/memory.h"
#include "tests/support/suite.h"

enum { TEXT_MAX = 512 };

void asking_open(struct asking *asking)
{
    memset(asking, 0, sizeof(*asking));
    scene_init(&asking->scene);
    virtual_clock_init(&asking->clock, asking->scene.now_us);
    EXPECT_EQUAL_FATAL(store_memory_new(&asking->store, &asking->clock.clock), QVT_OK);
    demand_init(&asking->demand, (struct control_context){NULL, asking->store, "one"});
}

static void ignore(void *data)
{
    (void)data;
}

void asking_close(struct asking *asking)
{
    demand_deinit(&asking->demand);
    store_close(asking->store, ignore, NULL);
    scene_deinit(&asking->scene);
}

void asking_wait(struct asking *asking)
{
    virtual_clock_advance_ms(&asking->clock, DEMAND_TIME_US / 1000);
}

/* Cuts the next part off the front of *rest, without the blanks before it; false: no more. */
static bool next_part(const char **rest, char end, char *out)
{
    const char *begin = *rest + strspn(*rest, " ");
    const char *stop = strchr(begin, end);
    size_t len = stop == NULL ? strlen(begin) : (size_t)(stop - begin);
    EXPECT_COMPARE_FATAL(len, <, TEXT_MAX);
    memcpy(out, begin, len);
    out[len] = '\0';
    *rest = stop == NULL ? begin + len : stop + 1;
    return len > 0;
}

/* Cuts "+gpu" off the end of a name, and returns "gpu". Returns "" if the name has no labels. */
static char *cut_labels(char *name)
{
    char *end = name + strcspn(name, "+");
    if (*end == '+') {
        *end++ = '\0';
    }
    return end;
}

void asking_deploy(struct asking *asking, const char *service, const char *build, const char *silos)
{
    char silo[TEXT_MAX];
    char silo_id[TEXT_MAX];
    while (next_part(&silos, ';', silo)) {
        const char *types = silo;
        CU_ASSERT_TRUE_FATAL(next_part(&types, ' ', silo_id));

        struct given_silo given;
        char *label = cut_labels(silo_id);
        given_silo(&given, silo_id);
        if (label[0] != '\0') {
            char *value = label + strcspn(label, "=");
            if (*value == '=') {
                *value++ = '\0';
            }
            given_label(&given, label, value);
        }
        given_types(&given, types);
        given.silo.service = text(service);
        given.silo.build_id = text(build);
        const struct command command = command_register(&given);
        EXPECT_EQUAL_FATAL(scene_run(&asking->scene, &command), QVT_OK);
    }
}

void asking_register(struct asking *asking, const char *silos)
{
    asking_deploy(asking, "", "", silos);
}

void asking_put(struct asking *asking, uint32_t kind, uint32_t field, qvt_slice key, const ProtobufCMessage *message)
{
    uint8_t value[1024];
    struct image *image;
    struct change *change;
    const struct position *head = mirror_head(asking->scene.mirror);
    struct change draft = {.position = *head, .previous_token = head->token, .puts = &image, .put_count = 1};
    draft.position.revision++;
    draft.position.token++;
    EXPECT_COMPARE_FATAL(protobuf_c_message_get_packed_size(message), <=, sizeof value);
    qvt_slice packed = qvt_slice_make(value, protobuf_c_message_pack(message, value));
    const struct image_origin origin = {.revision = draft.position.revision};
    EXPECT_EQUAL_FATAL(image_new(&image, kind, field, key, packed, origin), QVT_OK);
    EXPECT_EQUAL_FATAL(change_new(&change, &draft), QVT_OK);
    EXPECT_EQUAL(mirror_apply(asking->scene.mirror, change, asking->scene.now_us), QVT_OK);
    change_unref(change);
    image_unref(image);
}

void asking_overflow(struct asking *asking, uint32_t size)
{
    char actor_type[] = "Order", current[] = "1.0.0", target[] = "2.0.0";
    actor_type_state_message state;
    quark__version__v1__actor_type_state__init(&state);
    state.actor_type = actor_type;
    state.current_version = current;
    state.target_version = target;
    state.rollout = PLACEMENT_OVERFLOW;
    state.basis_points = 5000;
    state.size = size;
    asking_put(asking, RECORD_KIND_ACTOR_TYPE, RECORD_FIELD_ACTOR_TYPE, qvt_slice_text(actor_type), &state.base);
}

static enum proto_compatibility_mode mode_of(const char *name)
{
    static const char *const NAMES[] = {"", "STRICT", "PATCH", "MINOR", "MAJOR", "BACKWARD", "RANGE"};
    for (unsigned mode = 0; mode < sizeof(NAMES) / sizeof(NAMES[0]); mode++) {
        if (strcmp(NAMES[mode], name) == 0) {
            return (enum proto_compatibility_mode)mode;
        }
    }
    CU_FAIL_FATAL("no such mode");
    return COMPATIBILITY_MODE_UNSPECIFIED;
}

static struct demand_report read_report(char *caller)
{
    struct demand_report report = {.finds = 1};
    if (caller[0] == '~') {
        report = (struct demand_report){.is_idle = true};
    }
    report.who.is_look = caller[0] == '!';
    report.who.is_verified = caller[0] != '-';
    caller += strspn(caller, "~!-?");

    char *at = strchr(caller, '@');
    if (at != NULL) {
        *at = '\0';
        report.who.silo_id = qvt_slice_text(at + 1);
    }
    report.who.name = qvt_slice_text(caller);
    return report;
}

void asking_ask(struct asking *asking, const char *queries)
{
    char query[TEXT_MAX];
    char parts[4][TEXT_MAX];
    while (next_part(&queries, ';', query)) {
        const char *rest = query;
        for (unsigned i = 0; i < 4; i++) {
            (void)next_part(&rest, ' ', parts[i]);
        }
        const char *labels = cut_labels(parts[1]);
        const struct demand_query asked = {
            .actor_type = qvt_slice_text(parts[1]),
            .version = qvt_slice_text(parts[2]),
            .labels = qvt_slice_text(labels),
            .mode = mode_of(parts[3]),
        };
        const struct demand_report report = read_report(parts[0]);
        demand_record(&asking->demand, asking->scene.mirror, &asked, &report, demand_now_us(&asking->demand));
    }
}

void asking_flood(struct asking *asking, const char *query, int count)
{
    char text[TEXT_MAX];
    for (int number = 0; number < count; number++) {
        size_t len = 0;
        for (const char *at = query; *at != '\0'; at++) {
            len += (size_t)(*at == '#' ? snprintf(text + len, sizeof text - len, "%d", number)
                                       : snprintf(text + len, sizeof text - len, "%c", *at));
        }
        asking_ask(asking, text);
    }
}
