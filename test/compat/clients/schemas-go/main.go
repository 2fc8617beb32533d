// Writes and reads records with franz-go and its client for schema registries, which leaves the formats to other
// libraries. test/harness/clients/serializer-jobs.ts describes the job on stdin and the result on stdout.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sr"
)

const (
	schemaIDHeader    = "__value_schema_id"
	maxMessageIndexes = 10
)

type job struct {
	Brokers, Registries        []string
	CaFile, Username, Password string
	Topics                     []topic
}

type topic struct {
	Name           string
	Type           sr.SchemaType
	Schema         string
	Reference      struct{ Name, Schema string }
	MessageIndexes []int
	Framing        string
	Count          int
	Writes         []write
}

type write struct {
	Mode, Key string
	Value     json.RawMessage
}

var (
	ctx    = context.Background()
	header sr.ConfluentHeader
)

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	var j job
	check(json.NewDecoder(os.Stdin).Decode(&j))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(j.CaFile)))
	security := &tls.Config{RootCAs: roots}
	turn := 0
	nextRegistry := func() *sr.Client {
		turn++
		url := j.Registries[turn%len(j.Registries)]
		// The default of five seconds is too short on a busy machine.
		patient := &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: security}}
		return must(sr.NewClient(sr.URLs(url), sr.HTTPClient(patient), sr.BasicAuth(j.Username, j.Password)))
	}
	if len(os.Args) > 1 && os.Args[1] == "manage" {
		check(json.NewEncoder(os.Stdout).Encode(manage(nextRegistry)))
		return
	}
	login := plain.Auth{User: j.Username, Pass: j.Password}.AsMechanism()
	client := must(kgo.NewClient(kgo.SeedBrokers(j.Brokers...), kgo.DialTLSConfig(security), kgo.SASL(login)))
	defer client.Close()

	missing := 0
	for _, t := range j.Topics {
		for _, w := range t.Writes {
			check(client.ProduceSync(ctx, serialize(nextRegistry(), t, w)).FirstErr())
		}
		client.AddConsumeTopics(t.Name)
		missing += t.Count
	}
	var results []map[string]any
	for len(results) < missing {
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		for _, record := range fetches.Records() {
			value := deserialize(nextRegistry(), record)
			results = append(results, map[string]any{"topic": record.Topic, "key": string(record.Key), "value": value})
		}
	}
	check(json.NewEncoder(os.Stdout).Encode(results))
}

func serialize(registry *sr.Client, t topic, w write) *kgo.Record {
	found := findSchema(registry, t, w.Mode)
	payload := codecOf(registry, found.Schema, t.MessageIndexes).encode(w.Value)
	record := &kgo.Record{Topic: t.Name, Key: []byte(w.Key), Value: payload}
	if t.Framing == "header" {
		id := must(header.AppendEncodeGUID(nil, found.GUID, t.MessageIndexes))
		record.Headers = []kgo.RecordHeader{{Key: schemaIDHeader, Value: id}}
	} else {
		record.Value = append(must(header.AppendEncode(nil, found.ID, t.MessageIndexes)), payload...)
	}
	return record
}

func findSchema(registry *sr.Client, t topic, mode string) sr.SubjectSchema {
	subject := t.Name + "-value"
	if mode == "latest" {
		return must(registry.SchemaByVersion(ctx, subject, -1))
	}
	find := registry.CreateSchema
	if mode == "lookup" {
		find = registry.LookupSchema
	}
	used := must(find(ctx, t.Reference.Name, sr.Schema{Type: t.Type, Schema: t.Reference.Schema}))
	references := []sr.SchemaReference{{Name: t.Reference.Name, Subject: used.Subject, Version: used.Version}}
	return must(find(ctx, subject, sr.Schema{Type: t.Type, Schema: t.Schema, References: references}))
}

func deserialize(registry *sr.Client, record *kgo.Record) any {
	inHeader := len(record.Headers) > 0 && record.Headers[0].Key == schemaIDHeader
	frame := record.Value
	if inHeader {
		frame = record.Headers[0].Value
	}
	id, guid, rest, err := header.DecodeIDOrGUID(frame)
	check(err)
	var schema sr.Schema
	if guid == "" {
		schema = must(registry.SchemaByID(ctx, id))
	} else {
		schema = must(registry.SchemaByGUID(ctx, guid)).Schema
	}
	var indexes []int
	if schema.Type == sr.TypeProtobuf {
		indexes, rest, err = header.DecodeIndex(rest, maxMessageIndexes)
		check(err)
	}
	if inHeader {
		rest = record.Value
	}
	return codecOf(registry, schema, indexes).decode(rest)
}
