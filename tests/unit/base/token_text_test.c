#include "base/token_text.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define TOKEN "qvt_0011aa_s3cret"

static void a_token_is_found_in_what_people_copy(void)
{
    static const char *const texts[] = {TOKEN,
                                        " " TOKEN "\r\n",
                                        "\xc2\xa0" TOKEN "\xe2\x80\x8b",
                                        "\"" TOKEN "\"",
                                        "Bearer " TOKEN,
                                        "authorization: Bearer " TOKEN,
                                        "QVT_TOKEN=" TOKEN "\n",
                                        "export QVT_TOKEN='" TOKEN "' # mine",
                                        "token  " TOKEN};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        EXPECT_SLICE(token_text_find(texts[i]), TOKEN);
    }
}

static void other_texts_stay_whole(void)
{
    EXPECT_SLICE(token_text_find(" eyJh.eyJz.sig\n"), "eyJh.eyJz.sig");
    EXPECT_SLICE(token_text_find("myqvt_1"), "myqvt_1");
    EXPECT_SLICE(token_text_find("two words"), "two words");
    EXPECT_SLICE(token_text_find(TOKEN "\n x"), TOKEN "\n x");
    EXPECT_SLICE(token_text_find(""), "");
}

SUITE_MAIN("base/token_text", SUITE_CASE(a_token_is_found_in_what_people_copy), SUITE_CASE(other_texts_stay_whole))
