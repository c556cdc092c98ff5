package control

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"andon/api"
)

// A note that api.NoteCodes lacks would come last, and a code that nothing uses would stay in the manual.
func TestNoteCodes_AgreeWithTheSource(t *testing.T) {
	t.Parallel()
	var source strings.Builder
	for _, pattern := range []string{"*/*.go", "*/*/*.go", "../domain/*/*.go", "../domain/*/*/*.go", "../cli/*/*.go", "../lib/*/*.go"} {
		files, err := filepath.Glob(pattern)
		must(t, err)
		for _, file := range files {
			if !strings.HasSuffix(file, "_test.go") {
				text, err := os.ReadFile(file)
				must(t, err)
				source.Write(text)
			}
		}
	}
	usage := regexp.MustCompile(`(?:api\.Warning\{Code: |\bwarn\()"([a-z_]+)"(, v,)?`)
	for _, m := range usage.FindAllStringSubmatch(source.String(), -1) {
		if isVariable := m[2] != ""; !isVariable && !slices.Contains(api.NoteCodes, m[1]) { // A condition's note names its variable there.
			t.Errorf("api.NoteCodes lacks %s", m[1])
		}
	}
	for _, code := range api.NoteCodes {
		isConstant := code == api.WarningResponsesWithheld || code == api.WarningNameCovered
		if !isConstant && !strings.Contains(source.String(), `"`+code+`"`) {
			t.Errorf("nothing uses the code %s", code)
		}
	}
}
