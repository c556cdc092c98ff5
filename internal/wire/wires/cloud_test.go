package wires_test

import (
	"strings"
	"testing"

	"andon/internal/wire/wires"
)

func TestNormalizeID(t *testing.T) {
	t.Parallel()
	for id, want := range map[string]string{
		"eu.anthropic.claude-x-20260101-v1:0": "claude-x-20260101", "us-gov.anthropic.claude-x-v2": "claude-x",
		"anthropic.claude-x-20260101-v1:0:48k": "claude-x-20260101", "global.anthropic.claude-x-4-6": "claude-x-4-6",
		"openai.gpt-oss-120b-1:0": "gpt-oss-120b", "meta.llama3-1-8b-instruct-v1:0": "llama3-1-8b-instruct",
		"arn:aws:bedrock:us-east-1::foundation-model/amazon.nova-x-v1:0":          "nova-x",
		"arn:aws-us-gov:bedrock:r:1:inference-profile/us.anthropic.claude-x-v1:0": "claude-x",
		"arn:aws:bedrock:r:1:application-inference-profile/anthropic.claude-x":    "",
		"claude-x@20260101": "claude-x@20260101", "claude-x@default": "claude-x", "google/gemini-2.5-pro": "gemini-2.5-pro",
		"gemini-2.5-pro": "gemini-2.5-pro", "gpt-4.1": "gpt-4.1", "qwen2.5-coder": "qwen2.5-coder", "endpoints/123": "", "123": "",
	} {
		if got := wires.NormalizeID(id); got != want {
			t.Errorf("%s: got %q, want %q", id, got, want)
		}
	}
}

func TestMatch_Vertex(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]string{
		"publishers/google/models/gemini-x:countTokens":               "gemini-x",
		"publishers/google/models/text-embedding-x:predict":           "text-embedding-x",
		"endpoints/123:streamGenerateContent?alt=sse":                 "endpoints/123",
		"publishers/anthropic/models/claude-x%4020260101:rawPredict":  "claude-x@20260101",
		"publishers/anthropic/models/count-tokens:rawPredict":         "",
		"endpoints/openapi/chat/completions":                          "",
		"publishers/anthropic/models/count-tokens:streamRawPredict":   "refused",
		"publishers/anthropic/models/a%2Fb:rawPredict":                "refused",
		"publishers/anthropic/models/claude-x:rawPredict?fields=type": "refused",
		"publishers/anthropic/models/claude-x:generateContent":        "refused",
		"publishers/meta/models/llama-x:rawPredict":                   "refused",
		"endpoints/123:predict":                                       "refused",
	} {
		for _, prefix := range []string{"/v1/", "/v1beta1/projects/p/locations/l/"} {
			path, query, _ := strings.Cut(prefix+target, "?")
			got := "refused"
			if w, rt, ok := wires.Match("POST", path, query, nil); ok && w.Name() == wires.Vertex {
				got = rt.Model
			}
			if got != want {
				t.Errorf("%s: got %q, want %q", path, got, want)
			}
		}
	}
}
