// SPDX-License-Identifier: Apache-2.0

/// This build's name for itself: in `syncline --version`, `/version`, the peer handshake and `syncline_build_info`.
package enum SynclineVersion {
    /// The semantic version of the server and its tools. The packages ask the program for it, and `make docs` copies it
    /// to the chart and the image.
    package static let current = "0.15.0"

    /// The name and version on one line, for people.
    package static let text = "syncline \(current)"
}
