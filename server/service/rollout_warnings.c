/* Who does not come along when a rollout starts. */
#include "rules/range.h"
#include "server/service/rollout_words.h"
#include "server/upgrade/questions.h"

/* So many callers are named. */
#define CALLERS_NAMED 5u
#define CALLERS_READ 256u

typedef Quark__Version__V1__Rollout rollout_message;
typedef Quark__Version__V1__RolloutType type_message;

/* A type's policy, and the target that callers may not get by it. */
struct barrier {
    qvt_slice actor_type;
    struct placement_rules rules;
    struct semver target;
};

/* Whether a caller that asks for the version gets the target by the policy in force. */
static bool lets_through(const struct barrier *barrier, const struct semver *asked)
{
    const struct placement_candidate candidate = {
        .version = &barrier->target, .status = PLACEMENT_ACTIVE, .scheduling = PLACEMENT_SCHEDULABLE};
    struct placement_question question = {
        .version = asked, .mode = barrier->rules.mode, .selector = PLACEMENT_ALL, .ramp_target = &barrier->target};
    struct range range;
    const char *why;
    enum placement_drop drop;
    enum placement_empty empty;
    uint32_t order;
    uint32_t chosen;
    if (barrier->rules.mode == PLACEMENT_RANGE) {
        if (range_parse(&range, barrier->rules.range, &why) != QVT_OK) {
            return true;
        }
        question.range = &range;
    }
    placement_answer(&question, &candidate, 1, &order, &drop, &chosen, &empty);
    return chosen > 0;
}

static bool follows_policy(const struct demand_question *question)
{
    return question->mode == PLACEMENT_MODE_UNSPECIFIED && question->range.len == 0;
}

static bool is_kept_out(const struct barrier *barrier, const struct demand_question *question)
{
    struct semver asked;
    const char *why;
    return follows_policy(question) && semver_parse(&asked, question->version, &why) == QVT_OK &&
           !lets_through(barrier, &asked);
}

/* The questions of the last 10 minutes. */
struct demanded {
    struct questions questions;
    int64_t now_us;
};

/* Whether callers asked for the type, and each of them named a mode or a range. */
static bool is_policy_unused(const struct barrier *barrier, const struct demanded *demanded)
{
    struct questions asked = questions_about(&demanded->questions, barrier->actor_type);
    for (size_t i = 0; i < asked.count; i++) {
        if (follows_policy(&asked.list[i]->question)) {
            return false;
        }
    }
    return asked.count > 0;
}

/* Those with a name who asked. */
static size_t read_callers(const struct barrier *barrier, const struct demanded *demanded,
                           struct question_caller callers[CALLERS_READ])
{
    struct questions asked = questions_about(&demanded->questions, barrier->actor_type);
    size_t count = 0;
    for (size_t i = 0; i < asked.count; i++) {
        const struct demand_caller *caller =
            is_kept_out(barrier, &asked.list[i]->question) ? asked.list[i]->callers : NULL;
        for (; caller != NULL && count < CALLERS_READ; caller = caller->next) {
            uint64_t finds = caller->name.len == 0 ? 0 : demand_finds(caller, demanded->now_us);
            if (finds > 0) {
                callers[count++] = (struct question_caller){caller->name, finds};
            }
        }
    }
    return question_callers_rank(callers, question_callers_merge(callers, count));
}

static void name_callers(struct encoder *encoder, const struct barrier *barrier, const struct demanded *demanded,
                         struct buf *text)
{
    struct question_caller callers[CALLERS_READ];
    size_t count = read_callers(barrier, demanded, callers);
    for (size_t i = 0; i < count && i < CALLERS_NAMED; i++) {
        encode_note(encoder, buf_append_text(text, i == 0 ? "; it concerns " : ", "));
        encode_note(encoder, buf_append_slice(text, callers[i].name));
    }
    if (count > CALLERS_NAMED) {
        encode_note(encoder, buf_append_text(text, " and others"));
    }
}

static const char *mode_name(enum placement_mode mode)
{
    const ProtobufCEnumValue *value =
        protobuf_c_enum_descriptor_get_value(&quark__version__v1__compatibility_mode__descriptor, (int)mode);
    return value == NULL ? "one of a newer tracker" : value->name + strlen("COMPATIBILITY_MODE_");
}

static void warn(struct encoder *encoder, uint32_t field, const struct registry *registry,
                 const struct demanded *demanded, const rollout_message *rollout, const type_message *type)
{
    struct barrier barrier = {.actor_type = qvt_slice_text(type->actor_type)};
    struct buf text = BUF_INIT;
    struct semver from;
    const char *why;
    (void)registry_policy_for(registry, barrier.actor_type, &barrier.rules);
    if (semver_parse(&from, qvt_slice_text(type->from_version), &why) != QVT_OK ||
        semver_parse(&barrier.target, qvt_slice_text(rollout->target_version), &why) != QVT_OK ||
        lets_through(&barrier, &from) || is_policy_unused(&barrier, demanded)) {
        return;
    }
    encode_note(
        encoder,
        buf_printf(&text,
                   "callers that ask for version %s of \"%s\" and name no mode do not get version %s: the mode of its "
                   "policy is %s",
                   type->from_version, type->actor_type, rollout->target_version, mode_name(barrier.rules.mode)));
    name_callers(encoder, &barrier, demanded, &text);
    encode_note(encoder, buf_append_text(&text, ". To let them get it, choose another mode with `qvtctl policy set`"));
    encode_bytes(encoder, field, buf_slice(&text));
    buf_deinit(&text);
}

void rollout_encode_warnings(struct encoder *encoder, uint32_t field, const struct registry *registry,
                             struct demand *demand, const struct image *image)
{
    const rollout_message *rollout = image_message(image);
    struct demanded demanded = {.now_us = demand_now_us(demand)};
    if (questions_read(&demanded.questions, demand) != QVT_OK) {
        encode_note(encoder, QVT_NO_MEMORY);
        return;
    }
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        warn(encoder, field, registry, &demanded, rollout, rollout->actor_types[i]);
    }
    questions_deinit(&demanded.questions);
}
