package app

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/recovery"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/recovery/stage"
)

func TestRestoration_CountsSurviveRestarts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		f.correct(stopOfLarge)
		f.settled()
		f.do("POST", "/restorations", `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":1,"soak":"1h","pass":"errors == 0","breach":"false"}]}`, nil)
		testx.WaitFor(t, "the stage is open", func() bool { return f.call("gw-1", f.key, "sim-large") == 200 })

		f.stopControl()
		for range 3 {
			if status := f.send("gw-1", f.key, `{"model":"sim-large","messages":[{"role":"user","content":"sim: error=500"}]}`); status != 500 {
				t.Fatalf("status %d", status)
			}
		}
		f.stopGateway("gw-1")
		f.startGateway("gw-1")
		f.startControl()
		if v := f.restorationWhen("the gate knows the errors", gateSays("errors == 0", stage.No, "errors = 3")); v.State != recovery.Running {
			t.Errorf("a planned restart has paused the restoration: %+v", v)
		}
		testx.WaitFor(t, "the ledger has the errors", func() bool {
			_, entries := f.andon("ledger", "log", "-o", "json")
			return strings.Contains(entries, recovery.TypeSoaked)
		})

		f.stopControl()
		f.stopGateway("gw-1")
		err := filepath.WalkDir(f.folders["gw-1"], func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.Name() == "stage-counts.json" {
				return os.Remove(path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		f.startGateway("gw-1")
		f.startControl()
		v := f.restorationWhen("it pauses", inState(recovery.Paused, 1))
		if v.Cause != recovery.CountsMissing || v.Next.Command != "andon restorations resume rs-1" {
			t.Errorf("%+v", v)
		}
		if _, status := f.andon("status", "--all"); !strings.Contains(status, "gw-1 restarted without its saved request counts") {
			t.Errorf("the status does not say why: %s", status)
		}
		f.do("POST", "/restorations/rs-1/resume", because, nil)
		if v := f.restorationWhen("the soak time starts again", gateSays("watched for", stage.No, "timer restarted")); v.Counts.Errors != 3 {
			t.Errorf("%+v", v.Counts)
		}
	})
}

func TestRestoration_FiringAlertCounts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		start := "2020-01-01T00:00:00Z"
		alert := func(status, name, labels string) {
			in.post("/signals/alertmanager", fmt.Sprintf(`{"groupKey":%[2]q,"alerts":[{"status":%[1]q,"labels":{"alertname":%[2]q,%[3]s},`+
				`"startsAt":%[4]q,"fingerprint":%[2]q}]}`, status, name, labels, start))
		}
		report := func() {
			in.post("/signals", `{"type":"report.customer","source":"help-desk","title":"wrong doses","dedup_key":"ticket-7"}`)
		}
		counts := func(alerts, reports int64) {
			t.Helper()
			in.restorationWhen("rs-1", func(v *api.Restoration) bool {
				return gateSays("alert.firing", stage.TruthOf(alerts == 0), fmt.Sprint("'] = ", alerts))(v) &&
					gateSays("report.customer", stage.TruthOf(reports == 0), fmt.Sprint("'] = ", reports))(v)
			})
		}
		const wrong = `"model":"sim-large","severity":"critical"`
		alert("firing", "WrongAnswers", wrong)
		alert("firing", "Watchdog", `"severity":"none"`)
		alert("firing", "OtherModel", `"model":"sim-small","severity":"critical"`)
		report()
		in.post("/corrections", stopOfLarge)
		in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":1,"soak":"1h",
		"pass":"signals['alert.firing'] == 0 && signals['report.customer'] == 0"}]}`)
		counts(1, 0)

		alert("firing", "WrongAnswers", wrong)
		alert("firing", "Watchdog", `"severity":"none"`)
		report()
		report()
		counts(1, 1)

		alert("resolved", "WrongAnswers", wrong)
		counts(0, 1)

		start = "2020-01-02T00:00:00Z"
		alert("firing", "WrongAnswers", wrong)
		counts(1, 1)
		start = "2020-01-03T00:00:00Z"
		alert("resolved", "WrongAnswers", wrong)
		counts(0, 1)

		// A name that is not served could be any model, unless it is in the label "model".
		alert("firing", "Elsewhere", `"model":"not-served"`)
		alert("firing", "Small", `"model_name":"sim-small"`)
		alert("firing", "Path", `"model_name":"/models/llama"`)
		alert("firing", "Deployment", `"model_id":"7f3a"`)
		counts(2, 1)
	})
}
