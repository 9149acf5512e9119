// SPDX-License-Identifier: Apache-2.0
import SynclineCatalogue
import SynclineFormats
import SynclinePorts
import SynclineSecrets

/// The page at `/routes` says what this server is and lists its routes.
enum IndexPage {
    private static let style =
        "body{font:16px/1.5 system-ui,sans-serif;margin:2rem auto;max-width:44rem;padding:0 1rem}"
        + "td{padding:.1rem 1rem .1rem 0}code{font-size:.95em}"

    /// A browser may apply the page's own style, and may load or run nothing else.
    private static let policy =
        "default-src 'none'; style-src \(source(style)); "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

    /// Returns the words by which a content security policy allows this inline style or script.
    static func source(_ text: String) -> String { "'sha256-\(Base64.encode(Cryptography.sha256(Array(text.utf8))))'" }

    static func answer(_ html: String, policy: String = policy) -> HTTPAnswer {
        .fields(
            [("Content-Security-Policy", policy), ("X-Content-Type-Options", "nosniff")],
            .text(200, contentType: "text/html; charset=utf-8", html)
        )
    }

    /// Without an identity, the page tells no more than the OpenAPI document, which needs no token either.
    static func html(_ identity: ServerIdentity?) -> String {
        let node = identity.map { "node <b>\(escape($0.nodeName))</b>" } ?? "a node"
        let rows = HTTPRouteTable.routes.map { route in
            let needsArgument = route.path.contains("{") || route.query.contains(where: \.isRequired)
            let isLink = route.method == .get && !needsArgument && route.path != "/v1/events"
            let path = isLink ? "<a href=\".\(route.path)\">\(route.path)</a>" : route.path
            return "<tr><td>\(route.method.rawValue)</td><td><code>\(path)</code></td></tr>"
        }
        return """
            <!doctype html><html lang="en"><head><meta charset="utf-8"><title>Syncline</title>
            <style>\(style)</style></head><body>
            <h1>Syncline \(escape(identity?.version ?? ""))</h1>
            <p>This is \(node). It serves locks, queues and a coherent
            cache. The RESP port (7700 by default) takes any Redis client; the routes below speak
            JSON, values of the cache are raw bytes, and all are described by
            <a href="openapi.json">/openapi.json</a>.</p>
            <table>\(rows.joined(separator: "\n"))</table></body></html>

            """
    }

    private static func escape(_ text: String) -> String {
        text.replacing("&", with: "&amp;").replacing("<", with: "&lt;").replacing("\"", with: "&quot;")
            .replacing(">", with: "&gt;").replacing("'", with: "&#39;")
    }
}
