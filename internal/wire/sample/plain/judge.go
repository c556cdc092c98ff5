package plain

import (
	"bytes"
	"net/http"
	"regexp"

	"andon/internal/wire"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/fault"
	"andon/internal/wire/sample"
)

// Result is what a response says about a model.
type Result uint8

// The results of a request.
const (
	Failed   Result = iota // The provider has failed.
	Rejected               // The provider objects to this request, so the model's health is unknown.
	Served                 // The response has content or has reached its token limit, and it has ended normally.
)

// Verdict is the judgment of one response.
type Verdict struct {
	Result Result
	Fault  fault.Kind
	Detail fault.Detail // of an error
	Usage  wire.Usage
	Model  string // the name in the response, if it has one

	IsUnfinished bool // The stream has stopped before its last event.
	IsDenied     bool // The provider has denied access, either to the key or only to this route or model.
	IsExhausted  bool // The model has used all of its tokens for reasoning, and the provider reports that as an error.
}

var (
	// vectorStart matches the beginning of an embedding, because a long response may have been read only in part.
	vectorStart = regexp.MustCompile(`"(?:embeddings?|values)"\s*:\s*(?:\[[\s\[]*-?[0-9]|"[^"])`)

	// keyRefused is the code with which a gateway replaces a provider's 401 or 403.
	keyRefused = []byte(`"upstream_key_refused"`)

	// limitReached is part of OpenAI's error for a model that had no tokens left after reasoning.
	limitReached = []byte("model output limit was reached")
)

// invokedVendors has the vendor for each format of Bedrock's InvokeModel. An alias in the path does not show it.
var invokedVendors = map[string]wire.Vendor{"anthropic": wire.VendorAnthropic, "openai": wire.VendorOpenAI}

// Judge judges a gateway's response to a request from Build. A binary stream must have passed sample.Transcribe.
func (m Model) Judge(path string, status int, body []byte) Verdict {
	w, rt, ok := sample.MatchRoute(path)
	if !ok {
		return Verdict{Result: Rejected, Fault: fault.Invalid}
	}
	if rt.API == bedrock.Invoke {
		rt.Vendor = invokedVendors[m.Format]
	}
	r := reading{wire: w, route: rt, path: path}
	if status == http.StatusOK && isStream(rt, body) {
		r.readStream(body)
	} else {
		r.readWhole(status, body)
	}
	v := Verdict{Fault: r.fault, Usage: r.usage, Model: r.outcome.Model}
	switch {
	case r.fault != fault.None:
		v.judgeError(status, r.faultData)
	case status != http.StatusOK:
	case rt.Op == wire.OpEmbed:
		if vectorStart.Match(body) {
			v.Result = Served
		}
	case !r.hasEnded:
		v.IsUnfinished = true
	case r.contentEvents > 0, r.hasUsedUpLimit():
		v.Result = Served
		v.Usage.Output = max(v.Usage.Output, r.contentEvents) // Not every stream has token counts.
	}
	return v
}

// judgeError completes the verdict on a response with a fault.
func (v *Verdict) judgeError(status int, body []byte) {
	v.Detail = fault.ReadDetail(body)
	switch {
	case v.Fault == fault.Invalid && bytes.Contains(body, limitReached):
		v.Result = Served
		v.IsExhausted = true
	case v.Fault == fault.Invalid && status == http.StatusForbidden, bytes.Contains(body, keyRefused):
		v.Result = Rejected
		v.IsDenied = true
	case v.Fault == fault.NotFound, !v.Fault.IsFailure():
		v.Result = Rejected
	}
}
