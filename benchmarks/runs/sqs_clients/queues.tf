# SPDX-License-Identifier: Apache-2.0

terraform {
  required_providers {
    # The local mirror keeps the provider under this name.
    aws = { source = "registry.terraform.io/hashicorp/aws" }
  }
}

variable "endpoint" { type = string }

# moto forgets an allow policy, and the provider would wait for it to appear.
variable "allow_policies" { default = 1 }

provider "aws" {
  skip_metadata_api_check = true

  endpoints {
    sqs = var.endpoint
    sts = var.endpoint
    iam = var.endpoint
  }
}

resource "aws_sqs_queue" "dead" {
  name                      = "tofu-dead"
  message_retention_seconds = 1209600
  sqs_managed_sse_enabled   = true
}

data "aws_caller_identity" "own" {}

resource "aws_sqs_queue_redrive_allow_policy" "dead" {
  count                = var.allow_policies
  queue_url            = aws_sqs_queue.dead.id
  redrive_allow_policy = jsonencode({ redrivePermission = "byQueue", sourceQueueArns = [aws_sqs_queue.orders.arn] })
}

resource "aws_sqs_queue" "orders" {
  name                       = "tofu-orders"
  delay_seconds              = 5
  receive_wait_time_seconds  = 10
  visibility_timeout_seconds = 120
  redrive_policy             = jsonencode({ deadLetterTargetArn = aws_sqs_queue.dead.arn, maxReceiveCount = 4 })
  tags                       = { account = data.aws_caller_identity.own.account_id }
}

resource "aws_sqs_queue" "ordered" {
  name                        = "tofu-ordered.fifo"
  fifo_queue                  = true
  content_based_deduplication = true
  deduplication_scope         = "messageGroup"
  fifo_throughput_limit       = "perMessageGroupId"
}
