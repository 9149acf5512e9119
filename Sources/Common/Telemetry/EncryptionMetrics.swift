// SPDX-License-Identifier: Apache-2.0

/// The encryption of cache values. All stay at 0 unless `cache-sealed` is set.
package struct EncryptionMetrics: Sendable {
    package let sealed = Counter("cache_seal_sealed_total", "The number of values that this node encrypted.")
    package let opened = Counter("cache_seal_opened_total", "The number of values that this node decrypted.")
    package let plain = Counter(
        "cache_seal_plain_total",
        "The number of unencrypted values that a `plain` line in `cache-keys` allowed."
    )
    package let failures = Counter(
        "cache_seal_failures_total",
        "The number of stored values that could not be decrypted."
    )
    package let conflicts =
        Counter(
            "cache_seal_conflicts_total",
            "The number of times that a change of an encrypted value lost a race and began again."
        )
    package let resealed = Counter(
        "cache_seal_resealed_total",
        "The number of values rewritten by re-encryption (`reseal`)."
    )
    package let lacking = Gauge(
        "cache_seal_lacking_prefixes",
        "The number of the cluster's encrypted prefixes that this node lacks."
    )

    package init() {}
}
