/* Counts the calls of one actor type. Its sender and its silos count in one file, which the demo reads. */
#ifndef RELEASES_COUNTS_H
#define RELEASES_COUNTS_H

#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

/* The difference is the calls that failed, were slow, or were lost in a silo that hung or crashed. */
struct counts {
    _Atomic uint64_t sent;
    _Atomic uint64_t served;
};

/* The demo has made the file. A failure ends the program. */
static inline struct counts *open_counts(const char *path)
{
    void *counts = mmap(NULL, sizeof(struct counts), PROT_READ | PROT_WRITE, MAP_SHARED, open(path, O_RDWR), 0);
    if (counts == MAP_FAILED) {
        perror(path);
        exit(1);
    }
    return counts;
}

#endif
