package fault

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"regexp"
	"strings"
)

// digestLetters is how much of a message its digest covers. Request IDs and quotations usually come later.
const digestLetters = 32

// Detail is what can be said about a provider's error without quoting its message, which may quote a prompt.
type Detail struct {
	Code   string // such as "unsupported_value"; empty if the error has none that looks like a code
	Option string // the parameter that it rejects; empty if it names none of knownOptions
	Digest string // equal for messages that begin with the same words, and too short to reveal them

	IsUnknownOption bool // It says that the model does not take an option at all, whatever its value.
	IsDisabled      bool // It says that the provider has closed the account, which more credit would not change.
}

var (
	codeForm = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_.]{0,47}$`)

	// knownOptions matches the names of parameters. A provider can repeat any name that a caller has made up, so others
	// are not reported. A missing name loses only this hint: the request still counts as rejected.
	knownOptions = regexp.MustCompile(`\b(?:temperature|top_p|top_k|max_tokens|max_completion_tokens|max_output_tokens|` +
		`thinking|reasoning_effort|response_format|tool_choice|parallel_tool_calls|tools|top_logprobs|logprobs|logit_bias|` +
		`presence_penalty|frequency_penalty|stop_sequences|stream_options|service_tier|verbosity|cache_control|` +
		`output_config|context_management|dimensions|encoding_format|image_url)\b`)
)

// ReadDetail describes the error in the body of a response, or in the data of an event.
func ReadDetail(data []byte) Detail {
	r := readReport(Response{Data: data})
	letters := keepLetters([]byte(r.text))
	sum := crc32.ChecksumIEEE(letters[:min(len(letters), digestLetters)])
	return Detail{
		Code:   r.name,
		Option: strings.Clone(cmp.Or(knownOptions.FindString(r.parameter), knownOptions.FindString(r.text))),
		Digest: fmt.Sprintf("%04x", uint16(sum)),

		IsUnknownOption: containsAny(r.text, "unsupported param", "not supported", "unknown", "unrecognized", "unexpected", "extra inputs"),
		IsDisabled:      r.isDisabled || r.findNoCreditSentence() == disabledSentence,
	}
}

// noteName keeps the most exact of an error's codes as the provider spells it. member is the name of the code's field.
func (r *report) noteName(member, code string) {
	if code != "error" && (r.name == "" || member == "code") && codeForm.MatchString(code) {
		r.name = strings.Clone(code)
	}
}

// lacksCapacity reports whether an error with the status of a rate limit says that the provider itself is overloaded.
func (r *report) lacksCapacity() bool {
	return r.hasCode("529", "capacity", "overloaded", "modelnotready") ||
		containsAny(r.text, "capacity", "overloaded", "high demand", "resource exhausted. please try again later")
}
