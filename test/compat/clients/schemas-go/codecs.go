package main

import (
	"encoding/json"

	"github.com/bufbuild/protocompile"
	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
)

type codec struct {
	encode func(value json.RawMessage) []byte
	decode func(payload []byte) any
}

type order struct {
	ID    int64    `avro:"id" json:"id"`
	Buyer string   `avro:"buyer" json:"buyer"`
	Tags  []string `avro:"tags" json:"tags"`
	Total struct {
		Cents    int    `avro:"cents" json:"cents"`
		Currency string `avro:"currency" json:"currency"`
	} `avro:"total" json:"total"`
}

// codecOf uses only texts that the registry has returned.
func codecOf(registry *sr.Client, schema sr.Schema, indexes []int) codec {
	texts := map[string]string{}
	for _, reference := range schema.References {
		texts[reference.Name] = must(registry.SchemaByVersion(ctx, reference.Subject, reference.Version)).Schema.Schema
	}
	switch schema.Type {
	case sr.TypeAvro:
		return avroCodec(schema.Schema, texts)
	case sr.TypeProtobuf:
		return protobufCodec(schema.Schema, texts, indexes)
	default:
		return codec{
			encode: func(value json.RawMessage) []byte { return value },
			decode: func(payload []byte) any { return json.RawMessage(payload) },
		}
	}
}

func avroCodec(text string, references map[string]string) codec {
	names := &avro.SchemaCache{}
	for _, each := range references {
		must(avro.ParseWithCache(each, "", names))
	}
	schema := must(avro.ParseWithCache(text, "", names))
	return codec{
		encode: func(value json.RawMessage) []byte {
			var o order
			check(json.Unmarshal(value, &o))
			return must(avro.Marshal(schema, o))
		},
		decode: func(payload []byte) any {
			var value any
			check(avro.Unmarshal(schema, payload, &value))
			return value
		},
	}
}

func protobufCodec(text string, files map[string]string, indexes []int) codec {
	files["main.proto"] = text
	resolver := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(files)}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(resolver)}
	descriptor := must(compiler.Compile(ctx, "main.proto"))[0].Messages().Get(indexes[0])
	for _, index := range indexes[1:] {
		descriptor = descriptor.Messages().Get(index)
	}
	message := dynamicpb.NewMessage(descriptor)
	return codec{
		encode: func(value json.RawMessage) []byte {
			check(protojson.Unmarshal(value, message))
			return must(proto.Marshal(message))
		},
		decode: func(payload []byte) any {
			check(proto.Unmarshal(payload, message))
			return json.RawMessage(must(protojson.Marshal(message)))
		},
	}
}
