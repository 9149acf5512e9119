# SPDX-License-Identifier: Apache-2.0
#
#     ruby action_cable.rb PORT PORT PORT
#
# Three servers of ActionCable each broadcast in turn, and all must hear everything in order.
require "logger"
require "active_support/all"
require "action_cable"
require "timeout"

Thread.abort_on_exception = true
servers = ARGV.map do |port|
  config = ActionCable::Server::Configuration.new
  config.cable = { adapter: "redis", url: "redis://127.0.0.1:#{port}/0" }.with_indifferent_access
  config.logger = Logger.new($stderr, level: :warn)
  ActionCable::Server::Base.new(config: config)
end

inboxes = servers.map do |server|
  # Its pool of threads would hand on the messages in any order.
  server.event_loop.define_singleton_method(:post) { |&task| task.call }
  inbox = Queue.new
  server.pubsub.subscribe("room", ->(message) { inbox << message }, -> { inbox << :subscribed })
  Timeout.timeout(20) { inbox.pop }
  inbox
end

servers.each_with_index do |server, sender|
  sent = Array.new(100) { |number| { "sender" => sender, "number" => number } }
  server.broadcast("another room", {})
  sent.each { |message| server.broadcast("room", message) }
  inboxes.each do |inbox|
    heard = Timeout.timeout(20) { sent.map { JSON.parse(inbox.pop) } }
    raise "a server heard #{heard}" unless heard == sent
  end
end
