// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import SynclineCommandSupport

/// The answer of `GET /v1/cluster/keys`, with its tables. Users' names stand last, where they disturb no column.
struct TopKeyTables: Codable, SnakeCaseReport {
    /// A key, which JSON has as an object unless it is UTF-8.
    struct KeyName: Codable, Sendable {
        let bytes: [UInt8]

        init(from decoder: any Decoder) throws {
            let container = try decoder.singleValueContainer()
            let text = try? container.decode(String.self)
            bytes = try text.map { Array($0.utf8) } ?? Array(container.decode([String: Data].self)["base64"] ?? Data())
        }

        func encode(to encoder: any Encoder) throws {
            var container = encoder.singleValueContainer()
            let shown = JSONText.shown(bytes)
            if let text = shown.text {
                try container.encode(text)
            } else {
                try container.encode(["base64": shown.base64])
            }
        }
    }

    struct Client: Codable, Sendable {
        let id: UInt64?
        let node, address, name, principal: String
        let rate: Double
    }

    struct Hot: Codable, Sendable {
        let key: KeyName
        let db: Int
        let rate: Double
        let clients: [Client]
    }

    struct Size: Codable, Sendable {
        let key: KeyName
        let db: Int
        let type: String
        let bytes: Int
        let members: Int?
    }

    static let maxKeys = 100
    private static let maxNameCharacters = 24

    var hot: [Hot]
    let requestRate: Double
    var big, long: [Size]
    let silentNodes: [String]

    static func path(limit: Int) -> String { "/v1/cluster/keys?limit=\(min(limit, maxKeys))" }

    var note: String? {
        silentNodes.isEmpty ? nil : "The keys of \(silentNodes.listed) are missing, for lack of an answer."
    }

    /// The lines of the tables that have a key, each beginning with its heading.
    func tables(style: Style, withSizes: Bool = true) -> [[String]] {
        func table(_ headers: [String], _ rows: [[String]]) -> [String] {
            TextTable.render(headers, rows, style: style).split(separator: "\n").map(String.init)
        }
        let hotRows = hot.map { row in
            let client = row.clients.first
            let name = client.map { $0.name.isEmpty ? "" : " (\($0.name.prefix(Self.maxNameCharacters)))" } ?? ""
            return [
                "\(Int(row.rate.rounded()))", "\(Int((100 * row.rate / max(requestRate, row.rate, 0.1)).rounded()))%",
                client?.id.map { "\($0)" } ?? "-", (client?.address ?? "-") + name, "\(row.db)",
                valueText(row.key.bytes),
            ]
        }
        let sizes = (withSizes ? [("BIG KEY", big), ("LONG LIST OR STREAM", long)] : []).map { title, keys in
            let rows = keys.map {
                [
                    bytesText(Double($0.bytes)), $0.members.map { "\($0)" } ?? "-", $0.type, "\($0.db)",
                    valueText($0.key.bytes),
                ]
            }
            return table(["SIZE", "MEMBERS", "TYPE", "DB", title], rows)
        }
        return ([table(["REQ/S", "SHARE", "CLIENT ID", "BUSIEST CLIENT", "DB", "HOT KEY"], hotRows)] + sizes).filter {
            $0.count > 1
        }
    }
}
