package app

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/app/config"
	"andon/internal/domain/execution/actuator/driver"
	"andon/internal/lib/testx/bubble"
)

// openIncidentFromReport sends a public report, and creates the incident i-1 from its case.
func (in *installation) openIncidentFromReport(text string) {
	in.t.Helper()
	if status, _, answer := in.do("POST", in.a.ReportsURL()+"/reports", "", `{"text":"`+text+`"}`); status != http.StatusCreated {
		in.t.Fatal(status, answer)
	}
	in.awaitText("/cases", "t-1")
	in.printed("incidents", "create", "--case", "t-1")
}

func TestPublicIncident_SharedChats(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var off atomic.Bool
		product := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				off.Store(r.URL.Path == "/off")
			} else if off.Load() {
				http.NotFound(w, r)
			}
		}))
		t.Cleanup(product.Close)
		in := install(t, func(c *config.Config) {
			c.Control.Actuators = []driver.Settings{{Name: "sharing", Interval: time.Second, Timeout: time.Hour, HTTP: driver.HTTP{
				Disable: driver.Request{URL: product.URL + "/off"}, Enable: driver.Request{URL: product.URL + "/on"},
				Check: driver.Request{URL: product.URL + "/share/1"}, DisabledWhen: "status == 404", EnabledWhen: "status == 200"}}}
		})
		in.printed("changes", "create", "Made shared chats discoverable")
		in.openIncidentFromReport("My chat is in a search engine.")
		in.says(in.printed("changes"), "discoverable")

		if in.printed("actuators", "disable", "sharing", "--incident", "i-1", "--reason", "indexed chats"); !off.Load() {
			t.Fatal("shared chats are still public")
		}
		in.says(in.printed("incidents", "show", "i-1"), "status i-1 contained")
		in.expect("the model keeps working", 200, in.d.CallerKey, "sim-large")

		if in.printed("actuators", "enable", "sharing", "--reason", "pages are marked noindex"); off.Load() {
			t.Fatal("sharing has not returned")
		}
		in.printed("incidents", "status", "i-1", "resolved")
	})
}

func TestPublicIncident_ImageModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		keys := []string{in.key(`{"org":"acme","surface":"api"}`), in.key(`{"org":"acme","surface":"app"}`)}
		expectImages := func(want int) {
			t.Helper()
			for _, key := range keys {
				for path, body := range map[string]string{
					"/v1/responses": `{"model":"sim-large","input":"edit","tools":[{"type":"image_generation"}],"tool_choice":{"type":"image_generation"}}`,
					"/v1beta/models/sim-small:generateContent": `{"contents":[{"parts":[{"text":"edit"}]}],"generationConfig":{"responseModalities":["IMAGE"]}}`,
				} {
					if status, _, answer := in.do("POST", in.a.GatewayURL()+path, key, body); status != want {
						t.Errorf("%s: want %d, got %d %s", path, want, status, answer)
					}
				}
				in.expect("text keeps working", 200, key, "sim-large")
			}
		}
		expectImages(200)
		in.openIncidentFromReport("The model edited my photo without my consent.")

		in.printed("disable", "image_output", "--all", "--incident", "i-1", "--reason", "abusive edits")
		expectImages(422)

		in.printed("changes", "create", "Deployed a check for photos of people")
		in.printed("lift", "c-1", "--reason", "fixed")
		expectImages(200)
		in.expectChanges("", "correction deployment correction")
		in.printed("incidents", "status", "i-1", "resolved")
	})
}
