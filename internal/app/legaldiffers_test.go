package app

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestALegalOrderShowsHowItsCorrectionsDiffer(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const line = "demands something different"
		block := func(args ...string) []string {
			return append([]string{"block", "--legal-order", "2", "--reason", "r"}, args...)
		}
		for _, tc := range []struct {
			first, later []string // without first, comply applies the order's own correction
			difference   string
		}{
			{block("model=sim-small"), nil, "c-1 has a different scope"},
			{block("model=sim-large", "--share", "0.1"), nil, "c-1 applies to only 10%"},
			{block("model=sim-large", "--fallback", "sim-small"), nil, "c-1 lets the fallback model sim-small serve"},
			{block("model=sim-large", "--for", "1h"), nil, "c-1 expires at"},
			{nil, []string{"corrections", "except", "c-1", "org=globex", "--reason", "r"}, "c-1 has different exceptions"},
			{nil, []string{"corrections", "share", "c-1", "0.5", "--reason", "r"}, "c-1 applies to only 50%"},
		} {
			in := install(t)
			asDemanded := func() {
				t.Helper()
				if out := in.printed("status", "--all") + in.printed("corrections", "legal-orders", "list"); strings.Contains(out, "not been carried out") || strings.Contains(out, "differ") {
					t.Errorf("%s: %s", tc.difference, out)
				}
			}
			in.printed("corrections", "legal-orders", "create", "--issuer", "Example Authority", "--reference", "2", "--basis", "Act", "--deadline", "2020-01-15T12:00:00Z", "--until", "48h",
				"--model", "sim-large", "--text", "x")
			if tc.first == nil {
				in.says(in.printed("corrections", "legal-orders", "comply", "lo-1"), "enforces legal order lo-1")
				asDemanded()
				in.printed(tc.later...)
			} else {
				in.printed(tc.first...)
				out := in.printed("corrections", "legal-orders", "comply", "lo-1", "--correction", "c-1")
				if in.says(out, tc.difference); strings.Contains(out, "enforces legal order") {
					t.Error(out)
				}
			}
			in.says(in.printed("corrections", "legal-orders", "show", "lo-1"), "active, differs", tc.difference)
			in.says(in.printed("corrections", "legal-orders", "list"), "active, differs", tc.difference)
			in.says(in.printed("status", "--all"), line, tc.difference)
			in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/").reads(line, tc.difference)
			var list api.LegalOrderList
			in.command(in.a.OperatorToken, http.MethodGet, "/legal-orders", "", &list)
			if o := list.Orders[0]; !o.Differs || len(o.Differences) != 1 {
				t.Errorf("%s: %+v", tc.difference, o)
			}
			in.says(in.printed("corrections", "legal-orders", "prove", "lo-1", "-f", filepath.Join(t.TempDir(), "proof.json")), list.Orders[0].Differences...)

			in.says(in.printed("corrections", "legal-orders", "comply", "lo-1"), "c-2", "enforces legal order lo-1")
			asDemanded()
			in.printed("lift", "c-2", "--reason", "r")
			in.says(in.printed("status", "--all"), line)
			in.says(in.printed("corrections", "legal-orders", "close", "lo-1", "--reason", "r"), tc.difference)
		}
	})
}

// A correction for other callers does not make up for the early end of the one that the order demands.
func TestAnotherCorrectionDoesNotHideAnEarlyEnd(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("corrections", "legal-orders", "create", "--issuer", "Example Authority", "--basis", "Act", "--deadline", "1h", "--model", "sim-large", "--text", "x")
		in.printed("block", "model=sim-small", "--legal-order", "2", "--reason", "r")
		in.printed("block", "model=sim-large", "--for", "2h", "--legal-order", "2", "--reason", "r")
		in.printed("corrections", "legal-orders", "comply", "lo-1", "--correction", "c-1")
		in.says(in.printed("corrections", "legal-orders", "comply", "lo-1", "--correction", "c-2"), "c-2 expires at")
		in.says(in.printed("corrections", "legal-orders", "prove", "lo-1", "-f", filepath.Join(t.TempDir(), "proof.json")), "c-2 expires at")
	})
}
