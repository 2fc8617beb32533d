// The application of application.ts with franz-go.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

const sendPause = 100 * time.Millisecond
const pollPause = 200 * time.Millisecond
const topicPause = time.Second
const keptTopics = 2

var settings struct {
	Bootstrap string
	Name      string
	Security  struct{ Username, Password, CA string }
}
var ctx = context.Background()

func main() {
	if err := json.Unmarshal([]byte(os.Args[1]), &settings); err != nil {
		panic(err)
	}
	go produce()
	go consume()
	go transact()
	administer()
}

func produce() {
	client := must(kgo.NewClient(login()...))
	for number := 0; ; number++ {
		value := strconv.Itoa(number)
		report("send", value, send(client, settings.Name, value))
		time.Sleep(sendPause)
	}
}

func consume() {
	client := must(kgo.NewClient(login(
		kgo.ConsumerGroup(settings.Name+"-reader"), kgo.ConsumeTopics(settings.Name), kgo.DisableAutoCommit())...))
	for {
		for _, record := range nextBatch(client.PollFetches) {
			report("consume", string(record.Value), nil)
		}
		report("commit", "", client.CommitUncommittedOffsets(ctx))
	}
}

func transact() {
	session := must(kgo.NewGroupTransactSession(login(
		kgo.ConsumerGroup(settings.Name+"-copier"), kgo.ConsumeTopics(settings.Name), kgo.TransactionalID(settings.Name))...))
	for {
		report("transaction", "", copyRecords(session, nextBatch(session.PollFetches)))
	}
}

func copyRecords(session *kgo.GroupTransactSession, records []*kgo.Record) error {
	if err := session.Begin(); err != nil {
		return err
	}
	var copies []*kgo.Record
	for _, record := range records {
		copies = append(copies, &kgo.Record{Topic: settings.Name + "-copies", Key: record.Key, Value: record.Value})
	}
	sendErr := session.ProduceSync(ctx, copies...).FirstErr()
	isCommitted, endErr := session.End(ctx, sendErr == nil)
	if isCommitted {
		return nil
	}
	return fmt.Errorf("aborted: send: %v, end: %v", sendErr, endErr)
}

func administer() {
	client := must(kgo.NewClient(login()...))
	var created []string
	for number := 0; ; number++ {
		topic := fmt.Sprintf("%s-%d", settings.Name, number)
		if report("create", "", createTopic(client, topic)) {
			created = append(created, topic)
			report("first-send", "", send(client, topic, "first"))
			client.PurgeTopicsFromClient(topic)
		}
		if len(created) > keptTopics {
			report("delete", "", deleteTopic(client, created[0]))
			created = created[1:]
		}
		time.Sleep(topicPause)
	}
}

func createTopic(client *kgo.Client, name string) error {
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 3}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].ErrorCode)
}

func deleteTopic(client *kgo.Client, name string) error {
	request := kmsg.NewPtrDeleteTopicsRequest()
	request.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].ErrorCode)
}

func send(client *kgo.Client, topic, value string) error {
	return client.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte(value), Value: []byte(value)}).FirstErr()
}

func nextBatch(poll func(context.Context) kgo.Fetches) []*kgo.Record {
	for {
		time.Sleep(pollPause)
		fetches := poll(ctx)
		fetches.EachError(func(_ string, _ int32, err error) { report("consume", "", err) })
		if !fetches.Empty() {
			return fetches.Records()
		}
	}
}

func report(call, value string, err error) bool {
	if err != nil {
		fmt.Println("failed", call, err)
	} else {
		fmt.Println("ok", call, value)
	}
	return err == nil
}

func login(more ...kgo.Opt) []kgo.Opt {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(settings.Security.CA)))
	return append(more,
		kgo.SeedBrokers(strings.Split(settings.Bootstrap, ",")...),
		kgo.DialTLSConfig(&tls.Config{RootCAs: roots}),
		kgo.SASL(plain.Auth{User: settings.Security.Username, Pass: settings.Security.Password}.AsMechanism()),
	)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
