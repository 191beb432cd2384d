/* Field numbers of Change, Position, RecordKey and Record (proto/quark/version/v1/change.proto). */
#ifndef QVT_SERVER_RECORD_CHANGE_FIELDS_H
#define QVT_SERVER_RECORD_CHANGE_FIELDS_H

enum {
    CHANGE_POSITION = 1,
    CHANGE_PREVIOUS_TOKEN = 2,
    CHANGE_EVENT = 3,
    CHANGE_TIME = 4,
    CHANGE_WHO = 5,
    CHANGE_WHY = 6,
    CHANGE_REQUEST_ID = 7,
    CHANGE_PUTS = 8,
    CHANGE_DELETES = 9,
    CHANGE_PREVIOUS_TYPES = 10,
    CHANGE_ACK_WANTED = 11,
    CHANGE_REQUEST_HASH = 12,
    CHANGE_TRACEPARENT = 13,
    POSITION_STORE_ID = 1,
    POSITION_REVISION = 2,
    POSITION_TOKEN = 3,
    POSITION_TEXT = 4,
    KEY_KIND = 1,
    KEY_KEY = 2,
    RECORD_FIELD_SILO = 3,
    RECORD_FIELD_POLICY = 4,
    RECORD_FIELD_SETTING = 5,
    RECORD_FIELD_ROLLOUT = 6,
    RECORD_FIELD_DRAIN = 7,
    RECORD_FIELD_ACTOR_TYPE = 8,
    RECORD_FIELD_AUDIT = 9,
    RECORD_FIELD_HOMES = 10
};

/* These two fields have the same numbers in the values of all records. */
enum { RECORD_MOD_REVISION = 19, RECORD_ETAG = 20 };

#endif
