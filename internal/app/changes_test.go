package app

import (
	"encoding/json/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
)

// expectChanges checks the kinds of the listed changes, except for those of API keys.
func (in *installation) expectChanges(query, want string) []api.RecentChange {
	in.t.Helper()
	var list api.RecentChanges
	if err := json.Unmarshal([]byte(in.fetch("/changes"+query)), &list); err != nil {
		in.t.Fatal(err)
	}
	changes := slicesx.Filter(list.Changes, func(c api.RecentChange) bool { return c.Kind != api.ChangeKey })
	if got := strings.Join(slicesx.Map(changes, func(c api.RecentChange) string { return c.Kind }), " "); got != want {
		in.t.Fatalf("want %s, got %+v", want, changes)
	}
	return changes
}

func TestChanges_DeploymentsBesideCorrectionsAndTraffic(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		var pipeline struct {
			Token string `json:"token"`
		}
		if err := json.Unmarshal([]byte(in.printed("auth", "tokens", "create", "pipeline", "--roles", "responder", "--scopes", "change.send", "--expires", "1h", "-o", "json")), &pipeline); err != nil {
			t.Fatal(err)
		}
		dated := func(d time.Duration) string {
			return `{"says":"<b>4.1</b>","by":"ci","at":"` + time.Now().Add(d).Format(time.RFC3339) + `"}`
		}
		in.printed("changes", "create", "Deployed 4.2", "--model", "sim-small", "--url", "https://ci.example.com/1")
		in.printed("stop", "sim-large", "--fallback", "none", "--reason", "wrong doses")
		in.command(pipeline.Token, "POST", "/changes", dated(-2*time.Hour), nil)
		if status, _, _ := in.do("GET", in.a.ControlURL()+"/api/v1/changes", pipeline.Token, ""); status != 403 {
			t.Errorf("the pipeline's token reads changes: %d", status)
		}
		for body, want := range map[string]string{dated(7 * 24 * time.Hour): `"status":422`, `{"says":" "}`: "empty", `{"says":"a\nb"}`: "says",
			`{"says":"a","url":"javascript:a"}`: "https", `{"says":"a","model":"sim-lage"}`: "sim-lage"} {
			in.refuses("POST", "/changes", body, want)
		}
		for _, id := range []string{"ch-0", "ch-99999", "nothing"} {
			in.refuses("GET", "/changes/"+id, "", "There is no change")
			in.refuses("GET", "/requests?change="+id, "", "There is no change")
		}
		in.refuses("GET", "/changes?since=soon", "", "not a valid time")
		if c := in.expectChanges("", "deployment deployment correction"); c[0].By != "ci" || c[1].By == "" || c[2].Correction != "c-1" || c[2].Model != "sim-large" {
			t.Errorf("%+v", c)
		}
		in.writes(core.Draft{Kind: entry.TypeFailoverBegan, Body: entry.FailoverBody{Model: "sim-coder", Fallback: "sim-small", Cause: "failing"}})
		in.says(in.fetch("/changes?model=sim-coder"), `"kind":"failover"`)
		in.expectChanges("?model=sim-large", "deployment correction")
		in.expectChanges("?model=sim-small&since=1h", "deployment")

		in.expect("stopped", 503, in.d.CallerKey, "sim-large")
		in.eventually("the refusal is beside the stop", func() bool {
			return regexp.MustCompile(` 0 +1 +0 +correction`).MatchString(in.printed("changes", "--model", "sim-large"))
		})
		in.colleague("oncall-1", "responder").opens("/changes").reads("<b>4.1</b>", "Deployed 4.2", "wrong doses").
			opens("/models/sim-large").follows("View changes").misses("Deployed 4.2")
	})
}

func TestChanges_HideNeedToKnow(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("incidents", "create", "leak", "--severity", "SEV-3")
		in.printed("incidents", "mark", "i-1", "RED", "--operator", "first")
		in.printed("block", "org=acme", "user=suspect", "--incident", "i-1", "--reason", "espionage")
		in.printed("lift", "c-1", "--reason", "espionage ended")
		in.says(in.printed("changes"), "espionage")
		in.colleague("oncall-1", "responder").opens("/changes").reads("c-1").misses("suspect").misses("espionage")
		outsider := in.colleague("oncall-2", "responder")
		for _, c := range in.expectChanges("", "correction correction") {
			outsider.opens("/changes/" + c.ID).reads("c-1").misses("suspect").misses("espionage")
		}
	})
}

func TestChanges_ConfigurationAndVersions(t *testing.T) {
	t.Parallel()
	s := serveFile(t, strings.Replace(reloadable, "name: sim-large,", "name: sim-large, version: v1,", 1))
	s.awaitText("/log?type=point", "joined")
	if _, err := s.reload(t, strings.NewReplacer("version: v1", "version: v2", "name: sim-small,", "name: sim-small, aliases: [tiny],").Replace(s.text)); err != nil {
		t.Fatal(err)
	}
	s.awaitText("/changes", "from version v1 to v2")
	id := s.expectChanges("", "version configuration")[0].ID
	s.awaitText("/overview", "andon changes show "+id)
	s.says(s.printed("changes", "show", id), "0 requests", "andon rollback "+id, "andon requests list --change "+id)
	s.colleague("oncall-1", "responder").opens("/changes/"+id).reads("Earlier version", "Roll back").
		follows("View affected requests").reads("Requests that got change")
	s.expectChanges("?model=tiny", "configuration")
}
