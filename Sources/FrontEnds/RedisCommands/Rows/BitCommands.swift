// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives

extension Command {
    static let bits: [Command] = [
        Command(
            "BITFIELD key [GET type offset|SET type offset value|INCRBY type offset n|OVERFLOW mode …]",
            flags: [.write, .needsRoom],
            does: "Reads and changes integers of any width within a string."
        ) { try $0.bitFields() },
        Command("BITFIELD_RO key [GET type offset …]", flags: [.readOnly, .fast], does: "Reads such integers.") {
            try $0.bitFields()
        },
        Command("GETBIT key offset", flags: [.readOnly, .fast], does: "Returns one bit of a string.") {
            try .read($0.key(), as: .bit($0.field(isSigned: false, width: 1, mayCountFields: false)))
        },
    ]
}

extension Words {
    fileprivate mutating func bitFields() throws(RedisError) -> ParsedCommand {
        let key = try key()
        var steps: [BitField] = []
        var overflow = BitField.Overflow.wrap
        while !isEmpty {
            guard steps.count < BitField.maxSteps else {
                throw .limit("BITFIELD may have \(BitField.maxSteps) steps, so split it")
            }
            if take("OVERFLOW", followedBy: 1) {
                overflow = take("WRAP") ? .wrap : take("SAT") ? .saturate : .fail
                guard overflow != .fail || take("FAIL") else { throw RedisError("Invalid OVERFLOW type specified") }
                continue
            }
            let action: BitField.Action = try take("GET") ? .get : choose("SET", or: "INCRBY") ? .set : .add
            guard rest.count >= (action == .get ? 2 : 3) else { throw .syntax }
            var step = try bitField()
            step.action = action
            step.overflow = overflow
            if action != .get { step.number = Int64(try integer()) }
            steps.append(step)
        }
        guard steps.contains(where: { $0.action != .get }) else { return .read(key, as: .bitFields(steps)) }
        guard command.flags.contains(.write) else { throw RedisError("BITFIELD_RO only supports the GET subcommand") }
        return .write(key, .bitField(steps))
    }

    /// Reads a type and an offset, such as `u16 #3`.
    private mutating func bitField() throws(RedisError) -> BitField {
        let type = try borrow()
        let isSigned = type.first == UInt8(ascii: "i")
        guard isSigned || type.first == UInt8(ascii: "u"),
            let width = StrictInteger.parse(Array(type.dropFirst())).map(Int.init),
            BitField(isSigned: isSigned, width: width, offset: 0) != nil
        else {
            throw RedisError(
                "Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is."
            )
        }
        return try field(isSigned: isSigned, width: width, mayCountFields: true)
    }

    /// Reads the offset of a field.
    fileprivate mutating func field(isSigned: Bool, width: Int, mayCountFields: Bool) throws(RedisError) -> BitField {
        let place = try borrow()
        let isInFields = mayCountFields && place.first == UInt8(ascii: "#")
        guard let number = StrictInteger.parse(Array(place.dropFirst(isInFields ? 1 : 0))),
            let offset = UInt32(exactly: number),
            let field = BitField(isSigned: isSigned, width: width, offset: Int(offset) * (isInFields ? width : 1))
        else { throw RedisError("bit offset is not an integer or out of range") }
        return field
    }
}
