package app

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// The preview of a lift promises no call that other corrections may refuse, and does not count on
// those that the same command lifts.
func TestThePreviewOfALiftKnowsWhatStays(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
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
		if out := in.printed("lift", "c-2", "--preview"); !regexp.MustCompile(`(?s)filtered +4 .*at least +0\b.*Still active: c-1`).MatchString(out) {
			t.Errorf("under a limit:\n%s", out)
		}
		out := in.printed("lift", "c-1", "c-2", "--preview")
		if strings.Contains(out, "not served yet") || strings.Contains(out, "Still active: c-") || strings.Count(out, "requests are served again for org acme") != 1 || regexp.MustCompile(`[Ss]erved again.* 0\b`).MatchString(out) {
			t.Errorf("both together:\n%s", out)
		}
	})
}

// A block of a list may or may not have a user whom another block lets go.
func TestAPreviewLooksUpWhoIsOnAList(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, keepNames)
		in.loadUsers("campaign", "u-1", "other")
		in.printed("block", "--list", "campaign", "--reason", "r")
		in.printed("block", "user=u-1,u-2,u-3", "--reason", "r")
		without := func(user string) string {
			return in.printed("corrections", "except", "c-2", "user="+user, "--from-scope", "--preview")
		}
		in.says(without("u-1"), "not served yet, because correction c-1", "campaign of c-1 contains u-1")
		out := without("u-2")
		if in.says(out, "requests are served again for user u-2", "does not contain u-2"); strings.Contains(out, "may still be refused") || strings.Contains(out, "Still active") {
			t.Error(out)
		}
		in.says(in.printed("lift", "c-2", "--preview"), "may still be refused by c-1", "contains u-1")
		in.says(in.printed("corrections", "except", "c-2", "user=u-2", "--preview"), "only if an API key", "--from-scope")

		// A name is not compared with the pseudonyms on a list.
		in.printed("callers", "lists", "add", "campaign", "~0000000000000001", "--reason", "r")
		in.says(without("u-2"), "may still be refused by c-1", "explain user=u-2")

		tokens := in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{})
		in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/corrections/c-2/except", tokens["lead-1"], `{"from_scope":true,"reason":"r","except":{"users":["u-1"]}}`)
		in.says(in.printed("approvals", "show", "a-1"), "not served yet, because correction c-1", "contains u-1")
	})
}

// A restore leaves lists as they are, and says so whether or not it has anything to do.
func TestARestoreNamesTheListsThatItLeaves(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("callers", "lists", "load", "campaign", writeTemp(t, "users.txt", "u-1\n"), "--dimension", "users", "--reason", "r")
		in.printed("block", "--list", "campaign", "--reason", "r")
		var c api.Correction
		in.command(in.a.OperatorToken, http.MethodGet, "/corrections/c-1", "", &c)
		in.printed("callers", "lists", "add", "campaign", "u-2", "--reason", "r")
		ask := fmt.Sprintf(`{"revision":%d,"reason":"r"}`, c.Revision)
		if _, _, got := in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/restore", in.a.OperatorToken, ask); !strings.Contains(got, "nothing_to_restore") || !strings.Contains(got, "list campaign") {
			t.Error(got)
		}
	})
}

func TestARestorationSaysThatItMovesAnExpiry(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("block", "org=acme", "--for", "10m", "--reason", "r")
		in.printed("block", "org=globex", "--for", "100h", "--reason", "r")
		in.says(in.printed("restore", "c-1", "--preview"), "warning: This restoration extends correction c-1")
		in.says(in.printed("restore", "c-1", "--reason", "r", "--yes"), "extended correction c-1")
		if out := in.printed("restore", "c-2", "--preview"); strings.Contains(out, "extend") {
			t.Error(out)
		}
	})
}
