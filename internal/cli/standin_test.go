package cli

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

// If a gateway of an earlier release would enforce more than requested, the user has to confirm it.
// Otherwise there is no question.
func TestAStricterStandInIsAskedAbout(t *testing.T) {
	t.Parallel()
	const (
		old   = `{"points":[{"name":"gw-old","state":"synced","features":["access","stop"]}]}`
		more  = `{"warnings":[{"code":"stand_in","detail":"gw-old runs an earlier release of Andon and enforces a stricter form until it is updated: it makes no exceptions by list"}]}`
		equal = `{"warnings":[{"code":"unknown_caller","detail":"no key was issued to org acme"}]}`
	)
	new := `{"points":[{"name":"gw-new","state":"synced","features":["stop","` + strings.Join(correction.KnownNeeds(), `","`) + `"]}]}`
	block := []string{"block", "org=acme", "--except", "list=partners"}
	for name, tc := range map[string]struct {
		points, preview, answer string
		more                    []string
		asked                   bool
		sent                    int
	}{
		"it is agreed to":              {old, more, "y\n", nil, true, 1},
		"it is not":                    {old, more, "n\n", nil, true, 0},
		"nobody answers":               {old, more, "", nil, true, 0},
		"the same on all":              {old, equal, "", nil, false, 1},
		"no older gateway":             {new, more, "", nil, false, 1},
		"nothing is to be asked":       {old, more, "", []string{"--yes"}, false, 1},
		"for a program":                {old, more, "", []string{"-o", "json"}, false, 1},
		"it changes nothing":           {old, more, "", []string{"--shadow"}, false, 1},
		"the preview is not to be had": {old, "", "", nil, false, 1},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				f := accepted(t).on("GET /points", 200, tc.points)
				if tc.preview != "" {
					f.on("POST /corrections/preview", 200, tc.preview)
				}
				args := append(append(block[:len(block):len(block)], tc.more...), "--reason", "r", "--server", f.URL, "--token", token)
				r := runWith(t, term.Env{Args: args, Stdin: strings.NewReader(tc.answer), Interactive: true})
				if n := len(f.sent("POST /corrections")); n != tc.sent {
					t.Errorf("%d corrections sent, want %d", n, tc.sent)
				}
				if asked := strings.Contains(r.err, "Continue? [y/N]"); asked != tc.asked || asked && !strings.Contains(r.err, "makes no exceptions by list") {
					t.Errorf("asked: %v\n%s", asked, r.err)
				}
				if tc.sent == 0 {
					r.want(t, term.ExitFailed, "Nothing has changed")
				}
			})
		})
	}
}
