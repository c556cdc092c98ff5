package wires

import (
	"strings"
	"testing"
)

// FuzzCloudID checks that the region and the geography of a cloud's model ID both come from that ID, and
// that an ARN of a foundation model means the same model as the ID within it.
func FuzzCloudID(f *testing.F) {
	for _, id := range []string{
		"eu.anthropic.claude-x-20260101-v1:0", "openai.gpt-oss-20b-1:0", "amazon.titan-text-v1:0:8k", "claude-x@default", "endpoints/12",
		"publishers/google/models/gemini-x", "arn:aws:bedrock:us-east-1:1:inference-profile/us.meta.llama-v1:0", "arn:aws:bedrock:::prompt/a",
	} {
		f.Add(id)
	}
	f.Fuzz(func(t *testing.T, id string) {
		name := NormalizeID(id)
		place := LocateID(id)
		if strings.Contains(name, "/") || !strings.Contains(id, place.Region) || !strings.Contains(id, place.Geography) {
			t.Fatalf("%q has the model %q and the place %+v", id, name, place)
		}
		if strings.HasPrefix(id, "arn:") || strings.Contains(id, "/") {
			return
		}
		arn := "arn:aws:bedrock:eu-west-1::foundation-model/" + id
		if inARN := LocateID(arn); NormalizeID(arn) != name || inARN != (Place{Region: "eu-west-1", Geography: place.Geography}) {
			t.Fatalf("%q is %q, but its ARN is %q in %+v", id, name, NormalizeID(arn), inARN)
		}
	})
}
