// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineFormats
import SynclineRESP

@testable import SynclineSQSFrontEnd

/// The parsers of what clients send.
extension FuzzTarget {
    /// The input is read as commands and as replies, whole and in pieces.
    static let resp = FuzzTarget(name: "resp") {
        let commands = ["GET k", "SET k v", "SET k v EX 10", "SETEX k 10 v", "HGET k f", "QUEUE.PUBLISH q body"].map {
            var writer = RESPWriter()
            for _ in 0..<2 { writer.command($0.split(separator: " ").map(String.init)) }
            return String(buffer: writer.buffer)
        }
        let others = [
            "SET \"a\\x41\\n\" 'b c'\r\n\r\nPING\n", "+OK\r\n-ERR no\r\n:-12\r\n$-1\r\n*-1\r\n_\r\n#t\r\n,1.5e3\r\n",
            "%1\r\n+k\r\n~2\r\n(123\r\n=7\r\ntxt:abc\r\n|1\r\n+a\r\n:1\r\n>1\r\n!3\r\nERR\r\n",
        ]
        return (commands + others).asInputs
    } run: { input in
        let pieceBytes = 1 + input.count % 7
        let whole = commands(in: input, pieceBytes: input.count + 1)
        precondition(whole == commands(in: input, pieceBytes: pieceBytes), "The pieces give other commands.")
        input.withUnsafeBytes { compareShortCuts(on: $0, with: whole) }
        for size in [input.count + 1, pieceBytes] { try? readReplies(in: input, pieceBytes: size) }
    }

    static let json = FuzzTarget(name: "json") {
        let text = #"{"body": "a\n\u00fc\ud83d\ude80", "n": [0, -1, 18446744073709551615, 2.5E-3], "o": {"x": null}}"#
        let utf16: [UInt8] = [0xff, 0xfe] + text.utf8.flatMap { [$0, 0] }
        return [text, "\u{feff}[true, false, \"ü\"]\r\n"].asInputs + [utf16]
    } run: { input in
        let text = try JSONParser.parse(ByteBuffer(bytes: input)).text
        precondition((try? JSONParser.parse(text)) != nil, "What was read cannot be written and read again.")
    }

    static let sqsQuery = FuzzTarget(name: "sqs-query") {
        [
            "Action=CreateQueue&QueueName=jobs&Attribute.1.Name=DelaySeconds&Attribute.1.Value=5&Tag.Key=a&Tag.Value=b",
            "Action=ReceiveMessage&AttributeName.1=All&MessageAttributeName.2=a.%2A&TagKeys=",
            ["Id=a", "MessageBody=%C3%BC+x", "MessageAttribute.1.Name=n", "MessageAttribute.1.Value.DataType=Number"]
                .map { "SendMessageBatchRequestEntry.1." + $0 }.joined(separator: "&"),
        ].asInputs
    } run: { input in
        var reader = QueryReader()
        try reader.add(input)
        _ = try reader.fields()
    }

    /// Small limits, which short inputs can pass.
    private static let limits = RESPLimits(bulkBytes: 64, commandBytes: 256, arguments: 8, lineBytes: 128)

    private static func pieces(of input: [UInt8], bytes: Int) -> [ByteBuffer] {
        stride(from: 0, to: input.count, by: bytes).map { ByteBuffer(bytes: input[$0...].prefix(bytes)) }
    }

    /// Returns the commands before the first error, with no words for one that is refused.
    private static func commands(in input: [UInt8], pieceBytes: Int) -> [[[UInt8]]] {
        var parser = RESPCommandParser(limits: limits)
        var commands: [[[UInt8]]] = []
        for piece in pieces(of: input, bytes: pieceBytes) {
            parser.append(piece)
            do {
                while let command = try parser.next() {
                    commands.append(command.refusal == nil ? command.arguments : [])
                }
            } catch {
                break
            }
        }
        return commands
    }

    /// The readers of frequent commands may take only what the parser reads in the same way.
    private static func compareShortCuts(on bytes: UnsafeRawBufferPointer, with commands: [[[UInt8]]]) {
        if let key = RESPPlainCommand(bytes, at: 0, limits)?.key ?? RESPPlainField(bytes, at: 0, limits)?.key {
            precondition(commands.first?.dropFirst().first == Array(key), "A plain command has another key.")
        }
        var rest = commands[...]
        var run = RESPRun(bytes, limits)
        run?.take(maxCount: 100, maxBytes: 1 << 20) {
            precondition(rest.popFirst()?.last == Array($0), "A run has another argument.")
            return true
        }
    }

    private static func readReplies(in input: [UInt8], pieceBytes: Int) throws {
        var parser = RESPValueParser()
        for piece in pieces(of: input, bytes: pieceBytes) {
            parser.append(piece)
            while try parser.next() != nil {}
        }
    }
}
