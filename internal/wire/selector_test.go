package wire_test

import (
	"strings"
	"testing"

	"andon/internal/wire"
)

func TestFindSelector(t *testing.T) {
	t.Parallel()
	for want, names := range map[wire.Selector]string{
		wire.SelectsAccount: `OpenAI-Project Openai-Organization anthropic-workspace-id X-Amzn-Bedrock-Projectidentifier projectIdentifier
			$userProject X-Goog-User-Project Chatgpt-Account-Id X-Hf-Bill-To X-Scope-Orgid team_id vertex_project X_Acme_Tenant`,
		wire.SelectsRegion: "inference_geo INFERENCE_GEO aws_region_name vertex_location X-Acme-Region",
		wire.SelectsNothing: `id name - User-Agent Content-Type anthropic-version X-Request-Id stream user_location safety_identifier
			previous_response_id thinking cyborg Ocp-Apim-Subscription-Key Anthropic-User-Profile-Id X-Stainless-Retry-Count`,
	} {
		for name := range strings.FieldsSeq(names) {
			if got := wire.FindSelector(name); got != want || wire.FindSelector([]byte(name)) != want {
				t.Errorf("%s: got %d, want %d", name, got, want)
			}
		}
	}
}
