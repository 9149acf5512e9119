// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1
import SynclineAccessCore
import SynclineSecrets
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclineSQSFrontEnd
@testable import SynclineServices

@Suite("Signature Version 4")
struct SignatureTests {
    private static let id = "SYNC79326C2C826C3B01"
    private static let secret = Secret("e06e9d5336524634504d694e73b0e58a924347f5")
    private static let now = 1_738_367_999
    /// Method, target, body, and the signature that botocore gives them.
    private static let vectors: [[String]] = [
        ["POST", "/", "Action=ListQueues", "2a8404bfaffc1016c9d1a70588e29f9639be37972ed84186d5a75aa1519c8046"],
        ["POST", "/000000000000/a%20b.fifo", "é", "c379149e94095347d61dff3698f84c947fb4329c7a95e463d485a41185cb29e2"],
        [
            "GET", "/?b=%2F%20~&Action=X&a.1=&a=2&a=1", "",
            "3bc39ec0d5a88e4f7792d3c676aef9d1bb9cbe3537a67e0b5a85a7afaa9adc89",
        ],
    ]

    private func head(_ vector: [String], signing names: String = "host;x-amz-date;x-note") -> HTTPRequestHead {
        let credential = "Credential=\(Self.id)/20250131/eu-west-1/sqs/aws4_request"
        var head = HTTPRequestHead(version: .http1_1, method: HTTPMethod(rawValue: vector[0]), uri: vector[1])
        head.headers = [
            "Host": "127.0.0.1:7701", "X-Amz-Date": "20250131T235959Z", "X-Note": "a   b ",
            "Authorization": "AWS4-HMAC-SHA256 \(credential), SignedHeaders=\(names),Signature=\(vector[3])",
        ]
        return head
    }

    private func checked(_ head: HTTPRequestHead, needsTarget: Bool = false, late: Int = 0) throws -> Signature {
        guard var signature = Signature(head.headers["authorization"][0]) else { throw SQSError.missing("it") }
        try signature.check(head, needsTarget: needsTarget, now: Self.now + late)
        return signature
    }

    @Test("a signature fits its request and no other", arguments: vectors)
    func vector(_ vector: [String]) throws {
        let (head, signature) = (head(vector), try checked(head(vector)))
        func fits(_ body: String, _ change: (inout HTTPRequestHead) -> Void = { _ in }) -> Bool {
            var head = head
            change(&head)
            return signature.matches(
                signature.textToSign(head, ByteBuffer(string: body)),
                key: signature.key(from: Self.secret)
            )
        }
        let others = [
            fits(vector[2] + " "), fits(vector[2]) { $0.uri += "x" }, fits(vector[2]) { $0.method = .PUT },
            fits(vector[2]) { $0.headers.add(name: "x-note", value: "c") },
        ]
        #expect(fits(vector[2]))
        #expect(!others.contains(true))
    }

    @Test("the date may be 15 minutes off, and host and target must be signed")
    func headAlone() {
        let good = head(Self.vectors[0])
        let accepted = [-901, -900, 900, 901].filter { (try? checked(good, late: $0)) != nil }
        #expect(accepted == [-900, 900])
        #expect(refusal { _ = try checked(good, needsTarget: true) } == .wrongSignature)
        for names in ["x-amz-date", "host;host", ""] {
            #expect(refusal { _ = try checked(head(Self.vectors[0], signing: names)) } == .wrongSignature)
        }
    }

    @Test("a header that is cut off proves nothing")
    func cutOff() {
        var head = head(Self.vectors[0])
        let whole = head.headers["authorization"][0]
        for length in 0..<whole.count {
            head.headers.replaceOrAdd(name: "authorization", value: String(whole.prefix(length)))
            guard let signature = try? checked(head) else { continue }
            let text = signature.textToSign(head, ByteBuffer(string: Self.vectors[0][2]))
            #expect(!signature.matches(text, key: signature.key(from: Self.secret)))
        }
    }

    @Test("both keys verify, and a connection's remembered key ends with its line or its token")
    func rotation() throws {
        let authenticator = Authenticator(mode: .required).knowing([try Principal("shop", ["all"])])
        let head = head(Self.vectors[0])
        var gate = SQSGate(address: nil) {}
        func outcome(keys digits: String) -> SQSError.Kind? {
            if let keys = SQSKeys(Secret(digits.map { String(repeating: $0, count: 64) + "\n" }.joined())) {
                authenticator.adopt(keys)
            }
            return refusal {
                let proof = try (checked(head), authenticator.signer(SQSKeys.number(ofID: Self.id[...])))
                try gate.prove(
                    Claim(accessContext: AccessContext(authenticator), proof: proof),
                    head,
                    ByteBuffer(string: Self.vectors[0][2])
                )
            }
        }
        let expected: [SQSError.Kind?] = [.wrongID, nil, nil, .wrongSignature, .wrongSignature, nil]
        #expect(["", "a", "ba", "b", "abc", "ab"].map(outcome) == expected)
        var caller = AccessContext(authenticator)
        caller.login = try authenticator.login(Array("shop-1".utf8), as: nil)
        let issued = try caller.sqsCredentials()
        #expect(issued.id == Self.id && issued.secret == Self.secret)
        authenticator.knowing([])
        #expect(outcome(keys: "a") == .wrongID)
    }

    @Test("neither a link nor another site's form reaches a queue")
    func browsers() {
        func outcome(_ method: HTTPMethod, _ headers: HTTPHeaders) -> SQSError.Kind? {
            let head = HTTPRequestHead(version: .http1_1, method: method, uri: "/?Action=PurgeQueue", headers: headers)
            return refusal { _ = try SQSGate(address: nil) {}.claim(head, .query, Authenticator()) }
        }
        #expect(outcome(.POST, ["Origin": "https://example.com", "Host": "node"]) == .denied)
        #expect(outcome(.GET, ["User-Agent": "Mozilla/5.0", "Authorization": "Basic YTpi"]) == .denied)
        #expect(outcome(.GET, ["Sec-Fetch-Site": "none"]) == .denied)
        #expect(outcome(.GET, ["User-Agent": "curl/8"]) == nil)
    }
}
