package integration

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// createBlock blocks a scope. more has further members of the correction, each after a comma.
func createBlock(t *testing.T, in *apptest.Installation, scope, more string) {
	t.Helper()
	body := jsontext.Value(`{"kind":"access","params":{"mode":"block"},"reason":"abuse","scope":` + scope + more + `}`)
	must(t, in.Operator.Do(t.Context(), "POST", "/corrections", nil, body, new(api.Correction)))
}

func listIDs(corrections []api.Correction) []string {
	return slicesx.Map(corrections, func(v api.Correction) string { return v.ID })
}

func TestOverview_SummaryListsTheMostImportantCorrections(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		runCommand(t, in, "stop", "sim-small", "--reason", "harmful", "--yes")
		createBlock(t, in, `{"orgs":["nobody-1"]}`, "") // These two are doubtful, because they match no caller.
		createBlock(t, in, `{"orgs":["nobody-2"]}`, "")
		for _, org := range []string{"acme", "globex", "initech"} {
			in.CreateKey(org)
			createBlock(t, in, `{"orgs":["`+org+`"]}`, "")
		}
		runCommand(t, in, "lift", "c-6", "--reason", "resolved", "--yes")
		time.Sleep(time.Minute)

		for _, tc := range []struct {
			limit, listed                         string
			moreUnverified, moreOther, moreDoubts int
		}{
			{"1", "c-1", 2, 2, 1},
			{"4", "c-1 c-3 c-2 c-5", 0, 1, 0},
			{"5", "c-1 c-3 c-2 c-5 c-4", 0, 0, 0},
		} {
			o, err := ops.Do(t.Context(), in.Operator, ops.Call(ops.GetOverview).With("summary", tc.limit))
			must(t, err)
			listed := strings.Join(listIDs(o.Corrections), " ")
			sum := o.CorrectionSummary
			if listed != tc.listed || sum.MoreUnverified != tc.moreUnverified || sum.MoreOther != tc.moreOther || sum.MoreDoubts != tc.moreDoubts {
				t.Errorf("a summary of %s lists %s, with %+v", tc.limit, listed, sum)
			}
		}
	})
}

func TestStatus_ListsMoreThanOnePageOfCorrections(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		for i := range ops.MaxOverviewItems {
			createBlock(t, in, fmt.Sprintf(`{"orgs":["acme-%d"]}`, i), "")
		}
		createBlock(t, in, `{"orgs":["globex"]}`, `,"review_in":"1s"`)
		time.Sleep(2 * time.Second)

		o, err := ops.Do(t.Context(), in.Operator, ops.Call(ops.GetOverview))
		must(t, err)
		isOverdue := func(item api.WaitingItem) bool { return item.Kind == "ratification" && item.ID == "c-501" }
		if !slices.ContainsFunc(o.Waiting, isOverdue) {
			t.Fatalf("the confirmation of c-501 is not among the problems: %+v", o.Waiting)
		}
		if len(o.Corrections) != 500 || o.Next != "c-500" {
			t.Errorf("the overview lists %d corrections, and then %q", len(o.Corrections), o.Next)
		}

		if rows := strings.Count(runCommand(t, in, "status"), " 1/1 "); rows != 501 {
			t.Errorf("the piped status lists %d enforced blocks", rows)
		}
		var status, list struct {
			Corrections []jsontext.Value `json:"corrections"`
		}
		must(t, json.Unmarshal([]byte(runCommand(t, in, "status", "-o", "json")), &status))
		must(t, json.Unmarshal([]byte(runCommand(t, in, "corrections", "-o", "json")), &list.Corrections))
		if len(status.Corrections) != 501 || !slices.EqualFunc(status.Corrections, list.Corrections, slices.Equal) {
			t.Errorf("the JSON of the status differs from that of the list:\n%s\n%s", status.Corrections[0], list.Corrections[0])
		}
	})
}
