// SPDX-License-Identifier: Apache-2.0
#define _GNU_SOURCE
#include "CProcess.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

// Swift cannot call prctl, because it takes a variable number of arguments.
int syncline_forbid_dumps(void) { return prctl(PR_SET_DUMPABLE, 0UL, 0UL, 0UL, 0UL); }

syncline_tie syncline_pipe(void) {
    syncline_tie tie, none = {{-1, -1}};
    return pipe2(tie.ends, O_CLOEXEC) == 0 ? tie : none;
}

// Closing one end of a pipe signals the owner of the other. PR_SET_PDEATHSIG would reach only the group's leader, and
// would also fire when the thread that started it ends.
syncline_tie syncline_tie_group(int group) {
    syncline_tie tie = syncline_pipe(), none = {{-1, -1}};
    struct rlimit files;
    // Hundreds of children must leave descriptors for the connections.
    if (tie.ends[0] < 0 || getrlimit(RLIMIT_NOFILE, &files) != 0 || (rlim_t)tie.ends[1] + 64 > files.rlim_cur) {
        syncline_untie(tie);
        return none;
    }
    for (int end = 0; end < 2; end++) {
        fcntl(tie.ends[end], F_SETOWN, -group);
        fcntl(tie.ends[end], F_SETSIG, SIGKILL);
        fcntl(tie.ends[end], F_SETFL, O_ASYNC);
    }
    return tie;
}

void syncline_untie(syncline_tie tie) {
    if (tie.ends[0] < 0) return;
    for (int end = 0; end < 2; end++) fcntl(tie.ends[end], F_SETFL, 0);
    for (int end = 0; end < 2; end++) close(tie.ends[end]);
}
