# SPDX-License-Identifier: Apache-2.0
#
# Sidekiq, with a job that is put off and one that is tried again. workers.py describes the roles.
require "sidekiq"
require "sidekiq/api"

Redis.silence_deprecations = true
Sidekiq.logger.level = Logger::WARN
$stdout.sync = true
ENV["REDIS_URL"] = "redis://127.0.0.1:#{ENV["PORT"]}/0"

class Note
  include Sidekiq::Worker

  def perform(number, _text = nil)
    File.write(ENV["NOTES"], "#{number}\n", mode: "a")
    File.open("gate") { |gate| gate.flock(File::LOCK_SH) }
  end
end

class FailsOnce < Note
  Planned = Class.new(StandardError)

  def perform(number)
    return super if File.exist?("failed")
    File.write("failed", "")
    raise Planned
  end
end

numbers = (ENV["FIRST"].to_i...ENV["END"].to_i).to_a
case ENV["ROLE"]
when "work"
  Sidekiq.options[:poll_interval_average] = 0.2
  Sidekiq.error_handlers.replace([->(error, _) { warn error.full_message unless error.is_a?(FailsOnce::Planned) }])
when "send"
  numbers.each_slice(500) { |some| Sidekiq::Client.push_bulk("class" => Note, "args" => some.zip) }
when "bulk"
  Sidekiq::Client.push_bulk("class" => Note, "args" => numbers.map { [_1, "x" * 1_000] }, "at" => Time.now.to_f + 5)
  sleep 0.05 until Sidekiq::ScheduledSet.new.size < numbers.size - 1_000
  [Sidekiq::ScheduledSet.new, Sidekiq::Queue.new].each(&:clear)
  raise "jobs are left" unless Sidekiq::ScheduledSet.new.size == 0
when "ask"
  Note.perform_in(1, numbers.pop)
  FailsOnce.perform_async(numbers.pop)
  numbers.each { |number| Note.perform_async(number) }
  sleep 0.05 until Sidekiq::RetrySet.new.size == 1 && Sidekiq::ProcessSet.new.count == 2
  Sidekiq::RetrySet.new.retry_all
  sleep 0.05 until Sidekiq::Stats.new.then { |now| now.enqueued + now.scheduled_size + now.retry_size == 0 }
end
