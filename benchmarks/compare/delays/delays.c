// SPDX-License-Identifier: Apache-2.0
//
// This holds back packets and syncs for delay.py, which loads it as a library.
#define _GNU_SOURCE
#include <err.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// Without it, a signal would begin the wait again, and Go's runtime sends many. Linux has it since 5.19.
#ifndef SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
#define SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV (1UL << 5)
#endif

enum { SECOND = 1000000000, PACKET_BYTES = 65536 };

typedef struct Held {
    struct Held *next;
    long due;
    size_t length;
    char bytes[];
} Held;

// Everything in a queue waits equally long, so its first item is always due first.
typedef struct {
    long delay;
    Held *first, *last;
} Queue;

static long now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * SECOND + time.tv_nsec;
}

static void hold(Queue *queue, const void *bytes, size_t length) {
    Held *held = malloc(sizeof *held + length);
    if (!held) errx(1, "There is not enough memory.");
    *held = (Held){NULL, now() + queue->delay, length};
    memcpy(held->bytes, bytes, length);
    if (queue->first) queue->last->next = held;
    else queue->first = held;
    queue->last = held;
}

static Held *take_due(Queue *queue) {
    Held *held = queue->first;
    if (!held || held->due > now()) return NULL;
    queue->first = held->next;
    return held;
}

static long earlier(long time, const Queue *queue) {
    return queue->first && queue->first->due < time ? queue->first->due : time;
}

// Returns a descriptor that announces each sync of this thread and of all that it starts, or -1.
int intercept_syncs(void) {
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
    };
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0) return -1;
    return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                   SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV,
                   &(struct sock_fprog){sizeof steps / sizeof *steps, steps});
}

// Gives each packet back to its tunnel and lets each sync succeed, after so many nanoseconds. It never returns, and
// ignores a descriptor of -1.
void serve(int tunnel, long link_delay, int listener, long sync_delay) {
    Queue packets = {.delay = link_delay}, syncs = {.delay = sync_delay};
    struct pollfd sources[] = {{.fd = tunnel, .events = POLLIN}, {.fd = listener, .events = POLLIN}};
    prctl(PR_SET_TIMERSLACK, 1);
    for (;;) {
        long wait = earlier(earlier(now() + SECOND / 2, &packets), &syncs) - now();
        if (ppoll(sources, 2, &(struct timespec){0, wait > 0 ? wait : 0}, NULL) < 0) continue;
        static char packet[PACKET_BYTES];
        for (ssize_t length; sources[0].revents && (length = read(tunnel, packet, sizeof packet)) > 0;)
            hold(&packets, packet, length);
        // Either call on the listener fails if the process that syncs has been killed meanwhile.
        struct seccomp_notif call = {0};
        if (sources[1].revents && ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0)
            hold(&syncs, &(struct seccomp_notif_resp){.id = call.id}, sizeof(struct seccomp_notif_resp));
        for (Held *held; (held = take_due(&syncs)); free(held)) ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, held->bytes);
        for (Held *held; (held = take_due(&packets)); free(held))
            if (write(tunnel, held->bytes, held->length) < 0) err(1, "A delayed packet cannot be passed on");
    }
}
