// SPDX-License-Identifier: Apache-2.0
//
// Swift's static libraries name these two functions, which got new versions in glibc 2.35. With definitions of its
// own, a program that is built on a newer system also starts on glibc 2.34.
#include <math.h>

// Without no_builtin the compiler might turn the call of hypotl back into one of these functions.
#define REPLACEMENT __attribute__((visibility("hidden"), no_builtin))

REPLACEMENT double hypot(double x, double y) { return (double)hypotl(x, y); }

REPLACEMENT float hypotf(float x, float y) { return (float)hypotl(x, y); }
