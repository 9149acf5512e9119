// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclineScriptCore

/// One run of a script on an overlay. The front end provides it, because a script speaks that front end's commands.
package protocol ScriptRun: AnyObject {
    var usedMemory: Int { get }
    var calls: Int { get }
    /// The limit of Syncline's own that the script or one of its commands has met.
    var exceededLimit: Problem? { get }

    func advance(on overlay: inout TransactionOverlay) -> ScriptProgress
    /// Returns the steps that the interpreter has taken since the last call.
    func takeUsedSteps() -> Int
    func answer(_ result: CacheResult)
    /// Ends the script with an error that it cannot catch.
    func abort(_ message: String, on overlay: inout TransactionOverlay) -> ScriptReply
}

package enum ScriptProgress {
    case ended(ScriptReply)
    /// The script can go on. A slice has `ScriptLimits.stepsPerSlice` units of work.
    case worked(Int)
    /// The overlay must learn these keys before the script can go on.
    case needs([CacheKey])
    /// The script goes on when it was given the `answer` to this request, which is about the whole cluster.
    case asks(CacheRequest)
    /// The overlay must be given the finding about a stub.
    indirect case consults(Consultation)

    /// The number of steps that a call is taken to cost, with one more for every so many bytes.
    package static let stepsPerCall = 100
    package static let bytesPerStep = 128
}

extension ScriptReply {
    /// The approximate number of bytes that the reply takes.
    var weight: Int {
        switch self {
        case .null, .integer, .bool, .double: 8
        case .bulk(let bytes), .verbatim(_, let bytes): 8 + bytes.count
        case .status(let text), .error(let text), .bigNumber(let text): 8 + text.utf8.count
        case .array(let elements), .set(let elements), .map(let elements): elements.reduce(8) { $0 + $1.weight }
        }
    }
}
