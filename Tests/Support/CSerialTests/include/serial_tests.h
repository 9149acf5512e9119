// SPDX-License-Identifier: Apache-2.0
// SwiftPM wants a header, although this module works merely by being linked.
