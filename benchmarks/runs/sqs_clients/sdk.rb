# SPDX-License-Identifier: Apache-2.0
#
# The SDK for Ruby, which checks the digests itself: sdk.rb QUEUE BODY

require "aws-sdk-v1"

name, body = ARGV
url = URI(ENV.fetch("AWS_ENDPOINT_URL"))
sqs = AWS::SQS.new(
  sqs_endpoint: url.host, sqs_port: url.port, sqs_region: ENV.fetch("AWS_REGION"), sqs_verify_checksums: true,
  use_ssl: url.scheme == "https", ssl_ca_file: ENV["AWS_CA_BUNDLE"],
  access_key_id: ENV.fetch("AWS_ACCESS_KEY_ID"), secret_access_key: ENV.fetch("AWS_SECRET_ACCESS_KEY")
)
queue = sqs.queues.create(name, visibility_timeout: 600)
queue.send_message(body)
queue.batch_send(body, body)
messages = queue.receive_messages(limit: 10)
raise "received #{messages.map(&:body)}" unless messages.map(&:body) == [body] * 3

messages.pop.delete
queue.batch_delete(messages)
