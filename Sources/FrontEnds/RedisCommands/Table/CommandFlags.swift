// SPDX-License-Identifier: Apache-2.0

/// What is known of a command without its arguments.
@usableFromInline
package struct CommandFlags: OptionSet, Sendable {
    @usableFromInline package let rawValue: UInt32

    @inlinable package init(rawValue: UInt32) { self.rawValue = rawValue }

    // MARK: Redis' flags

    @inlinable package static var write: Self { Self(rawValue: 1 << 0) }
    @inlinable package static var readOnly: Self { Self(rawValue: 1 << 1) }
    @inlinable package static var needsRoom: Self { Self(rawValue: 1 << 2) }
    @inlinable package static var admin: Self { Self(rawValue: 1 << 3) }
    @inlinable package static var pubsub: Self { Self(rawValue: 1 << 4) }
    @inlinable package static var noScript: Self { Self(rawValue: 1 << 5) }
    @inlinable package static var blocking: Self { Self(rawValue: 1 << 6) }
    @inlinable package static var loading: Self { Self(rawValue: 1 << 7) }
    @inlinable package static var stale: Self { Self(rawValue: 1 << 8) }
    @inlinable package static var fast: Self { Self(rawValue: 1 << 9) }
    @inlinable package static var noMulti: Self { Self(rawValue: 1 << 10) }

    // MARK: Syncline's flags

    /// It only looks at its keys, which does not keep them from eviction.
    @inlinable package static var look: Self { Self(rawValue: 1 << 11) }
    /// A few bytes of it can ask for a long answer, which the connection writes at once.
    @inlinable package static var report: Self { Self(rawValue: 1 << 12) }
    /// A RESP2 connection that listens to channels may send it.
    @inlinable package static var whileListening: Self { Self(rawValue: 1 << 13) }
    /// A node that has lost its cluster refuses it.
    @inlinable package static var needsLease: Self { Self(rawValue: 1 << 14) }
    /// Syncline's own clients never send it.
    @inlinable package static var ofLibraries: Self { Self(rawValue: 1 << 15) }
    @inlinable package static var runsScript: Self { Self(rawValue: 1 << 16) }
    /// Redis does not have it.
    @inlinable package static var own: Self { Self(rawValue: 1 << 17) }
    /// It removes all keys of a database.
    @inlinable package static var flush: Self { Self(rawValue: 1 << 23) }

    // MARK: The flags that follow from the rest of a row

    @inlinable package static var cache: Self { Self(rawValue: 1 << 18) }
    /// Its row has a parser.
    @inlinable package static var data: Self { Self(rawValue: 1 << 19) }
    @inlinable package static var collection: Self { Self(rawValue: 1 << 20) }
    @inlinable package static var hasSubcommands: Self { Self(rawValue: 1 << 21) }
    @inlinable package static var suitsScripts: Self { Self(rawValue: 1 << 22) }

    private static let named: KeyValuePairs<String, CommandFlags> = [
        "write": .write, "readonly": .readOnly, "denyoom": .needsRoom, "admin": .admin, "pubsub": .pubsub,
        "noscript": .noScript, "blocking": .blocking, "loading": .loading, "stale": .stale, "fast": .fast,
        "no_multi": .noMulti,
    ]

    /// Reads the words of `COMMAND INFO`, separated by blanks.
    package init(words: String) {
        self.init(Self.named.filter { words.split(separator: " ").contains($0.key[...]) }.map(\.value))
    }

    var words: [String] { Self.named.filter { contains($0.value) }.map(\.key) }
}
