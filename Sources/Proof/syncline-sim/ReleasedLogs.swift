// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePrimitives
import SynclineSimulator

/// The pinned logs of the source tree that this program was built from.
enum ReleasedLogs {
    private static let archive =
        "/" + #filePath.split(separator: "/").dropLast(4).joined(separator: "/")
        + "/Tests/EndToEnd/Released/logs.tar.xz"

    static let clusters: [[OldLog]] = {
        guard let pipe = popen("tar -xOf '\(archive)'", "r") else { invariantFailure("tar cannot be started") }
        let bytes = Array(sequence(state: pipe) { UInt8(exactly: fgetc($0)) })
        guard pclose(pipe) == 0, let clusters = try? OldLog.clusters(in: bytes) else {
            invariantFailure("\(archive) cannot be read")
        }
        return clusters
    }()
}
