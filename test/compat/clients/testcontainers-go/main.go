// Starts the image of the first argument with the Kafka module of Testcontainers, and prints a record that went through it.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/testcontainers/testcontainers-go/modules/kafka"
	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx := context.Background()
	container := must(kafka.Run(ctx, os.Args[1]))
	client := must(kgo.NewClient(
		kgo.SeedBrokers(must(container.Brokers(ctx))...),
		kgo.AllowAutoTopicCreation(),
		kgo.DefaultProduceTopic("greetings"),
		kgo.ConsumeTopics("greetings"),
		kgo.ConsumerGroup("test"),
	))
	must(client.ProduceSync(ctx, kgo.StringRecord("hello")).First())
	fmt.Println(string(client.PollFetches(ctx).Records()[0].Value))
	client.Close()
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
