package list

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestWhatNamesNoCallerIsReportedWithItsLine(t *testing.T) {
	for text, want := range map[string]string{ // lines with several ids, lines with totals, heading, column of orgs
		"user,n\nu1; u2,1\nu3,1\n\"u4, u5\",1\n":           `[2 4] [] "" ""`,
		"user;n\nu1, u2;1\n417,0;1\n4,91712E+11;1\n":       `[2] [] "" ""`,
		"\"u1; u2\"\n\"u3\"\n":                             `[1] [] "" ""`,
		"org,user\nacme,u1\nTotal,1\n":                     `[] [3] "" "org"`,
		"org,user\nacme,u1\nacme Total,1\n2,Grand total\n": `[] [3 4] "" "org"`,
		"org,user\nacme,u1\norg,user\nacme,u2\n":           `[] [3] "" "org"`,
		"org,user\nacme,u1\nTotal,u2\n":                    `[] [] "" "org"`,
		"user,note\n17,total\ntotally,x\nsum42,x\n":        `[] [] "" ""`,
		"Benutzer\nu1\nu2\nTotal: 2\n":                     `[] [4] "Benutzer" ""`,
		"Banned users\nann\nbob\nTotal users\n":            `[] [4] "Banned users" ""`,
		"ann\nbob\nu3\n":                                   `[] [] "" ""`,
		"Ann Lee\nBob Ray\neve\n":                          `[] [] "" ""`,
		"user\nann\nu1\nu2\n":                              `[] [] "" ""`,
	} {
		_, r, err := Load("users", strings.NewReader(text), Options{Strict: true})
		if err != nil {
			t.Errorf("%q: %v", text, err)
		} else if got := fmt.Sprintf("%v %v %q %q", r.Several.Lines, r.Totals.Lines, r.Heading, r.OrgColumn); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
	for _, text := range []string{"user,n\nu1,1\n\"u2\nu3\",1\n", "user\nu1\n\"u2\nu3\"\n", "user\nu1\nu2; u3\n"} {
		var at *LineError
		if _, _, err := Load("users", strings.NewReader(text), Options{Strict: true}); !errors.As(err, &at) || at.Line != 3 || !strings.Contains(at.Detail, "in its own row") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
