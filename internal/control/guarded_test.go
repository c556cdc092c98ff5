package control

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// A handler that panics while it reads the state answers with a problem and releases the
// lock.
func TestAPanicInARequestIsAProblem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		odd := bubble.NewServer(t, w.c.guarded(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			w.c.View(func(*state.State) {
				panic("a map of a record that is not there")
			})
		})))
		defer odd.Close()
		for range 2 {
			resp, err := bubble.Client(t).Get(odd.URL)
			must(t, err)
			data, err := io.ReadAll(resp.Body)
			must(t, err)
			resp.Body.Close()
			if resp.StatusCode != 500 || !strings.Contains(string(data), `"code":"internal"`) || strings.Contains(string(data), "record that is not there") {
				t.Errorf("%d %s", resp.StatusCode, data)
			}
		}
		if v := w.create(stopLarge); v.ID != "c-1" {
			t.Error(v.ID)
		}
		var text strings.Builder
		resp, err := bubble.Client(t).Get("http://" + w.c.Addr() + "/metrics")
		must(t, err)
		defer resp.Body.Close()
		io.Copy(&text, resp.Body)
		if !strings.Contains(text.String(), `andon_panics_total{doing="request to the API"} 2`) {
			t.Error("not counted")
		}
	})
}

// If a part of the answer has been sent, the connection is closed.
func TestAPanicInTheMiddleOfAnAnswer(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		odd := bubble.NewServer(t, w.c.guarded(http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) {
			io.WriteString(rw, "half")
			http.NewResponseController(rw).Flush()
			panic("then it fails")
		})))
		defer odd.Close()
		resp, err := bubble.Client(t).Get(odd.URL)
		must(t, err)
		defer resp.Body.Close()
		if data, err := io.ReadAll(resp.Body); err == nil {
			t.Errorf("it looks whole: %q", data)
		}
	})
}

// The control plane survives invalid messages on every subject that it subscribes to.
func TestOddMessagesFromGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		for _, subject := range []string{order.SubjectBeat, order.SubjectSync, order.SubjectAck, order.SubjectEmergency, order.SubjectHold, order.SubjectWorkChanged, order.SubjectList,
			order.SubjectSuccessions, order.SubjectLinked, order.SubjectAcknowledge, order.SubjectConsistency} {
			for _, data := range []string{"", "{", "null", "[]", "{}", `{"gateway":"gw-1"}`, `{"gateway":"gw-1","revision":18446744073709551615,"phase":"enforcing"}`, `{"gateway":"gw-1","models":[""],"lists":{"":{}}}`,
				`{"gateway":"gw-1","correction":"c-9","org":"x"}`, `{"gateway":"gw-1","witness":{"note":"x","key":"y"},"forks":[{}]}`, `{"old":9,"new":1}`, "\xff\xfe", strings.Repeat("[", 50_000)} {
				must(t, w.bus.Publish(subject, []byte(data)))
				must(t, w.bus.Publish(order.Named(subject, "gw-1"), []byte(data)))
			}
		}
		must(t, w.bus.Flush(t.Context()))
		w.create(stopLarge)
		g := w.gate("gw-2", true)
		w.eventually(func() bool { return g != nil && w.get("c-1").ID == "c-1" })
		if logs := w.logs.String(); strings.Contains(logs, "internal error") {
			t.Error("a message made a handler panic:", logs[strings.Index(logs, "internal error"):][:2000])
		}
	})
}

// A background check that panics does not prevent the others: expired corrections leave the
// order.
func TestAClockThatPanicsKeepsNoOtherBack(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.c.BetweenCommands(func(*state.State) { // background work reads the list under this lock
			w.c.Clocks = append([]core.Clock{func(*state.State, time.Time) []core.Draft { panic("a broken clock") }}, w.c.Clocks...)
		})
		w.create(strings.Replace(stopLarge, `"reason"`, `"expires_at":"`+w.clock.Now().Add(time.Minute).UTC().Format(time.RFC3339Nano)+`","reason"`, 1))
		w.clock.advance(2 * time.Minute)
		w.eventually(func() bool {
			for _, e := range w.entriesOf("correction.") {
				if strings.HasPrefix(e, "correction.expired") {
					return true
				}
			}
			return false
		})
	})
}
