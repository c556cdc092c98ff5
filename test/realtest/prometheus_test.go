//go:build real

package realtest

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
)

const prometheusAndonConfig = `
gateway:
  upstreams: [{name: sim, wire: all, base_url: "http://SIM"}]
  models: [{name: sim-large, upstream: sim}]
`

func TestPrometheus_RulesPassPromtool(t *testing.T) {
	promtool := debianProgram(t, "promtool", "prometheus")
	for _, args := range [][]string{
		{"check", "rules", filepath.Join(root, "docs", "prometheus-rules.yml")},
		{"test", "rules", filepath.Join("testdata", "prometheus-rules-test.yml")},
	} {
		if out, err := exec.Command(promtool, args...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

// monitoredAndon is an installation with the token that the manual creates for senders of alerts.
type monitoredAndon struct {
	*installation
	sender string
}

func startMonitoredAndon(t *testing.T) *monitoredAndon {
	sim := freeAddress(t)
	startProcess(t, t.TempDir(), nil, andonProgram, "serve", "sim", "--listen", sim)
	a := startAndon(t, strings.Replace(prometheusAndonConfig, "SIM", sim, 1))
	out := a.run(t, strings.Fields(pageBlock(t, "prometheus.md", "token"))[1:]...)
	m := &monitoredAndon{a, regexp.MustCompile(`ot_[\w-]+`).FindString(out)}
	eventually(t, "the simulator answers", func() error { return m.chat("sim: tokens=1", http.StatusOK) })
	return m
}

func (a *monitoredAndon) chat(prompt string, want int) error {
	r, err := trySend("POST", a.gateway+"/v1/chat/completions",
		`{"model":"sim-large","messages":[{"role":"user","content":"`+prompt+`"}]}`, bearer(a.key))
	if err == nil && r.status != want {
		err = fmt.Errorf("status %d, want %d: %s", r.status, want, r.body)
	}
	return err
}

// senderBlock returns a block of the manual that sends alerts to the installation.
func (a *monitoredAndon) senderBlock(t *testing.T, name string) string {
	return pageBlock(t, "prometheus.md", name, "CONTROL", strings.TrimPrefix(a.control, "http://"), "TOKEN", a.sender)
}

// startPrometheus loads the shipped rules without their waiting times. An alert's endsAt is 4 seconds ahead.
func (a *monitoredAndon) startPrometheus(t *testing.T, alerting string) *process {
	dir, address := t.TempDir(), freeAddress(t)
	rules, err := os.ReadFile(filepath.Join(root, "docs", "prometheus-rules.yml"))
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(dir, "prometheus-rules.yml"), regexp.MustCompile(`for: \d+m`).ReplaceAllString(string(rules), "for: 0s"))
	writeFile(t, filepath.Join(dir, "prometheus.yml"), "global: {scrape_interval: 1s, evaluation_interval: 1s}\n"+alerting+
		pageBlock(t, "prometheus.md", "scrape", "GATEWAY_ADMIN", strings.TrimPrefix(a.admin, "http://"), "CONTROL", strings.TrimPrefix(a.control, "http://")))
	p := startProcess(t, dir, nil, debianProgram(t, "prometheus", "prometheus"), "--config.file=prometheus.yml",
		"--storage.tsdb.path=data", "--web.listen-address="+address, "--rules.alert.resend-delay=1s")
	p.awaitReady(t, "http://"+address+"/-/ready")
	return p
}

// startAlertmanager returns the address of an Alertmanager with a receiver of the manual.
func (a *monitoredAndon) startAlertmanager(t *testing.T, receiver string) string {
	dir, address := t.TempDir(), freeAddress(t)
	writeFile(t, filepath.Join(dir, "alertmanager.yml"),
		"route: {receiver: andon, group_by: [alertname], group_wait: 0s, group_interval: 1s}\n"+a.senderBlock(t, receiver))
	startProcess(t, dir, nil, debianProgram(t, "prometheus-alertmanager", "prometheus-alertmanager"), "--config.file=alertmanager.yml",
		"--storage.path=data", "--web.listen-address="+address, "--cluster.listen-address=").awaitReady(t, "http://"+address+"/-/ready")
	return address
}

// awaitSignals sends traffic until the signals about the model are as wanted. Each is "SOURCE SEVERITY STATE".
func (a *monitoredAndon) awaitSignals(t *testing.T, traffic func(), want ...string) {
	t.Helper()
	eventually(t, fmt.Sprintf("the signals are %q", want), func() error {
		traffic()
		var got []string
		r := send(t, "GET", a.control+"/api/v1/signals?type=alert.firing&model=sim-large", "", bearer(a.token))
		for _, s := range decode[api.SignalList](t, r.body).Signals {
			state := "ended"
			if s.EndedAt.IsZero() || s.EndedAt.After(time.Now()) {
				state = "firing"
			}
			got = append(got, fmt.Sprint(strings.ToLower(s.Source), " ", s.Severity, " ", state))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			return fmt.Errorf("they are %q", got)
		}
		return nil
	})
}

func (a *monitoredAndon) traffic(t *testing.T, requests int, prompt string, status int) func() {
	return func() {
		for range requests {
			if err := a.chat(prompt, status); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestPrometheus_ProviderFailuresBecomeASignalThroughAlertmanager(t *testing.T) {
	for _, receiver := range []string{"webhook", "pagerduty"} {
		t.Run(receiver, func(t *testing.T) {
			a := startMonitoredAndon(t)
			a.startPrometheus(t, fmt.Sprintf("alerting: {alertmanagers: [{static_configs: [{targets: [%q]}]}]}\n", a.startAlertmanager(t, receiver)))
			a.awaitSignals(t, a.traffic(t, 1, "sim: error=500", 500), "alertmanager SEV-1 firing")
			a.awaitSignals(t, a.traffic(t, 100, "sim: tokens=1", 200), "alertmanager SEV-1 ended")
		})
	}
}

func TestPrometheus_SignalEndsWhenItsSenderStops(t *testing.T) {
	a := startMonitoredAndon(t)
	failures := a.traffic(t, 1, "sim: error=500", 500)
	p := a.startPrometheus(t, a.senderBlock(t, "direct"))
	a.awaitSignals(t, failures, "prometheus SEV-1 firing")
	p.kill()
	a.awaitSignals(t, failures, "prometheus SEV-1 ended")
	a.startPrometheus(t, a.senderBlock(t, "direct"))
	a.awaitSignals(t, failures, "prometheus SEV-1 ended", "prometheus SEV-1 firing")
}
