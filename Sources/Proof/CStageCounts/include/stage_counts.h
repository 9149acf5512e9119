// SPDX-License-Identifier: Apache-2.0
#ifndef STAGE_COUNTS_H
#define STAGE_COUNTS_H

#include <stdint.h>

/// The stages of a replicated operation. Each is run by a function of its own, `stage_begin` and so on, by whose name a
/// profiler finds what it cost; Swift's optimiser would give these functions other names, or make one of them.
#define STAGES(X) \
    X(none) X(begin) X(encode) X(decode) X(propose) X(flush) X(record) X(follow) X(commit) X(finish) X(tick)

#define STAGE_ENTRY(name) stage_is_##name,
enum { STAGES(STAGE_ENTRY) stage_count };

void stage_run(int stage, void (*body)(void *), void *context);

/// References taken to Swift objects, and allocations, in one stage since the program began.
uint64_t stage_retains(int stage);
uint64_t stage_mallocs(int stage);

#endif
