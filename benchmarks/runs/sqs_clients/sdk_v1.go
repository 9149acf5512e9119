// SPDX-License-Identifier: Apache-2.0

// The first SDK for Go, which checks the digests itself: go run sdk_v1.go QUEUE BODY
package main

import (
	"log"
	"os"

	"github.com/aws/aws-sdk-go/aws"
	"github.com/aws/aws-sdk-go/aws/awserr"
	"github.com/aws/aws-sdk-go/aws/session"
	"github.com/aws/aws-sdk-go/service/sqs"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	name, body := &os.Args[1], &os.Args[2]
	client := sqs.New(must(session.NewSession(aws.NewConfig().WithEndpoint(os.Getenv("AWS_ENDPOINT_URL")))))
	_, err := client.GetQueueUrl(&sqs.GetQueueUrlInput{QueueName: name})
	if err.(awserr.Error).Code() != sqs.ErrCodeQueueDoesNotExist {
		log.Fatal(err)
	}
	url := must(client.CreateQueue(&sqs.CreateQueueInput{QueueName: name})).QueueUrl
	must(client.SendMessage(&sqs.SendMessageInput{QueueUrl: url, MessageBody: body}))
	batch := []*sqs.SendMessageBatchRequestEntry{{Id: name, MessageBody: body}}
	must(client.SendMessageBatch(&sqs.SendMessageBatchInput{QueueUrl: url, Entries: batch}))
	for count := 0; count < 2; count++ {
		message := must(client.ReceiveMessage(&sqs.ReceiveMessageInput{QueueUrl: url})).Messages[0]
		if *message.Body != *body {
			log.Fatalf("received %q", *message.Body)
		}
		must(client.DeleteMessage(&sqs.DeleteMessageInput{QueueUrl: url, ReceiptHandle: message.ReceiptHandle}))
	}
}
