#include "credentials/credentials.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/alloc.h"
#include "tests/support/suite.h"

#define SALT "00112233445566778899aabbccddeeff"
#define DIGEST "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"
#define TOKEN(id) " token=sha256:00000000000000" id ":" SALT ":" DIGEST

static qvt_error error;

static struct credentials *parse(const char *text)
{
    struct credentials *credentials = NULL;
    qvt_status status = credentials_parse(&credentials, "F", strdup(text), &error);
    EXPECT_EQUAL(status == QVT_OK, credentials != NULL);
    return credentials;
}

static void lines_become_credentials_with_grants_and_proofs(void)
{
    struct credentials *read =
        parse("# all of them\n"
              "ops admin clusters=*" TOKEN(
                  "01") "\n"
                        "\r\n"
                        "orders silo clusters=a,b silos=orders-*,carts-1" TOKEN("03")
                            TOKEN("02") " # two\r\n"
                                        "orders reader clusters=* certificate=orders.example\n"
                                        "board\treader\tclusters=a certificate=BOARD certificate=spiffe://x/board");

    CU_ASSERT_PTR_NOT_NULL_FATAL(read);
    EXPECT_EQUAL(read->count, 3);
    EXPECT_EQUAL(read->grant_count, 4);
    EXPECT_EQUAL(read->proof_count, 6);

    const struct proof *orders = credentials_token(read, 2);
    CU_ASSERT_PTR_NOT_NULL_FATAL(orders);
    EXPECT_TEXT(orders->credential->name, "orders");
    EXPECT_EQUAL(orders->credential->grant_count, 2);
    CU_ASSERT_PTR_EQUAL(orders->credential, credentials_token(read, 3)->credential);
    CU_ASSERT_PTR_EQUAL(orders->credential, credentials_certificate(read, "orders.EXAMPLE")->credential);

    EXPECT_TEXT(credentials_certificate(read, "spiffe://x/board")->credential->name, "board");
    CU_ASSERT_PTR_NULL(credentials_certificate(read, "spiffe://x/Board"));
    CU_ASSERT_PTR_NULL(credentials_certificate(read, "SPIFFE://x/board"));
    CU_ASSERT_PTR_NULL(credentials_certificate(read, "boar"));
    CU_ASSERT_PTR_NULL(credentials_token(read, 4));
    credentials_free(read);
}

static void uris_that_differ_in_case_are_different_names(void)
{
    struct credentials *read = parse("upper reader clusters=a certificate=spiffe://x/Orders\n"
                                     "lower admin clusters=a certificate=spiffe://x/orders certificate=Spiffe\n");
    CU_ASSERT_PTR_NOT_NULL_FATAL(read);
    EXPECT_TEXT(credentials_certificate(read, "spiffe://x/Orders")->credential->name, "upper");
    EXPECT_TEXT(credentials_certificate(read, "spiffe://x/orders")->credential->name, "lower");
    EXPECT_TEXT(credentials_certificate(read, "sPIFFE")->credential->name, "lower");
    credentials_free(read);
}

static void a_grant_covers_its_clusters_and_fits_its_silos(void)
{
    struct credentials *read =
        parse("x silo clusters=a,bc silos=orders-*,carts-1" TOKEN("01") "\n"
                                                                        "y reader clusters=a,*" TOKEN("02"));
    CU_ASSERT_PTR_NOT_NULL_FATAL(read);
    const struct grant *grant = read->list[0].grants;
    CU_ASSERT_TRUE(grant_covers(grant, "a"));
    CU_ASSERT_TRUE(grant_covers(grant, "bc"));
    CU_ASSERT_FALSE(grant_covers(grant, "b"));
    CU_ASSERT_FALSE(grant_covers(grant, "a,bc"));
    CU_ASSERT_FALSE(grant_covers(grant, ""));
    CU_ASSERT_TRUE(grant_matches_silo(grant, qvt_slice_text("orders-7")));
    CU_ASSERT_TRUE(grant_matches_silo(grant, qvt_slice_text("carts-1")));
    CU_ASSERT_FALSE(grant_matches_silo(grant, qvt_slice_text("carts-11")));
    CU_ASSERT_FALSE(grant_matches_silo(grant, qvt_slice_text("")));
    CU_ASSERT_TRUE(grant_covers(read->list[1].grants, "whatever"));
    CU_ASSERT_FALSE(grant_matches_silo(read->list[1].grants, qvt_slice_text("orders-7")));
    credentials_free(read);
}

static void a_silo_may_serve_any_type_unless_its_line_names_some(void)
{
    struct credentials *read =
        parse("x silo clusters=a silos=* types=Order*,Cart" TOKEN("01") "\n"
                                                                        "y silo clusters=a silos=*" TOKEN("02"));
    CU_ASSERT_PTR_NOT_NULL_FATAL(read);
    const struct grant *some = read->list[0].grants;
    CU_ASSERT_TRUE(grant_matches_type(some, qvt_slice_text("Order")));
    CU_ASSERT_TRUE(grant_matches_type(some, qvt_slice_text("OrderLine")));
    CU_ASSERT_TRUE(grant_matches_type(some, qvt_slice_text("Cart")));
    CU_ASSERT_FALSE(grant_matches_type(some, qvt_slice_text("Carts")));
    CU_ASSERT_FALSE(grant_matches_type(some, qvt_slice_text("order")));
    CU_ASSERT_TRUE(grant_matches_type(read->list[1].grants, qvt_slice_text("Payment, by card")));
    credentials_free(read);
}

static void refused(const char *text, const char *message)
{
    struct credentials *read = parse(text);
    CU_ASSERT_PTR_NULL(read);
    EXPECT_EQUAL(error.status, QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.message, message);
    credentials_free(read);
}

static void an_error_names_the_line_and_the_rule(void)
{
    refused("", "F:1: there is no credential in it");
    refused("# nothing\n\n", "F:1: there is no credential in it");

    refused("\na/b admin clusters=*" TOKEN("01"), "F:2: \"a/b\": a name is 1 to 64 of A-Z a-z 0-9 . _ @ -");
    refused("a", "F:1: a line is NAME ROLE clusters=LIST …: the role is missing");
    refused("a root clusters=*", "F:1: \"root\": a role is proxy, reader, silo, deployer or admin");

    refused("a admin" TOKEN("01"), "F:1: clusters= is missing: a list of names, or * for every cluster");
    refused("a admin clusters=" TOKEN("01"),
            "F:1: clusters: \"\": a cluster's name is 1 to 64 of A-Z a-z 0-9 . _ -, or * for every cluster");
    refused("a admin clusters=x,..,y",
            "F:1: clusters: \"..\": a cluster's name is 1 to 64 of A-Z a-z 0-9 . _ -, or * for every cluster");
    refused("a admin clusters=x clusters=y", "F:1: clusters= stands twice");

    refused("a silo clusters=x" TOKEN("01"),
            "F:1: silos= is missing: the role silo needs patterns of silo ids such as orders-*");
    refused("a silo clusters=x silos=a,", "F:1: silos: \"\": a pattern of silo ids is 1 to 128 bytes such as orders-*");
    refused("a proxy clusters=x silos=a" TOKEN("01"), "F:1: silos= is for the roles silo and deployer only, not proxy");
    refused("a admin clusters=x silos=a" TOKEN("01"), "F:1: silos= is for the roles silo and deployer only, not admin");

    refused("a silo clusters=x silos=a types=T types=U" TOKEN("01"), "F:1: types= stands twice");
    refused("a silo clusters=x silos=a types=T,,U" TOKEN("01"),
            "F:1: types: \"\": a pattern of actor types is 1 to 4096 bytes such as Order*");
    refused("a reader clusters=x types=T" TOKEN("01"),
            "F:1: types= is for the roles proxy, silo and deployer only, not reader");
    refused("a admin clusters=x services=s" TOKEN("01"),
            "F:1: services= is for the roles proxy, silo and deployer only, not admin");

    refused("a admin clusters=x password=1",
            "F:1: unknown word \"password\": clusters=, silos=, types=, services=, token= and "
            "certificate= are known");
    refused("a admin clusters=x token=sha256:1",
            "F:1: token= is not sha256:ID:SALT:DIGEST as `qvtctl token new` prints it");
    refused("a admin clusters=x certificate=",
            "F:1: certificate= is 1 to 256 bytes: a name of the certificate's subject");

    refused("a admin clusters=x", "F:1: \"a\" has neither token= nor certificate=");
    refused("a admin clusters=x" TOKEN("01") "\nb admin clusters=x" TOKEN("01"),
            "F:2: the token stands twice, first on line 1");
    refused("a admin clusters=x certificate=n\nb admin clusters=x certificate=N",
            "F:2: the certificate stands twice, first on line 1");
    refused("a admin clusters=x" TOKEN("01") "\nb admin clusters=x" TOKEN("02") "\n\na admin clusters=y" TOKEN("03"),
            "F:4: lines of \"a\" do not stand together; the others begin on line 1");
}

/* Somebody pastes the token where another word belongs. */
static void a_misplaced_secret_does_not_appear_in_the_error(void)
{
    static const char TOKEN_TEXT[] =
        "qvt_0123456789abcdef_5ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e7abcd";
    static const char *const LINES[] = {"%s admin clusters=*",
                                        "a %s clusters=*",
                                        "a admin %s",
                                        "a admin clusters=* %s",
                                        "a admin clusters=* token=%s",
                                        "a admin clusters=%s",
                                        "a silo clusters=* silos=%s%s",
                                        "a silo clusters=* silos=a types=%s%s%s%s"};
    char line[512];

    FOR_EACH_ROW(i, LINES) {
        suite_label_row(LINES[i]);
        size_t len = 0;
        for (const char *at = LINES[i]; *at != '\0'; at++) {
            bool is_place = at[0] == '%' && at[1] == 's';
            len +=
                (size_t)snprintf(line + len, sizeof(line) - len, "%.*s", is_place ? 99 : 1, is_place ? TOKEN_TEXT : at);
            at += is_place ? 1 : 0;
        }

        CU_ASSERT_PTR_NULL(parse(line));
        CU_ASSERT_PTR_NULL(strstr(error.message, "5ec2e7"));
    }
}

static void every_allocation_may_fail(void)
{
    static const char text[] = "ops admin clusters=*" TOKEN(
        "01") "\n"
              "orders silo clusters=a,b silos=orders-*" TOKEN("03") " certificate=orders\n"
                                                                    "orders reader clusters=* certificate=other\n";
    unsigned long nth = 0;
    bool failed = true;

    while (failed) {
        struct credentials *read = NULL;
        char *copy = strdup(text);
        alloc_fail_at(++nth);
        qvt_status status = credentials_parse(&read, "F", copy, &error);
        failed = alloc_failed();
        alloc_fail_at(0);

        EXPECT_EQUAL(status, failed ? QVT_NO_MEMORY : QVT_OK);
        EXPECT_EQUAL(read == NULL, failed);
        if (failed) {
            EXPECT_TEXT(error.message, "out of memory for F");
        }
        credentials_free(read);
    }

    EXPECT_COMPARE(nth, >, 5);
}

SUITE_MAIN("server/identity/credentials", SUITE_CASE(lines_become_credentials_with_grants_and_proofs),
           SUITE_CASE(uris_that_differ_in_case_are_different_names),
           SUITE_CASE(a_grant_covers_its_clusters_and_fits_its_silos),
           SUITE_CASE(a_silo_may_serve_any_type_unless_its_line_names_some),
           SUITE_CASE(an_error_names_the_line_and_the_rule),
           SUITE_CASE(a_misplaced_secret_does_not_appear_in_the_error), SUITE_CASE(every_allocation_may_fail))
