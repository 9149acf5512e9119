# SPDX-License-Identifier: Apache-2.0
#
#     ruby uses.rb PORT
require "logger"
require "active_support/all"
require "rack"
require "rack/attack"
require "rack/session/redis"
require "sidekiq"
require "sidekiq/api"

def try(name, expected)
  puts "#{name}: #{yield == expected ? "works" : "wrong"}"
rescue StandardError => error
  warn "  #{name}: #{error.message[0, 100]}"
  puts "#{name}: raises"
end

url = "redis://127.0.0.1:#{ARGV[0]}/0"
Redis.silence_deprecations = true

try("redis-rb", [["OK", 2], ["rb"]]) do
  redis = Redis.new(url: url)
  [redis.multi { |each| each.set("rb", 1) && each.incr("rb") }, redis.scan_each(match: "rb").to_a]
end

try("Rack::Attack", [200, 200, 429]) do
  Rack::Attack.cache.store = ActiveSupport::Cache.lookup_store(:redis_cache_store, url: url)
  Rack::Attack.throttle("all", limit: 2, period: 10**8) { "everybody" }
  site = Rack::MockRequest.new(Rack::Attack.new(->(_) { [200, {}, []] }))
  Array.new(3) { site.get("/").status }
end

try("redis-rack", "xx") do
  visits = ->(env) { [200, {}, [env["rack.session"]["seen"] = "#{env["rack.session"]["seen"]}x"]] }
  site = Rack::MockRequest.new(Rack::Session::Redis.new(visits, redis_server: url))
  site.get("/", "HTTP_COOKIE" => site.get("/")["Set-Cookie"]).body
end

try("Sidekiq", 1) do
  Sidekiq.configure_client { |config| config.redis = { url: url } }
  Sidekiq::Client.push("class" => "Job", "args" => [])
  Sidekiq::Queue.new.size
end
