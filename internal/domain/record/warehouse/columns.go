package warehouse

import (
	"fmt"
	"slices"
	"strings"

	"andon/internal/domain/record"
	"andon/internal/lib/clickhouse"
	"andon/internal/lib/slicesx"
)

// entry is one row of the table requests.
type entry struct {
	record.Row
	record.Facts
	received int64 // when it was inserted, in Unix ns by the control plane's clock
}

// column is a column of a table. Migrate adds a new one to existing tables, whose rows then have its zero value.
type column struct {
	name     string
	dataType string           // as ClickHouse prints it
	codec    string           // "": the server's default
	field    func(*entry) any // returns a pointer to its value; only for the table requests
}

// The codecs of columns.
const (
	packedTime   = "Delta, ZSTD(1)"
	packedNumber = "T64, ZSTD(1)"
	packedText   = "ZSTD(1)"
)

// rowColumns hold a record.Row.
var rowColumns = []column{
	{"ended", "Int64", packedTime, func(e *entry) any { return &e.Ended }},
	{"gateway", "LowCardinality(String)", "", func(e *entry) any { return &e.Gateway }},
	{"boot", "LowCardinality(String)", "", func(e *entry) any { return &e.Boot }},
	{"number", "UInt64", packedNumber, func(e *entry) any { return &e.Number }},
	{"took", "UInt32", packedNumber, func(e *entry) any { return &e.Took }},
	{"added", "UInt16", packedNumber, func(e *entry) any { return &e.Added }},
	{"status", "UInt16", packedNumber, func(e *entry) any { return &e.Status }},
	{"outcome", "UInt8", "", func(e *entry) any { return (*uint8)(&e.Outcome) }},
	{"profile", "String", packedText, func(e *entry) any { return &e.Profile }},
	{"estimated_input", "UInt32", packedNumber, func(e *entry) any { return &e.EstimatedInput }},
	{"max_output", "UInt32", packedNumber, func(e *entry) any { return &e.MaxOutput }},
	{"reasoning", "UInt32", packedNumber, func(e *entry) any { return &e.Reasoning }},
	{"messages", "UInt16", packedNumber, func(e *entry) any { return &e.Messages }},
	{"temperature", "UInt16", packedNumber, func(e *entry) any { return &e.Temperature }},
	{"choices", "UInt8", "", func(e *entry) any { return &e.Choices }},
	{"country", "LowCardinality(String)", "", func(e *entry) any { return &e.Country }},
	{"input", "UInt32", packedNumber, func(e *entry) any { return &e.Input }},
	{"output", "UInt32", packedNumber, func(e *entry) any { return &e.Output }},
	{"cached", "UInt32", packedNumber, func(e *entry) any { return &e.Cached }},
	{"cache_write", "UInt32", packedNumber, func(e *entry) any { return &e.CacheWrite }},
	{"tool_calls", "UInt16", packedNumber, func(e *entry) any { return &e.ToolCalls }},
	{"named_version", "LowCardinality(String)", "", func(e *entry) any { return &e.NamedVersion }},
	{"tools", "String", packedText, func(e *entry) any { return &e.Tools }},
	{"billing", "String", packedText, func(e *entry) any { return &e.Billing }},
	{"users", "Array(UInt64)", "", func(e *entry) any { return &e.Users }},
	{"names", "UInt8", "", func(e *entry) any { return &e.Names }},
	{"flags", "UInt8", "", func(e *entry) any { return &e.Flags }},
	{"address", "String", packedText, func(e *entry) any { return &e.Address }},
	{"trace", "String", packedText, func(e *entry) any { return &e.Trace }},
	{"prompt", "UInt64", "", func(e *entry) any { return (*uint64)(&e.Prompt) }},
	{"response_id", "String", packedText, func(e *entry) any { return &e.ResponseID }},
	{"session", "String", packedText, func(e *entry) any { return &e.Session }},
}

// factColumns hold the record.Facts, by which queries select and group.
var factColumns = []column{
	{"variant", "UInt32", packedNumber, func(e *entry) any { return &e.Variant }},
	{"is_replacement", "Bool", "", func(e *entry) any { return &e.IsReplacement }},
	{"is_traffic", "Bool", "", func(e *entry) any { return &e.IsTraffic }},
	{"org", "LowCardinality(String)", "", func(e *entry) any { return &e.Org }},
	{"api_key", "LowCardinality(String)", "", func(e *entry) any { return &e.Key }},
	{"app", "LowCardinality(String)", "", func(e *entry) any { return &e.App }},
	{"kind", "UInt8", "", func(e *entry) any { return &e.Kind }},
	{"model", "LowCardinality(String)", "", func(e *entry) any { return &e.Model }},
	{"derivative", "LowCardinality(String)", "", func(e *entry) any { return &e.Derivative }},
	{"answered_as", "Array(LowCardinality(String))", "", func(e *entry) any { return &e.AnsweredAs }},
	{"answering_model", "LowCardinality(String)", "", func(e *entry) any { return &e.AnsweringModel }},
	{"listed_version", "LowCardinality(String)", "", func(e *entry) any { return &e.ListedVersion }},
	{"sent_version", "LowCardinality(String)", "", func(e *entry) any { return &e.SentVersion }},
	{"corrections", "Array(LowCardinality(String))", "", func(e *entry) any { return &e.Corrections }},
	{"shadows", "Array(LowCardinality(String))", "", func(e *entry) any { return &e.Shadows }},
	{"was_answered", "Bool", "", func(e *entry) any { return &e.WasAnswered }},
	{"takes_prompt", "Bool", "", func(e *entry) any { return &e.TakesPrompt }},
	{"declined", "UInt8", "", func(e *entry) any { return (*uint8)(&e.Declined) }},
	{"marks", "UInt8", "", func(e *entry) any { return (*uint8)(&e.Marks) }},
	{"is_unchecked", "Bool", "", func(e *entry) any { return &e.IsUnchecked }},
	{"latency", "UInt16", packedNumber, func(e *entry) any { return &e.Latency }},
	{"tariff", "LowCardinality(String)", "", func(e *entry) any { return &e.Tariff }},
	{"terms", "LowCardinality(String)", "", func(e *entry) any { return &e.Terms }},
	{"reasoning_output", "UInt32", packedNumber, func(e *entry) any { return &e.ReasoningOutput }},
	{"cache_write_1h", "UInt32", packedNumber, func(e *entry) any { return &e.CacheWrite1h }},
}

// requestColumns are all columns of the table requests.
var requestColumns = slices.Concat(rowColumns, factColumns, []column{
	{"received", "Int64", packedTime, func(e *entry) any { return &e.received }},
})

// Expressions for values that have no column.
const (
	// beganSQL is when a request began, in Unix ns.
	beganSQL = "(ended - toInt64(took) * 100000)"

	// firstUserSQL is the pseudonym with which a request is listed, or 0. The normalized names follow the written ones.
	firstUserSQL = "if(names = 0, 0, users[1 + bitTest(names, 4) * bitAnd(names, 15)])"
)

// joinNames returns the names of columns as a list in SQL.
func joinNames(columns []column) string {
	return strings.Join(slicesx.Map(columns, func(c column) string { return c.name }), ", ")
}

// encodeField writes the value that a column's field points to.
func encodeField(to *clickhouse.Encoder, field any) {
	switch value := field.(type) {
	case *string:
		to.AddText(*value)
	case *bool:
		to.AddBool(*value)
	case *uint8:
		to.AddUint8(*value)
	case *uint16:
		to.AddUint16(*value)
	case *uint32:
		to.AddUint32(*value)
	case *uint64:
		to.AddUint64(*value)
	case *int64:
		to.AddInt64(*value)
	case *[]string:
		to.AddTexts(*value)
	case *[]uint64:
		to.AddLen(len(*value))
		for _, n := range *value {
			to.AddUint64(n)
		}
	default:
		panic(fmt.Sprintf("cannot write a column of type %T", field))
	}
}

// decodeField reads the value that a column's field points to.
func decodeField(from *clickhouse.Row, field any) {
	switch value := field.(type) {
	case *string:
		*value = from.Text()
	case *bool:
		*value = from.Bool()
	case *uint8:
		*value = from.Uint8()
	case *uint16:
		*value = from.Uint16()
	case *uint32:
		*value = from.Uint32()
	case *uint64:
		*value = from.Uint64()
	case *int64:
		*value = from.Int64()
	case *[]uint64:
		*value = nil
		for left := from.Len(); left > 0 && from.Err() == nil; left-- {
			*value = append(*value, from.Uint64())
		}
	default:
		panic(fmt.Sprintf("cannot read a column of type %T", field))
	}
}
