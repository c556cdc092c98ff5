package advisory

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"andon/internal/lib/publicdata"
)

const schemaURL = "http://raw.githubusercontent.com/oasis-open/cti-stix2-json-schemas/stix2.1/schemas/"

type schemaLoader struct{ folder string }

func (l schemaLoader) Load(url string) (any, error) {
	file := filepath.Join(l.folder, strings.TrimPrefix(url, schemaURL))
	return jsonschema.UnmarshalJSON(bytes.NewReader(must(os.ReadFile(file))))
}

func TestPayload_FollowsTheOfficialSchemas(t *testing.T) {
	compiler := jsonschema.NewCompiler()
	compiler.UseLoader(schemaLoader{folder: publicdata.Path(t, "stix21-schemas/schemas")})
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
