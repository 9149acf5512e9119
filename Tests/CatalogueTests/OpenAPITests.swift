// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Testing

@testable import SynclineCatalogue
@testable import SynclineFormats
@testable import SynclineHTTPFrontEnd
@testable import SynclineServices

@Suite("The server and its OpenAPI document agree")
struct OpenAPITests {
    private let document: JSONValue
    private let number = Field("n", FieldType<Int64>.integer())

    init() throws { document = try JSONParser.parse(OpenAPIDocument.text) }

    @Test(
        "a whole number may have a fraction or an exponent",
        arguments: [("1500.0", 1500), ("-2e3", -2000), ("-0.0", 0), ("9007199254740991.0", 9_007_199_254_740_991)]
    )
    func wholeNumber(text: String, value: Int) throws {
        #expect(try number.read(.json(JSONParser.parse(text))) == Int64(value))
    }

    @Test(
        "a number that would be rounded is refused",
        arguments: ["1.5", "1e-3", "9007199254740993.0", "-9223372036854775809", "1e19", "1e400", "-1e400"]
    )
    func roundedNumber(text: String) throws {
        let value = try JSONParser.parse(text)
        #expect(throws: BadRequest.self) { try number.read(.json(value)) }
    }

    @Test("exactly the optional members of a request may be null")
    func nullMembers() {
        for route in HTTPRouteTable.routes {
            let schema = operation(route)?["requestBody"]?["content"]?["application/json"]?["schema"]
            for member in route.body.properties {
                let types = schema?["properties"]?[member.name]?["oneOf"]?.array?.map { $0["type"]?.string } ?? []
                #expect(types.contains("null") != member.isRequired, "\(route.name): \(member.name)")
            }
        }
    }

    @Test("a route that takes If-Match names the status 412")
    func preconditions() {
        for route in HTTPRouteTable.routes where route.operation.requestHeaders.contains(where: { $0.0 == "If-Match" })
        {
            #expect(operation(route)?["responses"]?["412"] != nil, "\(route.name)")
        }
    }

    @Test(
        "a bad field is reported before a failed precondition",
        arguments: [
            ("PUT", 4097, "", 400), ("PUT", 1, "ttl_ms=0", 400), ("PUT", 1, "durability=x", 400), ("PUT", 1, "", 412),
            ("DELETE", 4097, "", 400), ("DELETE", 1, "lock=x", 400), ("DELETE", 1, "", 412),
        ]
    )
    func badField(method: String, keyBytes: Int, query: String, status: Int) throws {
        let route = try #require(HTTPRouteTable.routes.first { $0.name == "\(method) /v1/cache/{key}" })
        let body: HTTPBody = route.takesValue ? .raw(ByteBuffer()) : .json(try JSONParser.parse("{}"))
        var given = Arguments(.http)
        given.preconditions.match = #""no-version""#
        try route.read([Array(repeating: 0x6b, count: keyBytes)], body, query[...], into: &given)
        let problem = #expect(throws: Problem.self) { try route.request(given) }
        #expect(problem?.status == status)
    }

    @Test("integers have 64 bits, and a member names the one that it excludes")
    func members() {
        let schemas = document["components"]?["schemas"]
        #expect(schemas?["Holder"]?["properties"]?["token"]?["format"]?.string == "int64")
        let help = schemas?["PublishMessage"]?["properties"]?["at_unix_ms"]?["description"]?.string
        #expect(help?.hasSuffix("together with `delay_ms`.") == true)
    }

    private func operation(_ route: HTTPRoute) -> JSONValue? {
        document["paths"]?[route.path]?[route.method.rawValue.lowercased()]
    }
}
