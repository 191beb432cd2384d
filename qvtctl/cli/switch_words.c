#include "qvtctl/cli/switch_words.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "qvtctl/cli/output/report.h"

/* Returns "true" or "false". NULL: the word means neither. */
static const char *meaning_of(const char *word)
{
    static const struct {
        const char *on, *off;
    } spellings[] = {
        {"true", "false"},       {"yes", "no"}, {"on", "off"}, {"enable", "disable"},
        {"enabled", "disabled"}, {"t", "f"},    {"y", "n"},    {"1", "0"},
    };

    word += strspn(word, "="); /* as in --switch =true */
    for (size_t i = 0; i < sizeof spellings / sizeof spellings[0]; i++) {
        if (strcasecmp(word, spellings[i].on) == 0) {
            return "true";
        }
        if (strcasecmp(word, spellings[i].off) == 0) {
            return "false";
        }
    }
    return NULL;
}

void switch_words_warn(const struct flag_parse *parse, bool expects_number)
{
    for (size_t i = 0; i < parse->after_switch_count; i++) {
        const char *name = parse->after_switches[i].flag->name;
        const char *word = parse->after_switches[i].word;
        const char *meaning = meaning_of(word);
        const bool is_expected = expects_number && isdigit((unsigned char)word[0]);

        if (meaning != NULL && !is_expected) {
            report_notice(
                "warning: %s is switched on, and '%s' is read as an argument; to give the switch a value, write %s=%s",
                name, word, name, meaning);
        }
    }
}
