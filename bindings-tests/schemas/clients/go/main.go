// franz-go's pkg/sr. It has no codecs, so it puts its own schema's id before the payload that it is given. It also tries
// the rest of its API. ../../clients_test.py describes the input and the output.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"

	"github.com/twmb/franz-go/pkg/sr"
)

type testCase struct {
	Type                               sr.SchemaType
	Reference, Customer, Schema, Topic string
	Record                             []byte
}

var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func expect[T any](actual, expected T) {
	if !reflect.DeepEqual(actual, expected) {
		panic(fmt.Sprintf("got %+v, expected %+v", actual, expected))
	}
}

func code(err error) int {
	var refusal *sr.ResponseError
	if !errors.As(err, &refusal) {
		panic(fmt.Sprintf("got %v, expected a refusal", err))
	}
	return refusal.ErrorCode
}

func exchange(client *sr.Client, each testCase) map[string]any {
	var header sr.ConfluentHeader
	id, payload, err := header.DecodeID(each.Record)
	theirs := must(client.SchemaByID(ctx, must(id, err)))
	referenced := must(client.SchemaByVersion(ctx, theirs.References[0].Subject, theirs.References[0].Version))
	var indexes []int
	if each.Type == sr.TypeProtobuf {
		indexes, payload, err = header.DecodeIndex(payload, 8)
		expect(must(indexes, err), []int{1})
	}

	customer := must(client.CreateSchema(ctx, each.Topic+"-customer", sr.Schema{Type: each.Type, Schema: each.Customer}))
	reference := sr.SchemaReference{Name: each.Reference, Subject: customer.Subject, Version: customer.Version}
	schema := sr.Schema{Type: each.Type, Schema: each.Schema, References: []sr.SchemaReference{reference}}
	order := must(client.CreateSchema(ctx, each.Topic+"-value", schema))
	expect(must(client.LookupSchema(ctx, order.Subject, schema)), order)
	expect(must(client.SchemaByGUID(ctx, order.GUID)).Schema, order.Schema)
	expect(must(client.SchemaTextByID(ctx, order.ID)), order.Schema.Schema)
	expect(must(client.SchemaReferences(ctx, customer.Subject, 1)), []sr.SubjectSchema{order})
	expect(must(client.CheckCompatibility(ctx, order.Subject, -1, schema)).Is, true)
	expect(code(client.DeleteSchema(ctx, customer.Subject, 1, sr.SoftDelete)), 42206)
	written := append(must(header.AppendEncode(nil, order.ID, indexes)), payload...)
	return map[string]any{"written": written, "read": []any{theirs.Type, referenced.Subject}}
}

func administer(client *sr.Client) {
	inContext := sr.InContext(ctx, ".go")
	expect(client.SetMode(inContext, sr.ModeImport, "s")[0].Err, nil)
	imported := must(client.CreateSchemaWithIDAndVersion(inContext, "s", sr.Schema{Schema: `"long"`}, 70, 3))
	expect([]int{imported.ID, imported.Version}, []int{70, 3})
	expect(client.ResetMode(inContext, "s")[0].Err, nil)
	expect(must(client.SchemaIDsByGUID(ctx, imported.GUID)), []sr.ContextID{{Context: ".go", ID: 70}})
	expect(must(client.Contexts(ctx)), []string{".", ".go"})
	expect(must(client.Contexts(sr.WithParams(ctx, sr.ContextPrefix(".g")))), []string{".go"})

	narrower := sr.Schema{Schema: `"int"`}
	expect(len(must(client.CheckCompatibility(sr.WithParams(inContext, sr.Verbose), "s", -2, narrower)).Messages), 1)
	expect(client.SetCompatibility(inContext, sr.SetCompatibility{Level: sr.CompatForward}, "s")[0].Err, nil)
	expect(client.Compatibility(inContext, "s")[0].Level, sr.CompatForward)
	expect(must(client.CreateSchema(inContext, "s", narrower)).ID, 71)
	expect(client.ResetCompatibility(inContext, "s")[0].Level, sr.CompatForward)

	expect(code(client.DeleteContext(ctx, ".go")), 42211)
	expect(must(client.DeleteSubject(inContext, "s", sr.SoftDelete)), []int{3, 4})
	expect(must(client.DeleteSubject(inContext, "s", sr.HardDelete)), []int{3, 4})
	expect(client.DeleteContext(ctx, ".go"), nil)
}

func main() {
	var request struct {
		URL   string
		Cases []testCase
	}
	expect(json.NewDecoder(os.Stdin).Decode(&request), nil)
	client := must(sr.NewClient(sr.URLs(request.URL)))
	var results []map[string]any
	for _, each := range request.Cases {
		results = append(results, exchange(client, each))
	}
	administer(client)
	expect(json.NewEncoder(os.Stdout).Encode(results), nil)
}
