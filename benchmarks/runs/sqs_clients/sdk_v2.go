// SPDX-License-Identifier: Apache-2.0

// The second SDK for Go, which checks the digests of bodies itself: go run sdk_v2.go QUEUE BODY
package main

import (
	"context"
	"errors"
	"log"
	"os"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx, name, body := context.Background(), &os.Args[1], &os.Args[2]
	endpoint := sqs.WithEndpointResolver(sqs.EndpointResolverFromURL(os.Getenv("AWS_ENDPOINT_URL")))
	client := sqs.NewFromConfig(must(config.LoadDefaultConfig(ctx)), endpoint)
	var missing *types.QueueDoesNotExist
	if _, err := client.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: name}); !errors.As(err, &missing) {
		log.Fatal(err)
	}
	url := must(client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: name})).QueueUrl
	raw := map[string]types.MessageAttributeValue{"raw": {DataType: aws.String("Binary"), BinaryValue: []byte(*body)}}
	must(client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: url, MessageBody: body, MessageAttributes: raw}))
	receive := &sqs.ReceiveMessageInput{QueueUrl: url, MessageAttributeNames: []string{"All"}}
	message := must(client.ReceiveMessage(ctx, receive)).Messages[0]
	if *message.Body != *body || string(message.MessageAttributes["raw"].BinaryValue) != *body {
		log.Fatalf("received %q with %v", *message.Body, message.MessageAttributes)
	}
	must(client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: url, ReceiptHandle: message.ReceiptHandle}))
}
