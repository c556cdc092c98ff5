package advisory

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

const (
	schemaFolder = "../../../../../shared/data/stix21-schemas/schemas/"
	schemaURL    = "http://raw.githubusercontent.com/oasis-open/cti-stix2-json-schemas/stix2.1/schemas/"
)

type schemaLoader struct{}

func (schemaLoader) Load(url string) (any, error) {
	return jsonschema.UnmarshalJSON(bytes.NewReader(must(os.ReadFile(schemaFolder + strings.TrimPrefix(url, schemaURL)))))
}

func TestPayload_FollowsTheOfficialSchemas(t *testing.T) {
	if _, err := os.Stat(schemaFolder); err != nil {
		t.Skip("../shared/data is not there")
	}
	compiler := jsonschema.NewCompiler()
	compiler.UseLoader(schemaLoader{})
	for i, label := range Labels {
		a := newSample()
		if a.TLP = label; i == 0 {
			a.Revoked, a.Text, a.Indicators, a.Advice = true, "", nil, nil
		}
		bundle := must(jsonschema.UnmarshalJSON(bytes.NewReader(must(a.encodePayload()))))
		for _, o := range bundle.(map[string]any)["objects"].([]any) {
			path := "sdos/" + o.(map[string]any)["type"].(string) + ".json"
			if err := must(compiler.Compile(schemaURL + strings.Replace(path, "sdos/marking", "common/marking", 1))).Validate(o); err != nil {
				t.Error(err)
			}
		}
	}
}
