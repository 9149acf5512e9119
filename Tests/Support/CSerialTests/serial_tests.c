// SPDX-License-Identifier: Apache-2.0
#include <stdlib.h>

// Swift Testing starts all tests at once, and a manifest cannot ask for `--no-parallel`. Searches would then hold every
// thread while other tests wait with a deadline, and some tests change the signals or descriptors of the process.
__attribute__((constructor)) static void run_one_test_at_a_time(void) {
    setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", "1", 0);
}
