#include "qvtctl/wrapper/slots_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file_lock.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/replace_file.h"
#include "json/writer.h"

static qvt_status format_slots(const struct slots_file *file, int64_t until_ms, struct buf *text)
{
    struct json_writer json;
    json_writer_init(&json, text);
    json_writer_begin_object(&json);

    json_writer_key_string(&json, "until");
    json_writer_double(&json, (double)until_ms / 1000);

    json_writer_key_string(&json, "slots");
    json_writer_begin_object(&json);
    for (size_t i = 0; i < file->silo->version_count; i++) {
        json_writer_key_string(&json, file->silo->versions[i].actor_type);
        json_writer_begin_array(&json);
        for (uint32_t slot = 0; slot < HOME_SLOTS; slot++) {
            if (file->held[i][slot] && !file->outdated[i][slot]) {
                json_writer_uint32(&json, slot);
            }
        }
        json_writer_end_array(&json);
    }
    json_writer_end_object(&json);

    json_writer_end_object(&json);
    return json.status;
}

/* The caller holds the lock. There is no fsync, because the file means nothing after a crash of the machine. */
static bool write_slots(struct slots_file *file, int64_t until_ms)
{
    struct buf text = BUF_INIT;
    const bool is_written = format_slots(file, until_ms, &text) == QVT_OK &&
                            replace_file(file->path, &(struct new_file){.body = buf_slice(&text), .mode = 0644});

    if (!is_written && !file->has_logged_fault) {
        report_notice("--slots-file: cannot write %s: %s", file->path, strerror(errno));
    }
    if (!is_written) {
        (void)unlink(file->path);
    }

    file->until_ms = until_ms;
    file->has_logged_fault = !is_written;
    buf_deinit(&text);
    return is_written;
}

/* The file itself cannot carry the lock, because each write replaces it. The descriptor stays open until the process
 * ends. False: the failure was reported. */
static bool become_only_writer(struct arena *memory, const char *path)
{
    const size_t size = strlen(path) + sizeof ".writer";
    char *lock_path = command_alloc(memory, size);
    snprintf(lock_path, size, "%s.writer", path);

    const int descriptor = open(lock_path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    int failure = errno;
    if (descriptor >= 0) {
        failure = file_lock_take(descriptor);
    }

    if (failure == EWOULDBLOCK) {
        report_notice("--slots-file: another `silo run` writes %s; give each silo its own file", path);
    } else if (failure != 0) {
        report_notice("--slots-file: cannot write %s: %s", lock_path, strerror(failure));
    }
    return failure == 0;
}

bool slots_file_init(struct slots_file *file, struct arena *memory, const char *path, const qvt_silo_options *silo)
{
    struct stat found;
    if (stat(path, &found) == 0 && !S_ISREG(found.st_mode)) {
        report_notice("--slots-file: %s is not a regular file", path);
        return false;
    }

    *file = (struct slots_file){.path = path, .silo = silo, .lock = PTHREAD_MUTEX_INITIALIZER};
    file->held = command_alloc(memory, silo->version_count * sizeof *file->held);
    file->outdated = command_alloc(memory, silo->version_count * sizeof *file->outdated);
    return become_only_writer(memory, path) && write_slots(file, 0);
}

void slots_file_set(struct slots_file *file, const qvt_held_slots *held)
{
    /* The wall clock is read first, so that a pause between the two readings makes the lease shorter. */
    const int64_t now_ms = clock_wall_us(clock_system()) / 1000;
    const int64_t until_ms = now_ms + (held->lease_until_boot_us - clock_monotonic_us(clock_system())) / 1000;

    pthread_mutex_lock(&file->lock);
    for (size_t i = 0; i < file->silo->version_count && !file->is_frozen; i++) {
        if (strcmp(file->silo->versions[i].actor_type, held->actor_type) == 0) {
            memcpy(file->held[i], held->is_held, sizeof file->held[i]);
            (void)write_slots(file, until_ms);
        }
    }
    pthread_mutex_unlock(&file->lock);
}

void slots_file_mark(struct slots_file *file, size_t type, size_t slot, bool is_outdated)
{
    if (file == NULL) {
        return;
    }
    pthread_mutex_lock(&file->lock);
    file->outdated[type][slot] = is_outdated;
    pthread_mutex_unlock(&file->lock);
}

void slots_file_rewrite(struct slots_file *file)
{
    if (file == NULL) {
        return;
    }
    pthread_mutex_lock(&file->lock);
    (void)write_slots(file, file->until_ms);
    pthread_mutex_unlock(&file->lock);
}

void slots_file_clear(struct slots_file *file)
{
    if (file == NULL) {
        return;
    }
    pthread_mutex_lock(&file->lock);
    memset(file->held, 0, file->silo->version_count * sizeof *file->held);
    (void)write_slots(file, 0);
    pthread_mutex_unlock(&file->lock);
}

void slots_file_freeze(struct slots_file *file, bool is_frozen)
{
    if (file == NULL) {
        return;
    }
    pthread_mutex_lock(&file->lock);
    file->is_frozen = is_frozen;
    pthread_mutex_unlock(&file->lock);
}
