package main

import (
	"strings"
	"testing"
)

func TestFollowEvents_NamesWhatDidNotPass(t *testing.T) {
	t.Parallel()
	const (
		run         = `{"Action":"run","Package":"p","Test":"TestA"}` + "\n"
		pass        = `{"Action":"pass","Package":"p","Test":"TestA"}` + "\n"
		fail        = `{"Action":"fail","Package":"p","Test":"TestA"}` + "\n"
		skip        = `{"Action":"skip","Package":"p","Test":"TestA"}` + "\n"
		output      = `{"Action":"output","Package":"p","Test":"TestA","Output":"    a_test.go:7: no database\n"}` + "\n"
		passPackage = `{"Action":"pass","Package":"p"}` + "\n"
		failPackage = `{"Action":"fail","Package":"p"}` + "\n"
	)
	tests := []struct {
		name, events, want string
		hasFailed          bool
	}{
		{"a pass", run + pass + passPackage, "1 passed and 0 failed, in 1 package", false},
		{"a skip", run + output + skip + passPackage, "not run  1 (no database)", false},
		{"a failure", run + output + fail + failPackage, "a_test.go:7: no database", true},
		{"a failure before a pass", run + fail + run + pass + failPackage, "p TestA (1 of 2 runs)", true},
		{"a timeout", run + output + failPackage, "p TestA (did not finish)", true},
		{"no test", passPackage, "No test has run.", true},
	}
	for _, tt := range tests {
		var out strings.Builder
		hasFailed := followEvents(&out, strings.NewReader(tt.events))
		if hasFailed != tt.hasFailed || !strings.Contains(out.String(), tt.want) {
			t.Errorf("%s: got %v, want %v and %q in:\n%s", tt.name, hasFailed, tt.hasFailed, tt.want, &out)
		}
	}
}
