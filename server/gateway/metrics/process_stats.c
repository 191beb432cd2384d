#include "server/gateway/metrics/process_stats.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"

enum {
    US_A_SECOND = 1000000,
    NAME_FIELD = 2,
    CPU_USER = 14,
    CPU_SYSTEM = 15,
    STARTED = 22,
    VIRTUAL = 23,
    RESIDENT = 24
};

static size_t read_file(const char *path, char *out, size_t cap)
{
    FILE *file = fopen(path, "r");
    if (file == NULL) {
        return 0;
    }
    size_t len = fread(out, 1, cap - 1, file);
    fclose(file);
    out[len] = '\0';
    return len;
}

/* Field `number` of /proc/self/stat, counted from 1; the second one, the name, may hold spaces. */
static uint64_t field_of(const char *stat, int number)
{
    const char *at = strrchr(stat, ')');
    for (int field = NAME_FIELD; at != NULL && field < number; field++) {
        at = strchr(at + 1, ' ');
    }
    if (at == NULL) {
        return 0;
    }
    return strtoull(at + 1, NULL, 10);
}

static uint64_t ticks_to_us(uint64_t ticks)
{
    long hertz = sysconf(_SC_CLK_TCK);
    return hertz <= 0 ? 0 : ticks * US_A_SECOND / (uint64_t)hertz;
}

/* The kernel counts from its own start to that of the process. Computed once: the two clocks drift apart, and a start
 * time that changes looks like a restart. /proc/stat has the kernel's start, but systemd's ProcSubset=pid hides that
 * file. */
static uint64_t start_time_us(uint64_t started_ticks)
{
    static uint64_t started_us;
    struct timespec up;
    if (started_us == 0 && clock_gettime(CLOCK_BOOTTIME, &up) == 0) {
        uint64_t up_us = (uint64_t)up.tv_sec * US_A_SECOND + (uint64_t)up.tv_nsec / 1000;
        started_us = (uint64_t)clock_wall_us(clock_system()) - (up_us - ticks_to_us(started_ticks));
    }
    return started_us;
}

static uint64_t count_fds(void)
{
    uint64_t count = 0;
    DIR *folder = opendir("/proc/self/fd");
    if (folder == NULL) {
        return 0;
    }

    while (readdir(folder) != NULL) {
        count++;
    }
    closedir(folder);
    return count < 3 ? 0 : count - 3; /* ".", ".." and the folder itself */
}

void process_stats_read(struct process_stats *out)
{
    char stat[1024];
    struct rlimit limit;
    *out = (struct process_stats){.open_fds = count_fds()};
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        out->max_fds = limit.rlim_cur;
    }

    if (read_file("/proc/self/stat", stat, sizeof(stat)) == 0) {
        return;
    }
    out->cpu_us = ticks_to_us(field_of(stat, CPU_USER) + field_of(stat, CPU_SYSTEM));
    out->virtual_bytes = field_of(stat, VIRTUAL);
    out->resident_bytes = field_of(stat, RESIDENT) * (uint64_t)sysconf(_SC_PAGESIZE);
    out->started_us = start_time_us(field_of(stat, STARTED));
}
