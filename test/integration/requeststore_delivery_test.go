package integration

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// deliverySite is an installation that delivers to ClickHouse.
type deliverySite struct {
	*apptest.Installation
	t   *testing.T
	key string
}

// serveClickHouse runs a server in the bubble until the test ends, and returns its address.
func serveClickHouse(t *testing.T, handler http.Handler) string {
	listener, err := bubble.Hosts(t).Host("clickhouse").Listen(t.Context(), ":8123")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return "clickhouse:8123"
}

// startDeliverySite starts an installation. settings are further lines below gateway.
func startDeliverySite(t *testing.T, gateways int, store, settings string) *deliverySite {
	config := apptest.DefaultConfig + "  shutdown_delay: 0s\n" + settings + "\ncontrol: {requests: {store: '" + store + "'}, probes: {every: 0s}}\n"
	in := apptest.Start(t, apptest.Options{Gateways: gateways, Config: config})
	return &deliverySite{Installation: in, t: t, key: in.CreateKey("acme")}
}

// sendRequests returns the status of the last response.
func (s *deliverySite) sendRequests(count int) (status int) {
	for range count {
		response, err := s.SendRequest(s.t.Context(), s.key, "/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"sim: tokens=1"}]}`)
		if err != nil {
			s.t.Fatal(err)
		}
		io.Copy(io.Discard, response.Body)
		response.Body.Close()
		status = response.StatusCode
		time.Sleep(time.Millisecond)
	}
	return status
}

// expectProblem checks that what the status says about ClickHouse contains a text, or that it says nothing.
func (s *deliverySite) expectProblem(want string) (got string) {
	s.t.Helper()
	overview, err := ops.Do(s.t.Context(), s.Operator, ops.Call(ops.GetOverview))
	if err != nil {
		s.t.Fatal(err)
	}
	for _, item := range overview.Waiting {
		if strings.Contains(item.Says, "ClickHouse") {
			got += item.Says + "\n"
		}
	}
	if !strings.Contains(got, want) || want == "" && got != "" {
		s.t.Errorf("The status says %q, want %q.", got, want)
	}
	return got
}

func TestDelivery_AWrongStoreIsAProblemAndDelaysNoStop(t *testing.T) {
	t.Parallel()
	const password = "the-password-of-clickhouse"
	for want, handler := range map[string]http.HandlerFunc{
		"is not ClickHouse's HTTP interface": http.NotFound,
		"password was rejected": func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "Code: 516. DB::Exception: andon: Authentication failed", http.StatusForbidden)
		},
		"no response from ClickHouse": func(_ http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		},
	} {
		t.Run(want, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				s := startDeliverySite(t, 1, "http://andon:"+password+"@"+serveClickHouse(t, handler)+"/andon", "")
				time.Sleep(40 * time.Second)
				if strings.Contains(s.expectProblem(want), password) {
					t.Error("The status shows the password.")
				}
				began := time.Now()
				output, code := s.RunCommand("stop", "sim-large", "--reason", "dangerous", "--yes")
				if code != 0 || time.Since(began) > time.Second || s.sendRequests(1) == http.StatusOK {
					t.Errorf("The stop took %v, and printed: %s", time.Since(began), output)
				}
			})
		})
	}
}
