// SPDX-License-Identifier: Apache-2.0

protocol Pooled {
    /// What stands in a free place.
    static var vacant: Self { get }
    /// What the object counts against the memory limit.
    var byteCount: Int { get }
}

/// The objects of one kind. The first of them are permanent: they are the libraries, which all runs share.
struct Pool<Object: Pooled> {
    /// A pool keeps room for this many objects between runs.
    private static var keptCapacity: Int { 1_024 }

    var objects: [Object] = []
    private(set) var permanentCount = 0
    private var vacancies: [Handle] = []
    private var marks: [Bool] = []
    /// The end of the objects that the collection has yet to sweep.
    private var unswept = 0

    subscript(handle: Handle) -> Object {
        @inline(__always) _read { yield objects[Int(handle)] }
        @inline(__always) _modify { yield &objects[Int(handle)] }
    }

    mutating func add(_ object: consuming Object) -> Handle {
        if let handle = vacancies.popLast() {
            objects[Int(handle)] = object
            return handle
        }
        objects.reserveAhead(1)
        objects.append(object)
        return Handle(objects.count - 1)
    }

    mutating func makePermanent() { permanentCount = objects.count }

    /// Drops all but the permanent objects. If they are many, they are left to be freed in pieces.
    mutating func reset(leaving remains: inout [any Chore]) {
        if objects.capacity > Self.keptCapacity {
            remains.append(Remains(objects: objects))
            objects = objects[..<permanentCount].map { $0 }
        } else if objects.count > permanentCount {
            objects.removeLast(objects.count - permanentCount)
        }
        if !marks.isEmpty { (vacancies, marks) = ([], []) }
    }

    mutating func clearMarks() {
        (marks, unswept) = ([Bool](repeating: false, count: objects.count), objects.count)
        vacancies.removeAll(keepingCapacity: true)
    }

    /// Returns whether the object has yet to be searched for others.
    mutating func mark(_ handle: Handle) -> Bool {
        guard handle >= permanentCount, !marks[Int(handle)] else { return false }
        marks[Int(handle)] = true
        return true
    }

    /// Frees what is not marked in the next piece, and counts the bytes of the rest. Returns true after the last.
    mutating func sweep(counting bytes: inout Int, fuel: inout Int, keep: (inout Object, Handle) -> Void = { _, _ in })
        -> Bool
    {
        let piece = max(permanentCount, unswept - ScriptLimits.piece)..<unswept
        for index in piece.reversed() {
            if marks[index] {
                bytes += objects[index].byteCount
                keep(&objects[index], Handle(index))
            } else if index == objects.count - 1 {
                objects.removeLast()
            } else {
                objects[index] = .vacant
                vacancies.append(Handle(index))
            }
        }
        fuel -= 2 * piece.count
        unswept = piece.lowerBound
        return unswept == permanentCount
    }
}

/// The objects of a run that has ended.
private struct Remains<Object>: Chore {
    var objects: [Object]

    mutating func advance(_ lua: ScriptMachine) -> Bool {
        let count = min(objects.count, ScriptLimits.piece)
        objects.removeLast(count)
        lua.fuel -= 2 * count
        return objects.isEmpty
    }
}

extension Array {
    /// Makes a long array grow only once more within the memory limit. Each growth copies it in one piece, while room
    /// that is never written costs only addresses.
    @inline(__always)
    mutating func reserveAhead(_ added: Int) {
        guard count + added > 1 << 17, count + added > capacity else { return }
        reserveCapacity(Swift.max(2 * count + added, ScriptLimits.memory / MemoryLayout<Element>.stride))
    }
}
