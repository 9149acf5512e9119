// SPDX-License-Identifier: Apache-2.0
#include "stage_counts.h"

#include <stddef.h>

static int current;
static uint64_t retains[stage_count], mallocs[stage_count];

#define STAGE_FUNCTION(name) \
    __attribute__((noinline)) void stage_##name(void (*body)(void *), void *context) { \
        int outer = current; \
        current = stage_is_##name; \
        body(context); \
        current = outer; \
    }
STAGES(STAGE_FUNCTION)

#define STAGE_NAME(name) stage_##name,
void stage_run(int stage, void (*body)(void *), void *context) {
    static void (*const functions[])(void (*)(void *), void *) = {STAGES(STAGE_NAME)};
    functions[stage](body, context);
}

uint64_t stage_retains(int stage) { return retains[stage]; }
uint64_t stage_mallocs(int stage) { return mallocs[stage]; }

// The linker puts these in the place of the Swift runtime's own (`--wrap` in Package.swift). Swift's code expects such a
// call to change hardly any register.
#define REFERENCE_COUNTING __attribute__((preserve_most))
REFERENCE_COUNTING void *__real_swift_retain(void *object);
REFERENCE_COUNTING void *__real_swift_retain_n(void *object, uint32_t count);

REFERENCE_COUNTING void *__wrap_swift_retain(void *object) {
    retains[current]++;
    return __real_swift_retain(object);
}

REFERENCE_COUNTING void *__wrap_swift_retain_n(void *object, uint32_t count) {
    retains[current]++;
    return __real_swift_retain_n(object, count);
}

#ifdef __GLIBC__
// In place of the C library's own, which does the work. Memory that is only resized is not counted.
extern void *__libc_malloc(size_t);
extern void *__libc_calloc(size_t, size_t);
extern void *__libc_memalign(size_t, size_t);

void *malloc(size_t size) {
    mallocs[current]++;
    return __libc_malloc(size);
}

void *calloc(size_t count, size_t size) {
    mallocs[current]++;
    return __libc_calloc(count, size);
}

int posix_memalign(void **result, size_t alignment, size_t size) {
    mallocs[current]++;
    *result = __libc_memalign(alignment, size);
    return *result ? 0 : 12;  // ENOMEM
}
#endif
