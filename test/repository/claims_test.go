package repository

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const claimsPage = "docs/reference/claims.md"

var blindedBy = regexp.MustCompile(`<!-- blinded by: (.+) --> \|$`)

// TestClaims_EachRowNamesTestsThatExist keeps the tables of claims tied to the tests that blind each witness.
func TestClaims_EachRowNamesTestsThatExist(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, claimsPage))
	if err != nil {
		t.Fatal(err)
	}
	rows := findTableRows(string(page))
	if len(rows) == 0 {
		t.Fatalf("%s has no table", claimsPage)
	}
	for _, row := range rows {
		if err := checkClaimRow(row); err != nil {
			t.Errorf("%s, row %.60q: %v", claimsPage, row, err)
		}
	}
}

func TestFindTableRows_ReadsEveryTable(t *testing.T) {
	page := "# Title\n\n| A | B |\n|---|---|\n| 1 | 2 |\n| 3 | 4 |\n\nText\n\n| C |\n| :-- |\n| 5 |\n\n| 6 |\n"
	want := []string{"| 1 | 2 |", "| 3 | 4 |", "| 5 |", "| 6 |"}
	if got := findTableRows(page); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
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

// findTableRows returns the rows of all tables in a page, without their headers.
func findTableRows(page string) (rows []string) {
	for line := range strings.Lines(page) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "|") {
			continue
		}
		isRule := strings.Trim(line, "|-: ") == ""
		if isRule && len(rows) > 0 {
			rows = rows[:len(rows)-1] // The row above a rule is the header.
			continue
		}
		rows = append(rows, line)
	}
	return rows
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
