// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineServices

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
        Command("SETBIT key offset bit", flags: [.write, .needsRoom], does: "Sets one bit and returns the old one.") {
            let key = try $0.key()
            var field = try $0.field(isSigned: false, width: 1, mayCountFields: false)
            let mistake = RedisError("bit is not an integer or out of range")
            field.action = .set
            field.number = Int64(try $0.integer(from: 0, else: mistake))
            guard field.number <= 1 else { throw mistake }
            return .write(key, .bitField([field]), as: .bit(field))
        },
        Command("BITCOUNT key [first last [BYTE|BIT]]", flags: .readOnly, does: "Counts the bits that are set.") {
            let key = try $0.key()
            guard $0.rest.count != 1 else { throw RedisError.syntax }
            return .read(key, as: .bits(try $0.bitRange(seeking: nil)))
        },
        Command(
            "BITPOS key bit [first [last [BYTE|BIT]]]",
            flags: .readOnly,
            does: "Returns the place of the first bit with this value."
        ) {
            let key = try $0.key()
            let bit = try $0.integer()
            guard bit == 0 || bit == 1 else { throw RedisError("The bit argument must be 1 or 0.") }
            return .read(key, as: .bits(try $0.bitRange(seeking: bit == 1)))
        },
        Command(
            "BITOP AND|OR|XOR|NOT destination source [source …]",
            flags: [.write, .needsRoom],
            keys: .range(from: 2, through: -1),
            does: "Stores a bitwise combination of strings and returns its length."
        ) {
            let kind: StringMerge.Kind =
                try $0.take("AND") ? .and : $0.take("OR") ? .or : $0.choose("XOR", or: "NOT") ? .xor : .not
            let target = try $0.key()
            guard kind != .not || $0.rest.count == 1 else {
                throw RedisError("BITOP NOT must be called with a single source key.")
            }
            return ParsedCommand(.merge(StringMerge(kind, of: try $0.keys(), into: target)))
        },
    ]
}

extension Words {
    fileprivate mutating func bitRange(seeking bit: Bool?) throws(RedisError) -> BitQuestion {
        guard rest.count <= 3 else { throw .syntax }
        var question = BitQuestion(sought: bit)
        if !isEmpty { question.start = try integer() }
        if bit != nil, rest.count == 2 {
            // Redis complains of the unit first, but only in BITPOS.
            var ahead = self
            _ = try ahead.borrow()
            _ = try ahead.choose("BIT", or: "BYTE")
        }
        if !isEmpty { question.end = try integer() }
        if !isEmpty { question.countsBits = try choose("BIT", or: "BYTE") }
        return question
    }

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
