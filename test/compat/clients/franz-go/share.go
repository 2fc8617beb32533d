package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"
)

// shareWorker is a member of a share group. Its argument and output are those of share_worker.py.
func shareWorker(text string) {
	var options struct {
		attempt
		Group string `json:"group"`
	}
	if err := json.Unmarshal([]byte(text), &options); err != nil {
		panic(err)
	}
	certificate, err := os.ReadFile(options.CA)
	if err != nil {
		panic(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(options.Address, ",")...),
		kgo.ClientID("go"),
		kgo.ShareGroup(options.Group),
		kgo.ConsumeTopics(options.Topic),
		kgo.SASL(options.mechanism()),
		kgo.DialTLSConfig(&tls.Config{RootCAs: roots}),
	)
	if err != nil {
		panic(err)
	}
	defer client.Close()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(record *kgo.Record) {
			value := string(record.Value)
			status, decision := kgo.AckAccept, "accept"
			if strings.HasPrefix(value, "bad") {
				status, decision = kgo.AckReject, "reject"
			} else if strings.HasPrefix(value, "flaky") && record.DeliveryCount() == 1 {
				status, decision = kgo.AckRelease, "release"
			}
			fmt.Println(value, record.DeliveryCount(), decision)
			record.Ack(status)
		})
		if err := client.FlushAcks(context.Background()); err != nil {
			panic(err)
		}
	}
}
