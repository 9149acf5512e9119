// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A serial queue for work that waits for the disk. Any thread may submit to it.
package protocol WorkQueue: Sendable {
    func submit(_ work: @escaping @Sendable () -> Void)
}

/// A queue that can stand in for the thread of the log.
package protocol TimedWorkQueue: WorkQueue {
    func submit(after delay: Interval, _ work: @escaping @Sendable () -> Void)
}
