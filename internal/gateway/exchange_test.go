package gateway

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// stageLine matches one line of the list in the comment on exchange.
var stageLine = regexp.MustCompile(`(?m)^//\t(request_\w+)\.go `)

func listSourceFiles(t *testing.T) []string {
	t.Helper()
	files := must(filepath.Glob("*.go"))
	if len(files) == 0 {
		t.Fatal("found no source files")
	}
	return files
}

func TestStages_AgreeWithTheFileNames(t *testing.T) {
	t.Parallel()
	files := listSourceFiles(t)
	prefixes := []string{"doc", "endpoint", "exchange", "gateway", "realtime"}
	for i, match := range stageLine.FindAllStringSubmatch(string(must(os.ReadFile("exchange.go"))), -1) {
		stage := match[1]
		prefixes = append(prefixes, stage)
		if number := fmt.Sprintf("request_%02d_", i+1); !strings.HasPrefix(stage, number) {
			t.Errorf("the comment on exchange lists %s where %s... belongs", stage, number)
		}
		if !slices.Contains(files, stage+".go") {
			t.Errorf("the comment on exchange lists %s.go, which does not exist", stage)
		}
	}
	for _, file := range files {
		isOtherTest := strings.HasSuffix(file, "_test.go") && !strings.HasPrefix(file, "request_")
		hasPrefix := func(prefix string) bool { return file == prefix+".go" || strings.HasPrefix(file, prefix+"_") }
		if !isOtherTest && !slices.ContainsFunc(prefixes, hasPrefix) {
			t.Errorf("%s belongs to no stage in the comment on exchange, and to no group in the package's comment", file)
		}
	}
}

func TestComments_NameOnlyFilesThatExist(t *testing.T) {
	t.Parallel()
	files := listSourceFiles(t)
	fileName := regexp.MustCompile(`\b[a-z]\w+\.go\b`)
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, named := range fileName.FindAllString(string(must(os.ReadFile(file))), -1) {
			if !slices.Contains(files, named) {
				t.Errorf("%s refers to %s, which does not exist", file, named)
			}
		}
	}
}
