package main

import (
	"errors"

	"github.com/twmb/franz-go/pkg/sr"
)

// manage takes a subject through its life, each step at another broker, and returns what it saw.
func manage(next func() *sr.Client) map[string]any {
	const subject = "team/counts"
	seen := map[string]any{}
	codeOf := func(_ any, err error) int {
		var refusal *sr.ResponseError
		if !errors.As(err, &refusal) {
			check(err)
			return 0
		}
		return refusal.ErrorCode
	}
	narrow, wide := sr.Schema{Schema: `"int"`}, sr.Schema{Schema: `{"type": "long"}`}

	seen["types"] = len(must(next().SupportedTypes(ctx)))
	first := must(next().CreateSchema(ctx, subject, wide))
	seen["text"] = must(next().SchemaTextByID(ctx, first.ID))
	seen["subjects"] = must(next().SubjectsByID(ctx, first.ID))
	seen["compatible"] = must(next().CheckCompatibility(ctx, subject, -1, narrow)).Is
	seen["refused"] = codeOf(next().CreateSchema(ctx, subject, narrow)) != 0
	check(next().SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatForward}, subject)[0].Err)
	seen["level"] = next().Compatibility(ctx, subject)[0].Level.String()
	seen["version"] = must(next().CreateSchema(ctx, subject, narrow)).Version
	check(next().ResetCompatibility(ctx, subject)[0].Err)

	check(next().SetMode(ctx, sr.ModeReadOnly, subject)[0].Err)
	seen["readOnly"] = codeOf(next().CreateSchema(ctx, subject, sr.Schema{Schema: `"double"`}))
	check(next().ResetMode(ctx, subject)[0].Err)

	must(next().CreateSchema(sr.InContext(ctx, ".staging"), subject, narrow))
	seen["contexts"] = must(next().Contexts(ctx))
	seen["referencedBy"] = len(must(next().SchemaReferences(ctx, "shop.Money", 1)))
	seen["referenced"] = codeOf(next().DeleteSubject(ctx, "shop.Money", sr.SoftDelete))

	check(next().DeleteSchema(ctx, subject, 1, sr.SoftDelete))
	seen["versions"] = must(next().SubjectVersions(ctx, subject))
	seen["withDeleted"] = must(next().SubjectVersions(sr.WithParams(ctx, sr.ShowDeleted), subject))
	must(next().DeleteSubject(ctx, subject, sr.SoftDelete))
	must(next().DeleteSubject(ctx, subject, sr.HardDelete))
	seen["deleted"] = codeOf(next().SchemaByID(ctx, first.ID))
	return seen
}
