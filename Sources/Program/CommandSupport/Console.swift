// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import SynclineTelemetry

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#endif

/// Standard output and error, and what they can show.
package enum Console {
    package static func out(_ text: String) { raw(text + "\n", to: STDOUT_FILENO) }

    package static func error(_ text: String) { raw("syncline: \(text)\n", to: STDERR_FILENO) }

    package static func note(_ text: String) { raw(text + "\n", to: STDERR_FILENO) }

    /// Text may hold anybody's names, so only line feeds, tabs and the codes of `Style` act on a terminal. A pipe gets
    /// the same, because it often ends at one.
    package static func raw(_ text: String, to descriptor: Int32 = STDOUT_FILENO) {
        writeAll(Style.resolved(VisibleText.escaped(text, keepsLayout: true)).utf8, to: descriptor)
    }

    /// Replaces the last line of standard error, if that is a terminal.
    package static func status(_ text: String) {
        if errorIsTerminal { writeAll("\r\u{1b}[K\(text.visible)".utf8, to: STDERR_FILENO) }
    }

    package static var outIsTerminal: Bool { isatty(STDOUT_FILENO) == 1 }

    package static var errorIsTerminal: Bool { isatty(STDERR_FILENO) == 1 }

    /// Colour is for people: on a terminal, and not with NO_COLOR (no-color.org).
    package static var usesColour: Bool {
        let environment = ProcessInfo.processInfo.environment
        return outIsTerminal && environment["NO_COLOR", default: ""].isEmpty && environment["TERM"] != "dumb"
    }

    /// Columns of the terminal, 80 when there is none.
    package static func width(of descriptor: Int32) -> Int { size(of: descriptor).columns }

    package static func size(of descriptor: Int32) -> (columns: Int, rows: Int) {
        var size = winsize()
        guard ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0 else { return (80, 24) }
        return (Int(size.ws_col), size.ws_row > 0 ? Int(size.ws_row) : 24)
    }

    /// A pipe or a file gets exactly these bytes, and a terminal gets them as text.
    package static func raw(_ bytes: [UInt8]) {
        if outIsTerminal { raw(String(decoding: bytes, as: UTF8.self)) } else { writeAll(bytes, to: STDOUT_FILENO) }
    }

    /// Returns false, with `errno` set, if not all bytes could be written.
    @discardableResult
    package static func writeAll(_ bytes: some Sequence<UInt8>, to descriptor: Int32) -> Bool {
        var rest = Array(bytes)[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR || errno == EAGAIN { continue }
            guard count > 0 else { return false }
            rest = rest.dropFirst(count)
        }
        return true
    }
}

extension String {
    /// A name within a sentence or a table is written like this, so that it cannot begin a line of its own.
    package var visible: String { VisibleText.escaped(self) }
}

/// Colours, or nothing at all.
package struct Style {
    let isOn: Bool

    package init(isOn: Bool = Console.usesColour) { self.isOn = isOn }

    package func bold(_ text: String) -> String { paint("1", text) }

    package func dim(_ text: String) -> String { paint("2", text) }

    package func green(_ text: String) -> String { paint("32", text) }

    package func red(_ text: String) -> String { paint("31", text) }

    package func yellow(_ text: String) -> String { paint("33", text) }

    package func cyan(_ text: String) -> String { paint("36", text) }

    private func paint(_ code: String, _ text: String) -> String {
        isOn ? "\(Self.mark)\(code)m\(text)\(Self.mark)0m" : text
    }

    /// A stand-in for the start of a colour code until the text is written. It is random, so no name can imitate it.
    private static let mark = "<\(UInt64.random(in: .min ... .max))>"

    fileprivate static func resolved(_ text: String) -> String {
        guard text.utf8.contains(UInt8(ascii: "<")) else { return text }
        return String(decoding: Array(text.utf8).replacing(mark.utf8, with: "\u{1b}[".utf8), as: UTF8.self)
    }
}

/// Lays out rows in aligned columns.
package enum TextTable {
    package static func render(_ headers: [String], _ rows: [[String]], style: Style = Style()) -> String {
        let headers = headers.map(\.visible)
        let rows = rows.map { $0.map(\.visible) }
        let widths = headers.indices.map { column in
            ([headers] + rows).map { $0.indices.contains(column) ? $0[column].count : 0 }.max() ?? 0
        }
        func line(_ cells: [String]) -> String {
            let padded = cells.enumerated().map { column, cell in
                column == cells.count - 1
                    ? cell : cell + String(repeating: " ", count: max(0, widths[column] - cell.count))
            }
            return padded.joined(separator: "  ")
        }
        return ([style.bold(line(headers))] + rows.map(line)).joined(separator: "\n")
    }
}

/// A report whose JSON field names are its property names in snake case. Renaming a property changes the output.
package protocol SnakeCaseReport: Encodable, Sendable {}

extension Array: SnakeCaseReport where Element: SnakeCaseReport {}

package enum JSONText {
    /// Returns the bytes as text if they are UTF-8, and otherwise in base 64.
    package static func shown(_ bytes: [UInt8]) -> (text: String?, base64: String?) {
        if let text = String(validating: bytes, as: UTF8.self) { return (text, nil) }
        return (nil, Data(bytes).base64EncodedString())
    }

    package static func encode(_ value: some Encodable, isOneLine: Bool = false) -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        if !isOneLine { encoder.outputFormatting.insert(.prettyPrinted) }
        if value is any SnakeCaseReport { encoder.keyEncodingStrategy = .convertToSnakeCase }
        guard let data = try? encoder.encode(value) else { return "null" }
        return String(decoding: data, as: UTF8.self)
    }
}
