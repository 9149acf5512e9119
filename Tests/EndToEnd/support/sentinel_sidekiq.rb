# SPDX-License-Identifier: Apache-2.0
#
# Sidekiq's part in sentinel_jobs.py, with the same lines of input. The variable PORTS names the Sentinels.
require "json"
require "sidekiq"

Redis.silence_deprecations = true
Sidekiq.logger.level = Logger::FATAL
$stdout.sync = true
Sidekiq.redis = {
  url: "redis://syncline/0",
  sentinels: ENV["PORTS"].split(",").map { |port| { host: "127.0.0.1", port: port.to_i } },
}

class Negate
  include Sidekiq::Worker

  def perform(queue, number)
    Sidekiq.redis { |redis| redis.rpush("result:#{queue}:#{number}", -number) }
  end
end

unless Sidekiq.server?
  sent = Hash.new(0)
  $stdin.each_line do |line|
    action, queue = line.split
    if action == "send"
      20.times { |number| Negate.set(queue: queue).perform_async(queue, sent[queue] + number) }
      puts sent[queue] += 20
    else
      keys = (0...sent[queue]).map { |number| "result:#{queue}:#{number}" }
      puts JSON.dump(keys.map { |key| Integer(Sidekiq.redis { |redis| redis.brpoplpush(key, key, timeout: 30) }) })
    end
  end
end
