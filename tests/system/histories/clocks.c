/* Preloaded into an agent, this moves its clocks by the seconds in the file $CLOCKS, which clocks.py writes. */

#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>

static volatile struct { int64_t wall_s, monotonic_s; } *ahead;
static int (*real_clock_gettime)(clockid_t, struct timespec *);
static long (*real_syscall)(long, long, long, long, long, long, long);

/* The constructor of another library can read a clock before this one has run. */
__attribute__((constructor)) static void prepare(void) {
    if (ahead) return;
    real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    real_syscall = dlsym(RTLD_NEXT, "syscall");
    ahead = mmap(NULL, sizeof *ahead, PROT_READ, MAP_SHARED, open(getenv("CLOCKS"), O_RDONLY | O_CLOEXEC), 0);
    if (ahead == MAP_FAILED) abort();
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    prepare();
    int result = real_clock_gettime(clock, time);
    if (clock == CLOCK_REALTIME) time->tv_sec += ahead->wall_s;
    if (clock == CLOCK_MONOTONIC || clock == CLOCK_BOOTTIME) time->tv_sec += ahead->monotonic_s;
    return result;
}

/* Rust's threads wait until a monotonic time, and the kernel's clock has not skipped. */
long syscall(long number, long a, long operation, long c, long deadline, long e, long f) {
    struct timespec real_deadline;
    prepare();
    if (number == SYS_futex && ((int)operation & ~FUTEX_PRIVATE_FLAG) == FUTEX_WAIT_BITSET && deadline) {
        real_deadline = *(struct timespec *)deadline;
        real_deadline.tv_sec -= ahead->monotonic_s;
        deadline = (long)&real_deadline;
    }
    return real_syscall(number, a, operation, c, deadline, e, f);
}
