#include "base/file_stamp.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static uint64_t mix_number(uint64_t stamp, uint64_t number)
{
    stamp = (stamp ^ number) * UINT64_C(0x9e3779b97f4a7c15);
    return stamp ^ stamp >> 32;
}

uint64_t file_stamp(const char *const *paths, size_t count)
{
    uint64_t stamp = 0;
    for (size_t i = 0; i < count; i++) {
        struct stat file;
        if (paths[i] != NULL && stat(paths[i], &file) == 0 && S_ISREG(file.st_mode)) {
            stamp = mix_number(stamp, file.st_ino);
            stamp = mix_number(stamp, (uint64_t)file.st_size);
            stamp = mix_number(stamp, (uint64_t)file.st_ctim.tv_sec);
            stamp = mix_number(stamp, (uint64_t)file.st_ctim.tv_nsec);
        }
    }
    return stamp;
}

char *file_stamp_keep_path(const char *path)
{
    char directory[PATH_MAX];
    if (path[0] == '/' || getcwd(directory, sizeof(directory)) == NULL) {
        return strdup(path);
    }

    size_t size = strlen(directory) + strlen(path) + 2;
    char *whole = malloc(size);
    if (whole != NULL) {
        (void)snprintf(whole, size, "%s/%s", directory, path);
    }
    return whole;
}
