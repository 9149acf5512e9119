// SPDX-License-Identifier: Apache-2.0
#pragma once

/// Forbids core dumps of this process and tracing by its user. Returns 0, or -1 with errno set.
int syncline_forbid_dumps(void);

/// The two ends of a pipe, or -1 for each.
typedef struct {
    int ends[2];
} syncline_tie;

/// Returns a pipe that no child inherits.
syncline_tie syncline_pipe(void);

/// Makes the kernel kill a process group when this process ends, however it ends.
syncline_tie syncline_tie_group(int group);

void syncline_untie(syncline_tie tie);
