# SPDX-License-Identifier: Apache-2.0
#
#     ruby rails.rb URL use|clear [SENTINEL-PORT …]

require "logger"
require "active_support/all"

def same(actual, expected)
  raise "expected #{expected.inspect}, but got #{actual.inspect}" unless actual == expected
end

url, step, *ports = ARGV
sentinels = ports.map { |port| { host: "127.0.0.1", port: port.to_i } }
options = ports.empty? ? {} : { sentinels: sentinels, connect_timeout: 1, read_timeout: 6 }
# The store would hide an error, and also an exception of its handler.
handler = ->(exception:, **) { abort exception.inspect }
cache = ActiveSupport::Cache.lookup_store(:redis_cache_store, url: url, error_handler: handler, **options)
if step == "clear"
  same(cache.read("page"), [1, 2])
  cache.clear
  same(cache.read("page"), nil)
  exit
end
same(cache.fetch("page", expires_in: 600) { [1, 2] }, [1, 2])
cache.write_multi({ "a1" => 1, "a2" => 2, "b" => 3 })
cache.write("b", 4, unless_exist: true)
same(cache.read_multi("a1", "b", "c"), { "a1" => 1, "b" => 3 })
same([cache.increment("n", 5, expires_in: 600), cache.decrement("n")], [5, 4])
cache.delete_matched("a*")
same(cache.read_multi("a1", "a2", "b"), { "b" => 3 })
