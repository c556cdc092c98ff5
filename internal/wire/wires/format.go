package wires

import (
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/openai"
	"andon/internal/wire/vertex"
)

// A cloud sells the models of several makers. Some of its routes take a request body in the maker's own format, which
// a model of another maker cannot read.

// HasOwnFormat reports whether the body of a request is in the format of its model's maker.
func HasOwnFormat(w wire.Wire, rt wire.Route) bool {
	return rt.API == bedrock.Invoke || w == vertex.Gemini || w == vertex.Anthropic
}

// FindFormat returns the format of such bodies for a model, by its upstream's wire, its ID there and its same_as. It
// is "" for a model that is not on a cloud. A format that Andon cannot read has the maker after a slash, if the ID
// names one.
func FindFormat(wireName, id, sameAs string) string {
	switch {
	case wireName == Vertex && vertex.IsClaude(id):
		return "anthropic"
	case wireName == Vertex:
		return "gemini"
	case wireName != Bedrock:
		return ""
	}
	rt := wire.Route{API: bedrock.Invoke}
	bedrock.SetVendor(&rt, id, sameAs)
	format := "other"
	switch {
	case rt.Vendor == wire.VendorAnthropic:
		return "anthropic"
	case rt.Vendor == wire.VendorOpenAI:
		return "openai"
	case rt.Op == wire.OpEmbed:
		format = "embeddings"
	}
	if parsed, ok := parseBedrockID(strings.ToLower(id)); ok {
		return format + "/" + parsed.vendor
	}
	return format
}

// NeedsMoreThanChat reports whether an upstream that serves only Chat Completions cannot take a request. Gateways
// answer questions about their models by themselves.
func NeedsMoreThanChat(rt *wire.Route) bool {
	return rt.API != openai.Chat && rt.Op != wire.OpListModels && rt.Op != wire.OpGetModel
}
