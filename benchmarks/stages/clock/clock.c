// SPDX-License-Identifier: Apache-2.0
//
// This library is preloaded into a node that runs under callgrind, and gives it the clock of lockstep.py. Timers fire
// by that clock too, so no tick or timeout depends on how fast the machine is. The file that LOCKSTEP_FILE names holds
// what the two share.
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>
#include <valgrind/callgrind.h>

enum { SECOND = 1000000000, MAX_TIMER = 256 };

typedef struct {
    _Atomic uint64_t now;
    // A number that is odd while a profile is taken.
    _Atomic uint64_t phase;
    // The events that all nodes have handled so far.
    _Atomic uint64_t events;
} Shared;

// The time at which each timer fires, or 0, by its file descriptor.
static _Atomic uint64_t deadlines[MAX_TIMER];
static _Atomic uint64_t phase;

// The first call comes before there is a second thread.
static Shared *shared(void) {
    static Shared *mapped;
    if (mapped) return mapped;
    int file = open(getenv("LOCKSTEP_FILE"), O_RDWR);
    mapped = mmap(NULL, sizeof *mapped, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) err(1, "The clock's file cannot be mapped");
    close(file);
    return mapped;
}

// A stopped node must not outlive the program that would continue it.
__attribute__((constructor)) static void start(void) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    shared();
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    (void)clock;
    uint64_t now = shared()->now;
    *time = (struct timespec){now / SECOND, now % SECOND};
    return 0;
}

int timerfd_settime(int timer, int flags, const struct itimerspec *time, struct itimerspec *old) {
    if (timer >= MAX_TIMER || old) errx(1, "The clock does not support this timer.");
    uint64_t value = (uint64_t)time->it_value.tv_sec * SECOND + time->it_value.tv_nsec;
    // A timer that has fired stays readable until it is read or set.
    int result = syscall(SYS_timerfd_settime, timer, 0, &(struct itimerspec){0}, NULL);
    deadlines[timer] = value == 0 || (flags & TFD_TIMER_ABSTIME) ? value : shared()->now + value;
    return result;
}

// The kernel would wait until its own clock reaches this one.
int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *end) {
    if ((uint64_t)end->tv_sec * SECOND + end->tv_nsec <= shared()->now) return ETIMEDOUT;
    return pthread_cond_wait(condition, mutex);
}

static void fire_timers(void) {
    static const struct itimerspec long_ago = {.it_value.tv_nsec = 1};
    uint64_t now = shared()->now;
    for (int timer = 0; timer < MAX_TIMER; timer++) {
        uint64_t deadline = deadlines[timer];
        if (deadline > 0 && deadline <= now && atomic_compare_exchange_strong(&deadlines[timer], &deadline, 0))
            syscall(SYS_timerfd_settime, timer, TFD_TIMER_ABSTIME, &long_ago, NULL);
    }
}

static void follow_phase(void) {
    uint64_t wanted = shared()->phase;
    if (atomic_exchange(&phase, wanted) == wanted) return;
    if (wanted % 2 == 1) {
        CALLGRIND_START_INSTRUMENTATION;
        CALLGRIND_ZERO_STATS;
    } else {
        CALLGRIND_DUMP_STATS;
    }
}

// The wait is interrupted each time that the node is continued, which the node must not notice.
int epoll_wait(int poller, struct epoll_event *events, int room, int timeout) {
    for (;;) {
        follow_phase();
        fire_timers();
        int count = syscall(SYS_epoll_pwait, poller, events, room, timeout, NULL, 0);
        if (count > 0) shared()->events += count;
        if (count >= 0 || errno != EINTR) return count;
    }
}

// A sync takes no instructions of the program, and would only hold up the tests that run beside this.
int fsync(int file) { return file < 0 ? -1 : 0; }
int fdatasync(int file) { return fsync(file); }
