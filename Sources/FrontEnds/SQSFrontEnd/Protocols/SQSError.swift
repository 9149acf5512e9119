// SPDX-License-Identifier: Apache-2.0
import SynclineServices

/// A refusal in SQS's terms.
struct SQSError: Error, Equatable {
    /// The raw value is the error's type.
    enum Kind: String {
        case noQueue = "QueueDoesNotExist"
        case nameExists = "QueueNameExists"
        case invalidValue = "InvalidParameterValueException"
        case missing = "MissingRequiredParameterException"
        case invalidContents = "InvalidMessageContents"
        case attributeName = "InvalidAttributeName"
        case attributeValue = "InvalidAttributeValue"
        case invalidReceipt = "ReceiptHandleIsInvalid"
        case emptyBatch = "EmptyBatchRequest"
        case tooManyEntries = "TooManyEntriesInBatchRequest"
        case batchTooLong = "BatchRequestTooLong"
        case equalIDs = "BatchEntryIdsNotDistinct"
        case invalidID = "InvalidBatchEntryId"
        case unsupported = "UnsupportedOperation"
        case invalidAction = "InvalidAction"
        case malformed = "MalformedQueryString"
        case notFound = "ResourceNotFoundException"
        case missingToken = "MissingAuthenticationToken"
        case wrongID = "InvalidClientTokenId"
        case wrongSignature = "SignatureDoesNotMatch"
        case denied = "AccessDenied"
        case overLimit = "OverLimit"
        case unavailable = "ServiceUnavailable"
        case throttled = "RequestThrottled"
        case unknown = "InternalError"
    }

    var kind: Kind
    let message: String
    /// The kind under which the metrics count it.
    let cause: Problem.Kind

    init(_ kind: Kind, _ message: String, cause: Problem.Kind = .invalid) {
        (self.kind, self.message, self.cause) = (kind, message, cause)
    }

    static func invalid(_ name: String, mustBe rule: String) -> SQSError {
        SQSError(.invalidValue, "\(name) must be \(rule).")
    }

    static func missing(_ name: String) -> SQSError {
        SQSError(.missing, "The request must contain the parameter \(name).")
    }

    private static let noQueuePhrase = "The specified queue does not exist"

    static func noQueue(_ name: String) -> SQSError {
        SQSError(.noQueue, "Its name is \(name.quoted).", cause: .noQueue).led(by: noQueuePhrase)
    }

    var code: String {
        switch kind {
        case .noQueue: "AWS.SimpleQueueService.NonExistentQueue"
        case .nameExists: "QueueAlreadyExists"
        case .invalidValue: "InvalidParameterValue"
        case .missing: "MissingParameter"
        case .emptyBatch, .tooManyEntries, .batchTooLong, .equalIDs, .invalidID, .unsupported:
            "AWS.SimpleQueueService." + kind.rawValue
        default: kind.rawValue
        }
    }

    var status: Int {
        switch kind {
        case .missingToken, .wrongID, .wrongSignature, .denied, .overLimit: 403
        case .notFound: 404
        case .unknown: 500
        case .unavailable, .throttled: 503
        default: 400
        }
    }

    var isFailedLogin: Bool { cause == .wrongToken }

    /// Whether a newer table of tokens could admit the request.
    var mayBeNewToken: Bool { kind == .wrongID || cause == .loading }
}

extension SQSError {
    /// The beginnings of the limits that pass with time. Workers retry after a 503, and give up after a 403.
    private static let passingLimits = ["waiting receives", "application ids", "queues that are being swept"]

    init(_ error: any Error) { self = error as? SQSError ?? SQSError(problem: error as? Problem ?? .unanswered) }

    private init(problem: Problem) {
        let kind: Kind =
            switch problem.kind {
            case .noQueue, .ended: .noQueue
            case .badRequest, .invalid, .tooLarge: .invalidValue
            case .unauthenticated, .wrongToken: .wrongID
            case .forbidden, .crossSite: .denied
            case .full: .overLimit
            case .limit: Self.passingLimits.contains { problem.detail.hasPrefix($0) } ? .throttled : .overLimit
            case .rateLimited: .throttled
            default: problem.outcome == "not_done" ? .unavailable : .unknown
            }
        let text = problem.kind == .limit ? "a limit is reached (\(problem.detail))" : problem.detail
        self.init(kind, text.prefix(1).uppercased() + text.dropFirst() + ".", cause: problem.kind)
        if kind == .noQueue { self = led(by: Self.noQueuePhrase) }
    }

    func turned(into kind: Kind) -> SQSError { SQSError(kind, message, cause: cause) }

    /// Amazon has one code for many causes, so programs tell them apart by its phrases.
    func led(by phrase: String) -> SQSError { SQSError(kind, "\(phrase). \(message)", cause: cause) }
}
