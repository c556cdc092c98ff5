package bedrock

import (
	"encoding/base64"
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/openai"
	"andon/internal/wire/scan"
)

// SetVendor records in rt whose model it asks for. names are the model's names, the most reliable first, and the
// first one that shows a vendor decides. Match calls it with the ID in the path, and a gateway again with what its
// configuration says, because the path may hold an alias or an ARN.
func SetVendor(rt *wire.Route, names ...string) {
	rt.Vendor = wire.VendorUnknown
	known, embeds := false, false
	for _, name := range names {
		name = name[strings.LastIndexByte(name, '/')+1:]
		embeds = embeds || strings.Contains(name, "embed")
		if rt.Vendor, known = findVendor(name); known {
			break
		}
	}
	if rt.API != Invoke {
		return
	}
	rt.Op, rt.Features = wire.OpGenerate, 0
	switch {
	case rt.Vendor != wire.VendorUnknown:
	case embeds:
		rt.Op, rt.Features = wire.OpEmbed, correction.Embeddings
	case !known: // An ARN can stand for any kind of model.
		rt.Features = correction.Embeddings
	}
}

// findVendor reads an ID such as "eu.anthropic.claude-x-v1:0", or a vendor's own name such as "claude-x". known is
// also true for the ID of a vendor whose bodies Andon cannot read.
func findVendor(name string) (vendor wire.Vendor, known bool) {
	has := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	switch {
	case has("anthropic."), strings.Contains(name, ".anthropic."), has("claude-"):
		return wire.VendorAnthropic, true
	case has("openai."), strings.Contains(name, ".openai."), has("gpt-"):
		return wire.VendorOpenAI, true
	}
	return wire.VendorUnknown, strings.Contains(name, ".")
}

// findVendorAPI returns the wire and the route that read the vendor's own bodies. The wire is nil if there is none.
func findVendorAPI(rt wire.Route) (wire.Wire, wire.Route) {
	own := wire.Route{Op: rt.Op, Model: rt.Model, Body: wire.BodyJSON, ModelIn: wire.ModelInPath}
	switch rt.Vendor {
	case wire.VendorAnthropic:
		own.API = anthropic.Messages
		return anthropic.Wire, own
	case wire.VendorOpenAI:
		own.API, own.Deployed = openai.Chat, true
		return openai.Wire, own
	}
	return nil, own
}

// FormatOf returns the name of the API whose bodies a route of any wire has. That is rt.API, unless Bedrock passes a
// vendor's own bodies through.
func FormatOf(rt wire.Route) string {
	if rt.API == Invoke && rt.Vendor != wire.VendorUnknown {
		_, own := findVendorAPI(rt)
		return own.API
	}
	return rt.API
}

// IsUnreadable reports whether a route of any wire passes bodies through that Andon cannot read.
func IsUnreadable(rt wire.Route) bool { return rt.API == Invoke && rt.Vendor == wire.VendorUnknown }

// Read reads the body of any route.
func (api) Read(rt wire.Route, body []byte, e *wire.Envelope) error {
	switch rt.API {
	case Converse:
		return readConverse(rt, body, e)
	case CountTokens:
		return readCountTokens(rt, body, e)
	}
	return readInvoke(rt, body, e)
}

// readInvoke reads a body in the vendor's own format.
func readInvoke(rt wire.Route, body []byte, e *wire.Envelope) error {
	vendor, own := findVendorAPI(rt)
	if vendor == nil {
		e.Reset()
		e.Model, e.Stream, e.Unreadable = rt.Model, rt.Stream, true
		if rt.Op == wire.OpGenerate {
			e.Use(wire.StoredPrompt | correction.Logprobs)
		} else {
			e.Use(wire.Media)
		}
		return nil
	}
	err := vendor.Read(own, body, e)
	e.Stream = rt.Stream
	e.Tally = wire.Fix{} // Bedrock adds the usage to every stream.
	return err
}

var (
	countNames  = scan.NewNames(false, "input")
	inputNames  = scan.NewNames(false, "converse", "invokeModel")
	invokeNames = scan.NewNames(false, "body")
)

// readCountTokens reads the request of either API that a body wraps.
func readCountTokens(rt wire.Route, body []byte, e *wire.Envelope) error {
	e.Reset()
	s := scan.New(body)
	defer s.Free()
	r := newConverseReader(rt, s, e)
	requests, encoded := 0, ""
	s.StrictField("input", countNames, func() {
		s.Members(func(name []byte) {
			switch {
			case s.Null():
			case string(name) == "converse":
				requests++
				r.readRequest()
			case string(name) == "invokeModel":
				requests++
				s.StrictField("body", invokeNames, func() { encoded, _, _ = s.Text() })
			default:
				s.Other(name, inputNames)
			}
		})
	})
	if requests != 1 {
		s.Fail(scan.CodeValue, s.Offset(), `"input" must have either "converse" or "invokeModel"`)
	}
	inner, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		s.Fail(scan.CodeValue, s.Offset(), `"input.invokeModel.body" must be Base64`)
	}
	if err := s.End(); err != nil {
		return wire.BadBody(err)
	}
	if len(inner) > 0 {
		if err := readEncodedRequest(rt, inner, e); err != nil {
			return err
		}
	}
	e.TempAt = scan.Span{}
	e.Idle()
	r.finish()
	return nil
}

// readEncodedRequest adds what a decoded request uses to e. None of it can be removed, because its positions are not
// those of the body that is sent.
func readEncodedRequest(rt wire.Route, request []byte, e *wire.Envelope) error {
	var inner wire.Envelope
	if err := readInvoke(rt, request, &inner); err != nil {
		return err
	}
	e.Use(inner.Features)
	e.Keep()
	e.Tools, e.Users, e.Others = append(e.Tools, inner.Tools...), append(e.Users, inner.Users...), append(e.Others, inner.Others...)
	e.Messages, e.Prior, e.First, e.Unreadable = inner.Messages, inner.Prior, inner.First, inner.Unreadable
	return nil
}
