package fault

import (
	"testing"
)

func TestReadDetail_QuotesNothingThatACallerHasWritten(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]Detail{
		`{"type":"error","error":{"type":"invalid_request_error","message":"temperature is deprecated for this model."}}`:  {Code: "invalid_request_error", Option: "temperature"},
		`{"error":{"type":"invalid_request_error","code":"unsupported_parameter","param":"max_tokens","message":"tools"}}`: {Code: "unsupported_parameter", Option: "max_tokens"},
		`{"detail":[{"type":"extra_forbidden","loc":["body","max_completion_tokens"],"msg":"Extra inputs"}],"param":null}`: {Code: "extra_forbidden", Option: "max_completion_tokens", IsUnknownOption: true},
		`{"error":{"code":"my secret plan","param":"my_secret","message":"Unknown parameter: my_secret"}}`:                 {IsUnknownOption: true},
		`{"error":{"message":"This organization has been disabled."}}`:                                                     {IsDisabled: true},
		`<html>`: {},
	} {
		got := ReadDetail([]byte(body))
		got.Digest = ""
		if got != want {
			t.Errorf("%s: got %+v, want %+v", body, got, want)
		}
	}
}

func TestReadDetail_DigestIgnoresNumbers(t *testing.T) {
	t.Parallel()
	digest := func(message string) string { return ReadDetail([]byte(`{"error":"` + message + `"}`)).Digest }
	if digest("Shard 12 is closed.") != digest("Shard 7 is closed.") || digest("Shard 7 is closed.") == digest("Shard 7 is unknown.") {
		t.Error("the digest does not depend on just the words")
	}
}
