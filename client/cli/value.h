/* Values as people type them. */
#ifndef QVT_CLIENT_CLI_VALUE_H
#define QVT_CLIENT_CLI_VALUE_H

#include "client/cli/flags.h"
#include "client/cli/request.h"
#include "google/protobuf/duration.pb-c.h"

/* Reads the text into the place, by its type: an enum's value by its name in any case, a Duration as value_duration, where 0
 * leaves NULL, a map's entry as KEY=VALUE. text is NULL for a switch; the place may point into it. False: parse->error says
 * what is allowed. */
bool value_read(struct flag_parse *parse, const struct flag *flag, struct place place, char *text);

/* "500ms", "30s", "2m", "1h", or "15" for seconds; a fraction is allowed ("1.5s"). At most 49 days. Returns false for any
 * other text. */
bool value_duration(const char *text, uint32_t *out_ms);

/* "5%", "12.5%" or "5", in hundredths of a percent. Returns what follows it; NULL: it is no percentage. */
const char *value_percentage(const char *text, uint32_t *basis_points);

#endif
