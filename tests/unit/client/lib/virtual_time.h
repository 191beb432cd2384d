/* Virtual time for a test of the client. Link virtual_time.c, and every clock of the process stands still while any thread has
 * work. When all threads sleep, the time jumps to the end of the shortest wait. So a lease passes at once, and a busy machine
 * makes nothing late.
 *
 * A thread that spins stops the time. If it waits for something that takes time, it must call virtual_time_sleep. In a forked
 * process, the time stands still. The test must use no sockets, because the time does not wait for the network. */
#ifndef QVT_TESTS_UNIT_CLIENT_LIB_VIRTUAL_TIME_H
#define QVT_TESTS_UNIT_CLIENT_LIB_VIRTUAL_TIME_H

#include <stdint.h>

void virtual_time_sleep(uint32_t ms);

#endif
