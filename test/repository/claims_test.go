package repository

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const claimsPage = "docs/reference/claims.md"

var blindedBy = regexp.MustCompile(`<!-- blinded by: (.+) --> \|$`)

// TestClaims_EachRowNamesTestsThatExist keeps the table of claims tied to the tests that blind each witness.
func TestClaims_EachRowNamesTestsThatExist(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, claimsPage))
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "\n|---|---|---|\n")
	if table == "" {
		t.Fatalf("%s has no table with three columns", claimsPage)
	}
	for row := range strings.Lines(table) {
		row = strings.TrimSpace(row)
		if err := checkClaimRow(row); err != nil {
			t.Errorf("%s, row %.60q: %v", claimsPage, row, err)
		}
	}
}

func TestCheckClaimRow_Examples(t *testing.T) {
	for comment, isValid := range map[string]bool{
		"<!-- blinded by: test/repository:TestCheckClaimRow_Examples -->":                              true,
		"<!-- blinded by: test/repository:TestCheckClaimRow_Examples, test/repository:TestMissing -->": false,
		"<!-- blinded by: test/repository:TestCheckClaimRow -->":                                       false,
		"<!-- blinded by: test/repository:checkClaimRow -->":                                           false,
		"<!-- blinded by: ledger:TestCheckClaimRow_Examples -->":                                       false,
		"<!-- blinded by: -->": false,
		"":                     false,
	} {
		err := checkClaimRow("| Claim | Witness | Blind spot " + comment + " |")
		if (err == nil) != isValid {
			t.Errorf("%q: %v", comment, err)
		}
	}
}

func checkClaimRow(row string) error {
	match := blindedBy.FindStringSubmatch(row)
	if match == nil {
		return errors.New("it names no test. End its last cell with <!-- blinded by: FOLDER:TestName, ... -->")
	}
	var missing error
	for reference := range strings.SplitSeq(match[1], ", ") {
		folder, name, _ := strings.Cut(reference, ":")
		missing = errors.Join(missing, findTest(folder, name))
	}
	return missing
}

// findTest returns an error unless a package declares a test with this name.
func findTest(folder, name string) error {
	files, err := filepath.Glob(filepath.Join(root, folder, "*_test.go"))
	if err != nil {
		return err
	}
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if strings.HasPrefix(name, "Test") && strings.Contains(string(source), "\nfunc "+name+"(") {
			return nil
		}
	}
	return fmt.Errorf("the package %s has no test %q", folder, name)
}
