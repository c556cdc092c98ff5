//go:build slow

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/execution/preview"
	"andon/internal/ops"
)

// The beginnings of previewed corrections, up to their scopes.
const (
	blockOf = `"kind":"access","params":{"mode":"block"},"scope":`
	limitOf = `"kind":"rate","params":{"metric":"requests","limit":2,"window":"24h","per":"org"},"scope":`
)

// expectPreview checks how many requests a correction affects, and the share that rules for approvals get.
func (in *storedInstallation) expectPreview(text string, affected, of int64) api.Preview {
	in.t.Helper()
	draft, err := api.Read[api.NewCorrection]([]byte(`{` + text + `,"reason":"r"}`))
	in.failOnError(err)
	v := fetch(in, ops.Send(ops.PreviewCorrection, draft))
	share := preview.PreviewShareAtMost(&v)
	if share == nil || v.Coverage.Answered != 2 {
		in.t.Fatalf("%s: %+v", text, v)
	}
	if *v.Requests != affected || v.Coverage.Recorded != of || *share != preview.Part(affected+*v.Undecided, of) {
		in.t.Errorf("%s affects %d requests (%v), want %d of %d: %+v", text, *v.Requests, *share, affected, of, v)
	}
	return v
}

func TestStoredPreview_AddsDepartedAndRunningGateways(t *testing.T) {
	runWithStore(t, func(t *testing.T, in *storedInstallation) {
		sendRequests(t, in.Installation, "acme", 2, 3)
		sendRequests(t, in.Installation, "globex", 1, 2)
		in.RollOut(in.config)
		time.Sleep(deliveryTime)
		in.expectPreview(limitOf+`{"all":true}`, 4, 8)
		in.expectPreview(blockOf+`{"users":["u-1"]}`, 3, 8)
		in.expectPreview(blockOf+`{"when":"user == 'u-1'"}`, 0, 8)
		expectOutput(t, in.Installation, "block org=acme --preview", 0, "6 of 8 recent requests", "in ClickHouse since")

		sendRequests(t, in.Installation, "acme", 1, 2)
		for range 2 { // before and after their delivery
			v := in.expectPreview(blockOf+`{"orgs":["acme"]}`, 8, 10)
			if *v.Users != 2 || *v.Keys != 2 || v.Partial() {
				t.Errorf("%d users and %d API keys: %+v", *v.Users, *v.Keys, v)
			}
			time.Sleep(deliveryTime)
		}

		for dimension, entry := range map[string]string{"orgs": "globex", "users": "u-0"} {
			name := filepath.Join(t.TempDir(), "list.txt")
			in.failOnError(os.WriteFile(name, []byte(entry+"\n"), 0o600))
			expectOutput(t, in.Installation, "callers lists load "+dimension+" "+name+" --dimension "+dimension+" --reason test", 0, "")
		}
		time.Sleep(5 * time.Second)
		in.expectPreview(blockOf+`{"lists":["orgs"]}`, 2, 10)
		if v := in.expectPreview(blockOf+`{"lists":["users"]}`, 2, 10); *v.Undecided != 8 {
			t.Errorf("%d requests are undecided, want those of the departed gateways", *v.Undecided)
		}
	})
}

func TestStoredPreview_FindsTheAudienceOfANotice(t *testing.T) {
	runWithStore(t, func(t *testing.T, in *storedInstallation) {
		expectOutput(t, in.Installation, "incidents create overload --model sim-large", 0, "i-1")
		for org, requests := range map[string]int{"acme": 1, "globex": 6} {
			expectOutput(t, in.Installation, "callers contacts create --org "+org+" --email desk@"+org+".example", 0, "")
			sendRequests(t, in.Installation, org, 1, requests)
		}
		in.RollOut(in.config)
		time.Sleep(deliveryTime)
		expectOutput(t, in.Installation, "limit sim-large --requests 2/1h --per org --incident i-1 --reason overload --yes", 0, "c-1")
		time.Sleep(10 * time.Second)
		notice := fetch(in, ops.Send(ops.PreviewNotice, api.NewNotice{To: []string{"customers"}, Incident: "i-1"}))
		if notice.Recipients != 1 || notice.AudienceGap != "" || !strings.Contains(fmt.Sprint(notice.ListRecipients()), "globex") {
			t.Errorf("the notice goes to %v, with the gap %q", notice.ListRecipients(), notice.AudienceGap)
		}
	})
}

func TestStoredPreview_HangDelaysNoCorrection(t *testing.T) {
	runWithStore(t, func(t *testing.T, in *storedInstallation) {
		sendRequests(t, in.Installation, "acme", 1, 2)
		sendRequests(t, in.Installation, "globex", 1, 2)
		time.Sleep(deliveryTime)
		defer in.hangsOn.Store(nil)
		expectWithin := func(limit time.Duration) {
			t.Helper()
			start := time.Now()
			v := in.expectPreview(blockOf+`{"orgs":["acme"]}`, 2, 4)
			namesGap := slices.ContainsFunc(v.Coverage.Missing, func(gap api.MissingRecord) bool { return gap.Kind == api.GapStoreDown })
			if time.Since(start) > limit || !namesGap {
				t.Errorf("the preview took %s, and has the gaps %+v", time.Since(start), v.Coverage.Missing)
			}
		}
		in.hangsOn.Store(new("groupArrayIf")) // It answers everything else.
		expectWithin(1600 * time.Millisecond)

		in.hangsOn.Store(new(""))
		start := time.Now()
		for _, text := range []string{blockOf + `{"orgs":["globex"],"users":["u-9"],"tools":["bash"]}`, `"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]}`} {
			draft, err := api.Read[api.NewCorrection]([]byte(`{` + text + `,"reason":"r"}`))
			in.failOnError(err)
			fetch(in, ops.Send(ops.CreateCorrection, draft))
		}
		if time.Since(start) > 300*time.Millisecond {
			t.Errorf("two corrections took %s", time.Since(start))
		}
		expectWithin(600 * time.Millisecond)
		expectWithin(100 * time.Millisecond)
		expectOutput(t, in.Installation, "block org=acme --preview", 0, "2 of 4 recent requests", "only ClickHouse has")
	})
}
