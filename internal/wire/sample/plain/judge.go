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
	Served                 // The model has run.
)

// Verdict is the judgment of one response.
type Verdict struct {
	Result Result
	Fault  fault.Kind
	Detail fault.Detail // of an error
	Usage  wire.Usage
	Model  string // the name in the response, if it has one

	IsDenied    bool // The provider has denied access, either to the key or only to this route or model.
	IsExhausted bool // The model has used all of its tokens for reasoning, and the provider reports that as an error.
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

// Judge judges a gateway's response to a request from Build.
func (m Model) Judge(path string, status int, body []byte) Verdict {
	w, rt, ok := sample.MatchRoute(path)
	if !ok {
		return Verdict{Result: Rejected, Fault: fault.Invalid}
	}
	if rt.API == bedrock.Invoke {
		rt.Vendor = invokedVendors[m.Format]
	}
	var outcome wire.Outcome
	w.Outcome(rt, body, &outcome)
	v := Verdict{Model: outcome.Model}
	w.Usage(rt, body, &v.Usage)
	response := fault.Response{Status: status, Data: body}
	if w.Troubled(body) {
		response.Trouble = w.Trouble(rt, body)
	}
	v.Fault = fault.Judge(rt, response)
	if v.Fault != fault.None {
		v.judgeError(status, body)
		return v
	}
	hasOutput := v.Usage.Input+v.Usage.Output > 0 || sample.Output(path, string(body)) != ""
	if rt.Op == wire.OpEmbed {
		hasOutput = vectorStart.Match(body)
	}
	if status == http.StatusOK && hasOutput {
		v.Result = Served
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
