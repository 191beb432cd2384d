#include "client/lib/host/homes/lock_file.h"

#include <CUnit/CUnit.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/support/suite.h"

static char path[64];

static void make_file(char name[64], const void *bytes, size_t len)
{
    (void)snprintf(name, 64, "lock_file_test.XXXXXX");
    const int fd = mkstemp(name);
    EXPECT_COMPARE_FATAL(fd, >=, 0);
    EXPECT_EQUAL_FATAL(write(fd, bytes, len), (ssize_t)len);
    EXPECT_EQUAL_FATAL(close(fd), 0);
}

static size_t read_file(char *out, size_t size)
{
    FILE *file = fopen(path, "r");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    const size_t len = fread(out, 1, size, file);
    (void)fclose(file);
    return len;
}

/* A process whose instance id consists of this letter starts. Returns the letters of the instances that have ended. */
static const char *start(struct lock_file *file, char letter)
{
    static char ended[LOCK_FILE_ENDED_MAX + 1];
    uint8_t id[INSTANCE_ID_BYTES];
    memset(id, letter, sizeof id);
    EXPECT_EQUAL(lock_file_open(file, path, id, NULL), QVT_OK);
    memset(ended, 0, sizeof ended);
    for (size_t i = 0; i < file->ended_count; i++) {
        ended[i] = (char)file->ended[i][0];
    }
    return ended;
}

static const char *start_and_crash(char letter)
{
    struct lock_file file;
    const char *ended = start(&file, letter);
    lock_file_close(&file);
    return ended;
}

static void proof_is_kept_until_the_tracker_has_it(void)
{
    struct lock_file file;
    make_file(path, "", 0);
    CU_ASSERT_STRING_EQUAL(start_and_crash('a'), "");
    EXPECT_TEXT(start_and_crash('b'), "a");
    for (int i = 0; i < 40; i++) {
        (void)start_and_crash('c');
    }
    EXPECT_TEXT(start(&file, 'd'), "cccccccccccccba");
    lock_file_forget_ended(&file);
    lock_file_close(&file);
    EXPECT_TEXT(start_and_crash('e'), "d");
    (void)unlink(path);
}

static void forked_child_keeps_the_lock_and_the_file_as_they_are(void)
{
    struct lock_file file;
    int alive[2];
    char nothing;
    make_file(path, "", 0);
    (void)start(&file, 'a');

    EXPECT_EQUAL_FATAL(pipe(alive), 0);
    const pid_t child = fork();
    if (child == 0) {
        (void)close(alive[1]);
        _exit((int)read(alive[0], &nothing, 1));
    }

    lock_file_close(&file);
    CU_ASSERT_STRING_EQUAL(start(&file, 'b'), "");
    CU_ASSERT_PTR_NOT_NULL(file.why_not);

    (void)close(alive[0]);
    (void)close(alive[1]);
    EXPECT_EQUAL(waitpid(child, NULL, 0), child);
    EXPECT_TEXT(start_and_crash('c'), "a"); /* b still lives */

    lock_file_close(&file);
    (void)unlink(path);
}

static void lock_that_was_held_is_taken_later(void)
{
    struct lock_file first, second;
    uint8_t id[INSTANCE_ID_BYTES];
    memset(id, 'b', sizeof id);
    make_file(path, "", 0);
    (void)start(&first, 'a');
    (void)start(&second, 'b');
    EXPECT_EQUAL(lock_file_try_again(&second, path, id, NULL), QVT_OK);
    CU_ASSERT(second.is_awaited);
    EXPECT_EQUAL(second.ended_count, 0);
    lock_file_close(&first);
    EXPECT_EQUAL(lock_file_try_again(&second, path, id, NULL), QVT_OK);
    CU_ASSERT_FALSE(second.is_awaited);
    EXPECT_EQUAL(second.ended_count, 1);
    EXPECT_EQUAL(second.ended[0][0], 'a');
    lock_file_close(&second);
    EXPECT_TEXT(start_and_crash('c'), "ba");
    (void)unlink(path);
}

static void copy_proves_nothing(void)
{
    struct lock_file file;
    char text[1024], original[64];
    make_file(path, "", 0);
    (void)start(&file, 'a');
    memcpy(original, path, sizeof path);
    make_file(path, text, read_file(text, sizeof text));
    CU_ASSERT_STRING_EQUAL(start_and_crash('b'), "");
    EXPECT_TEXT(start_and_crash('c'), "b");
    lock_file_close(&file);
    (void)unlink(original);
    (void)unlink(path);
}

static void truncated_file_proves_nothing(void)
{
    char text[1024];
    make_file(path, "", 0);
    (void)start_and_crash('a');
    for (size_t len = read_file(text, sizeof text); len-- > 0;) {
        EXPECT_EQUAL(truncate(path, (off_t)len), 0);
        CU_ASSERT_STRING_EQUAL(start_and_crash('a'), "");
    }
    (void)unlink(path);
}

static void other_file_is_refused_and_not_modified(void)
{
    const uint8_t id[INSTANCE_ID_BYTES] = {1};
    struct lock_file file;
    char text[16], below[80];
    make_file(path, "savings", 7);
    (void)snprintf(below, sizeof below, "%s/folder/lock", path);
    const char *const paths[] = {path, ".", below};

    FOR_EACH_ROW(i, paths) {
        suite_label_row(paths[i]);
        EXPECT_EQUAL(lock_file_open(&file, paths[i], id, NULL), QVT_INVALID_ARGUMENT);
        lock_file_close(&file);
    }

    EXPECT_EQUAL(read_file(text, sizeof text), 7);
    CU_ASSERT(memcmp(text, "savings", 7) == 0);
    (void)unlink(path);
}

SUITE_MAIN("lock file", SUITE_CASE(proof_is_kept_until_the_tracker_has_it),
           SUITE_CASE(forked_child_keeps_the_lock_and_the_file_as_they_are),
           SUITE_CASE(lock_that_was_held_is_taken_later), SUITE_CASE(copy_proves_nothing),
           SUITE_CASE(truncated_file_proves_nothing), SUITE_CASE(other_file_is_refused_and_not_modified))
