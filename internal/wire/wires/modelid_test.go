package wires_test

import (
	"testing"

	"andon/internal/wire/wires"
)

func TestModelIDs(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		id, name, legacy, geography string
		isUnclear                   bool
	}{
		{"in.anthropic.claude-x-20260101-v1:0", "claude-x-20260101", "anthropic.claude-x-20260101", "in", false},
		{"moon-base-2.openai.gpt-9.1", "gpt-9.1", "moon-base-2.openai.gpt-9.1", "moon-base-2", false},
		{"openai.gpt-5.4", "gpt-5.4", "gpt-5.4", "", false},
		{"openai.o3", "o3", "o3", "", false},
		{"deepseek.v3.2", "deepseek-v3.2", "v3.2", "", false},
		{"br.deepseek.v3.2", "deepseek-v3.2", "deepseek.v3.2", "br", false},
		{"us.deepseek.r1-v1:0", "deepseek-r1", "r1", "us", false},
		{"deepseek.v3-v1:0", "deepseek-v3", "v3", "", true},
		{"minimax.m3", "m3", "m3", "", true},
		{"eu.ai21.jamba-1-5-mini-v1:0", "jamba-1-5-mini", "jamba-1-5-mini", "eu", false},
		{"amazon.titan-embed-text-v1", "titan-embed-text-v1", "titan-embed-text", "", false},
		{"amazon.titan-embed-text-v2:0", "titan-embed-text-v2", "titan-embed-text", "", false},
		{"anthropic.claude-v2:1", "claude-v2.1", "claude", "", false},
		{"anthropic.claude-x-20260101-v2:0", "claude-x-20260101", "claude-x-20260101", "", false},
		{"cohere.embed-v4:0", "embed-v4", "embed", "", false},
		{"qwen.qwen3-coder-480b-a35b-v1:0", "qwen3-coder-480b-a35b", "qwen3-coder-480b-a35b", "", true},
		{"arn:aws:bedrock:r:1:provisioned-model/abc", "", "", "", true},
		{"openai/gpt-oss-120b-maas", "gpt-oss-120b", "gpt-oss-120b-maas", "", false},
		{"claude-x-v2@20260101", "claude-x@20260101", "claude-x-v2@20260101", "", false},
		{"mistral-large@latest", "mistral-large", "mistral-large@latest", "", false},
		{"mistral-large@2411-001", "mistral-large@2411", "mistral-large@2411-001", "", false},
	} {
		name, legacy, place := wires.NormalizeID(tc.id), wires.LegacyName(tc.id), wires.LocateID(tc.id)
		isUnclear := !wires.ShowsMakersName(tc.id)
		if name != tc.name || legacy != tc.legacy || place.Geography != tc.geography || isUnclear != tc.isUnclear {
			t.Errorf("got %q, %q, %+v and %t, want %+v", name, legacy, place, isUnclear, tc)
		}
	}
}
