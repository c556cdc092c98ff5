package app

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"andon/api"
)

// The preview of a lift promises no call that other corrections may refuse, and does not count on
// those that the same command lifts.
func TestThePreviewOfALiftKnowsWhatStays(t *testing.T) {
	in := install(t)
	for range 4 {
		in.expect("recorded", 200, in.d.CallerKey, "sim-large")
	}
	for _, c := range []string{
		`"kind":"rate","params":{"metric":"requests","limit":2,"window":"1h"},"scope":{"orgs":["acme"]}`,
		`"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]}`,
	} {
		in.command(in.a.OperatorToken, http.MethodPost, "/corrections", `{`+c+`,"reason":"r"}`, nil)
	}
	if out := in.printed("lift", "c-2", "--preview"); !regexp.MustCompile(`(?s)filtered +4 .*at least +0\b.*in force: c-1`).MatchString(out) {
		t.Errorf("under a limit:\n%s", out)
	}
	out := in.printed("lift", "c-1", "c-2", "--preview")
	if strings.Contains(out, "not served yet") || strings.Contains(out, "in force: c-") || strings.Count(out, "served again: org acme") != 1 || regexp.MustCompile(`served again.* 0\b`).MatchString(out) {
		t.Errorf("both together:\n%s", out)
	}
}

// A block of a list may or may not have a user whom another block lets go.
func TestAPreviewDoesNotClaimWhoIsOnAList(t *testing.T) {
	in := install(t)
	in.printed("list", "load", "campaign", writeTemp(t, "users.txt", "u-1\n"), "--dimension", "users", "--reason", "r")
	in.printed("block", "--list", "campaign", "--reason", "r")
	in.printed("block", "user=u-2,u-3", "--reason", "r")
	in.says(in.printed("except", "c-2", "user=u-2", "--from-scope", "--preview"), "may still be refused by c-1", "list has campaign")
	in.says(in.printed("except", "c-2", "user=u-2", "--preview"), "only if a key", "--from-scope")
}

// A restore leaves lists as they are, and says so whether or not it has anything to do.
func TestARestoreNamesTheListsThatItLeaves(t *testing.T) {
	in := install(t)
	in.printed("list", "load", "campaign", writeTemp(t, "users.txt", "u-1\n"), "--dimension", "users", "--reason", "r")
	in.printed("block", "--list", "campaign", "--reason", "r")
	var c api.Correction
	in.command(in.a.OperatorToken, http.MethodGet, "/corrections/c-1", "", &c)
	in.printed("list", "add", "campaign", "u-2", "--reason", "r")
	ask := fmt.Sprintf(`{"revision":%d,"reason":"r"}`, c.Revision)
	if _, _, got := in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/restore", in.a.OperatorToken, ask); !strings.Contains(got, "nothing_to_restore") || !strings.Contains(got, "list campaign") {
		t.Error(got)
	}
}
