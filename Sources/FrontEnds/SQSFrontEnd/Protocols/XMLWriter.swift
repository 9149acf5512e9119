// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineFormats

/// The writer of the Query protocol's answers.
struct XMLWriter {
    let action: String

    func write(_ fields: Fields, into text: inout ByteBuffer) {
        text.writeStaticString(#"<?xml version="1.0" encoding="UTF-8"?>"#)
        let namespace =
            action == SQSAction.getCallerIdentity.rawValue
            ? "https://sts.amazonaws.com/doc/2011-06-15/" : "http://queue.amazonaws.com/doc/2012-11-05/"
        text.writeString("<\(action)Response xmlns=\"\(namespace)\">")
        for field in fields { write(field.name, field.value, into: &text) }
        text.writeString("</\(action)Response>")
    }

    /// Users' names stand only in maps, where they become text and never the name of an element.
    private func write(_ name: String, _ value: JSONValue, into text: inout ByteBuffer) {
        if let items = value.array {
            for item in items { write(element(of: name), item, into: &text) }
        } else if let entries = value.members, let key = QueryReader.keys[name] {
            for entry in entries {
                write(element(of: name), .object((key, .string(entry.name)), ("Value", entry.value)), into: &text)
            }
        } else {
            text.writeString("<\(name)>")
            if let members = value.members {
                for member in members { write(member.name, member.value, into: &text) }
            } else {
                Self.escape(value.string ?? value.text, into: &text)
            }
            text.writeString("</\(name)>")
        }
    }

    private func element(of collection: String) -> String {
        switch collection {
        case "Successful", "Results": "\(action)ResultEntry"
        case "Failed": "BatchResultErrorEntry"
        case "queueUrls": "QueueUrl"
        default: String(collection.dropLast())
        }
    }

    static func escape(_ value: String, into text: inout ByteBuffer) {
        // An error may repeat a character that XML cannot carry in any form.
        var value =
            value.isXMLText
            ? value : String(String.UnicodeScalarView(value.unicodeScalars.map { $0.isInXML ? $0 : "\u{fffd}" }))
        value.withUTF8 { bytes in
            var written = 0
            for index in bytes.indices {
                let entity: StaticString
                switch bytes[index] {
                case UInt8(ascii: "&"): entity = "&amp;"
                case UInt8(ascii: "<"): entity = "&lt;"
                case UInt8(ascii: ">"): entity = "&gt;"
                // A parser would turn it into a line feed, and the digest would fail.
                case UInt8(ascii: "\r"): entity = "&#xD;"
                default: continue
                }
                text.writeBytes(bytes[written..<index])
                text.writeStaticString(entity)
                written = index + 1
            }
            text.writeBytes(bytes[written...])
        }
    }
}
