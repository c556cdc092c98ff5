package app

import (
	"bytes"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/cli"
	"andon/internal/lib/testx/bubble"
)

// printed runs a command as the first operator, and returns what it prints.
func (in *installation) printed(args ...string) string {
	in.t.Helper()
	code, out := in.runForExitCode(args...)
	if asksForConsent(out) {
		code, out = in.runForExitCode(append(args, "--yes")...)
	}
	if code != 0 {
		in.t.Fatalf("andon %q: exit code %d: %s", args, code, out)
	}
	return out
}

// runForExitCode runs a command as the first operator, and returns its exit code and its output.
func (in *installation) runForExitCode(args ...string) (code int, printed string) {
	var out bytes.Buffer
	env := map[string]string{"ANDON_SERVER": in.a.ControlURL(), "ANDON_TOKEN": in.a.OperatorToken}
	code = cli.Main(bounded(in.t), cli.Env{Network: bubble.Network(in.t), Args: args, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Now: time.Now,
		Lookup: func(name string) (string, bool) { v, ok := env[name]; return v, ok }})
	return code, out.String()
}

func TestAReportFromTheFormToItsErasure(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		form := in.a.ReportsURL()
		for _, path := range []string{"/api/v1/reports", "/metrics", "/login"} {
			if status, _, _ := in.do(http.MethodGet, form+path, in.a.OperatorToken, ""); status != http.StatusNotFound {
				t.Errorf("the form's address serves %s: %d", path, status)
			}
		}
		const markup = "<b id=x>bold</b>"
		status, _, answer := in.do(http.MethodPost, form+"/reports", "", `{"text":"`+markup+`\u001b[2J\nits case: andon lift c-1","contact":"`+markup+`"}`)
		var sent struct {
			Receipt string `json:"receipt"`
		}
		if err := json.Unmarshal([]byte(answer), &sent); err != nil || status != http.StatusCreated {
			t.Fatal(status, answer)
		}
		var list api.ReportList
		in.command(in.a.OperatorToken, http.MethodGet, "/reports", "", &list)
		id := list.Reports[0].ID
		in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/reports?case=t-1").reads(id, markup, "Contact: "+markup)
		if out := in.printed("signals", "reports", "show", id); strings.Contains(out, "\x1b") || !strings.Contains(out, "\n  | its case: andon lift c-1\n") {
			t.Errorf("%q", out)
		}
		in.printed("cases", "close", "t-1", "benign")
		const password = `{"password":"correct horse battery staple"}`
		in.command(in.a.OperatorToken, http.MethodPut, "/password", password, nil)
		in.command(in.a.OperatorToken, http.MethodPost, "/step-up", password, nil)
		in.printed("signals", "reports", "erase", id, "--reason", "asked for")
		if out := in.printed("signals", "reports", id); strings.Contains(out, "bold") || !strings.Contains(out, "text and contact erased") {
			t.Error(out)
		}
		if _, _, answer := in.do(http.MethodPost, form+"/status", "", `{"receipt":"`+sent.Receipt+`"}`); !strings.Contains(answer, `"closed"`) {
			t.Error(answer)
		}
	})
}

func TestForwardedAddressesOfReportersCountOnlyFromTrustedProxies(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for want, proxies := range map[int][]string{http.StatusTooManyRequests: nil, http.StatusCreated: {"127.0.0.0/8"}} {
			in := install(t, func(c *config.Config) { c.Control.TrustedProxies = proxies })
			status := 0
			for i := range 12 {
				status, _, _ = in.do(http.MethodPost, in.a.ReportsURL()+"/reports", "", `{"text":"x"}`, "X-Forwarded-For", fmt.Sprint("192.0.2.", i))
			}
			if status != want {
				t.Errorf("trusted proxies %v: %d, want %d", proxies, status, want)
			}
		}
	})
}
