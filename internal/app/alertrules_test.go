package app

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-yaml"

	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/recovery/stage"
)

func TestAlertRules_UseMetricsAndLabelsThatExist(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.do(http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions", in.d.CallerKey,
			`{"model":"sim-large","messages":[{"role":"user","content":"sim: error=500"}]}`)
		var scraped string
		testx.WaitFor(t, "the failure is counted", func() bool {
			_, _, scraped = in.do(http.MethodGet, in.a.AdminURL()+"/metrics", "", "")
			return strings.Contains(scraped, `error_type="provider_failed"`)
		})
		_, _, ofControl := in.do(http.MethodGet, in.a.ControlURL()+"/metrics", "", "")
		scraped += ofControl
		// These have no series until something goes wrong, so the source has to declare them.
		declaredIn := map[string]string{"andon_panics_total": "internal/lib/guard/guard.go", "andon_signals_lost_total": "internal/gateway/observe/metrics.go"}
		read := func(path string) string {
			text, err := os.ReadFile(root + "/" + path)
			if err != nil {
				t.Fatal(err)
			}
			return string(text)
		}

		var file struct {
			Groups []struct {
				Rules []struct{ Alert, Expr string }
			}
		}
		if err := yaml.Unmarshal([]byte(read("docs/prometheus-rules.yml")), &file); err != nil || len(file.Groups) == 0 {
			t.Fatalf("no rules: %v", err)
		}
		cases := read("test/realtest/testdata/prometheus-rules-test.yml")
		selector := regexp.MustCompile(`(?:by \((\w+)\) \(\w+\()?\b((?:andon|gen_ai_client)_\w+|up)\b(?:\{(\w+)=~?"([^"]*)"\})?`)
		for _, group := range file.Groups {
			for _, rule := range group.Rules {
				if !strings.Contains(cases, "alertname: "+rule.Alert+",") || !strings.Contains(cases, `alertname="`+rule.Alert+`"`) {
					t.Errorf("%s lacks a quiet or a firing case for promtool", rule.Alert)
				}
				found := selector.FindAllStringSubmatch(rule.Expr, -1)
				if len(found) == 0 {
					t.Errorf("%s has no metric of Andon", rule.Alert)
				}
				for _, m := range found {
					by, metric, label, values := m[1], m[2], m[3], m[4]
					if metric == "up" || declaredIn[metric] != "" && strings.Contains(read(declaredIn[metric]), `"`+metric+`"`) {
						continue
					}
					series := strings.Join(regexp.MustCompile(`(?m)^`+metric+`[{ ].*`).FindAllString(scraped, -1), "\n")
					if series == "" || by != "" && !strings.Contains(series, by+"=") {
						t.Errorf("%s: there is no series for %s", rule.Alert, m[0])
					}
					for value := range strings.SplitSeq(values, "|") {
						if label != "" && !strings.Contains(series, fmt.Sprintf("%s=%q", label, value)) {
							t.Errorf("%s: no series of %s has %s=%q", rule.Alert, metric, label, value)
						}
					}
				}
			}
		}
	})
}

func TestRestoration_AlertCountsUntilItExpires(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		renew := func(d time.Duration) {
			in.post("/signals/alertmanager/api/v2/alerts", fmt.Sprintf(`[{"labels":{"alertname":"Wrong","model_name":"sim-large"},`+
				`"startsAt":"2020-01-01T00:00:00Z","endsAt":%q}]`, time.Now().Add(d).Format(time.RFC3339Nano)))
		}
		renew(time.Hour)
		in.post("/corrections", stopOfLarge)
		in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":1,"soak":"1h","pass":"signals['alert.firing'] == 0"}]}`)
		in.restorationWhen("rs-1", gateSays("alert.firing", stage.No, "'] = 1"))
		renew(200 * time.Millisecond)
		in.restorationWhen("rs-1", gateSays("alert.firing", stage.Yes, "'] = 0"))
		renew(time.Hour)
		in.restorationWhen("rs-1", gateSays("alert.firing", stage.No, "'] = 1"))
	})
}
