package settings_test

import (
	"testing"

	"andon/internal/gateway/settings"
)

func TestSettings_AWSService(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]string{
		"bedrock-runtime.us-east-1.amazonaws.com":                "bedrock",
		"bedrock-mantle.us-east-1.api.aws/v1":                    "bedrock-mantle",
		"vpce-1-a.bedrock-mantle.us-east-1.vpce.amazonaws.com":   "bedrock-mantle",
		"aws-external-anthropic.us-west-2.api.aws":               "aws-external-anthropic",
		"proxy.example/bedrock-mantle.us-east-1.api.aws/openai/": "bedrock",
	} {
		u := settings.Upstream{BaseURL: "https://" + host}
		if got := u.AWSService(); got != want {
			t.Errorf("%s: got %s, want %s", host, got, want)
		}
		u.Auth.Service = "other"
		if got := u.AWSService(); got != "other" {
			t.Errorf("%s: auth.service is replaced by %s", host, got)
		}
	}
}

func TestFindRegion(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"https://bedrock-runtime.eu-central-1.amazonaws.com/openai": "eu-central-1", "https://bedrock-mantle.us-gov-west-1.api.aws": "us-gov-west-1",
		"https://vpce-0a-b1.bedrock-runtime.us-east-1.vpce.amazonaws.com": "us-east-1", "https://llm.acme.example/a.us-east-1.b": "",
	} {
		if got := (&settings.Upstream{BaseURL: url}).AWSRegion(); got != want {
			t.Errorf("%s: %q, want %q", url, got, want)
		}
	}
}
