package state

import (
	"bufio"
	"compress/gzip"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/ledger"
)

const marker = "MARKER"

// private are the members of entries that name customers or hold what an operator or a caller wrote.
var private = strings.Fields("org orgs user users keys lists title reason says why detail statement question text note summary whom ticket public_reason source")

// repeats are the types whose alerts repeat a text as it was written. "andon alerts --help" lists their events.
var repeats = map[string]string{"drill.injected": "text", "drill.finished": "detail why", "witness.alarmed": "detail", "alert.disabled": "says",
	"alarm.raised": "text", "roster.gap": "whom"} // these two are the program's own words

// mark adds the marker to each private value of a JSON document, except to the members in but.
func mark(v any, marks bool, but string) any {
	switch v := v.(type) {
	case string:
		if marks && v != "" && !strings.HasPrefix(v, "not ratified in time") {
			return v + marker
		}
	case []any:
		for i := range v {
			v[i] = mark(v[i], marks, but)
		}
	case map[string]any:
		for name := range v {
			v[name] = mark(v[name], slices.Contains(private, name) && !slices.Contains(strings.Fields(but), name), but)
		}
	}
	return v
}

// laterEntries are what the released ledgers lack, each a type and a body. They are not folded.
func laterEntries() []string {
	out := []string{
		`failover.began {"model":"a","fallback":"b","cause":"failing"}`,
		`failover.ended {"model":"a","fallback":"b","cause":"failing"}`,
		`outage.began {"model":"a","provider":"b","case":"t-1","resumes":true}`,
		`outage.ended {"model":"a","provider":"b","case":"t-1","recovered":true}`,
		`outage.fallback_judged {"model":"a","case":"t-1","failure":"c has not served 10 of the latest 10 requests"}`,
		`outage.checked {"correction":"c-1","model":"a","provider":"b","case":"t-1","back":true}`,
		`alert.deleted {"name":"team","id":"MARKER","kind":"slack","host":"MARKER"}`,
		`usage_source.failing {"usage_source":"own","error":"MARKER"}`,
		`usage_source.recovered {"usage_source":"own"}`,
		`usage_source.blind {"usage_source":"own","models":["a"]}`,
		`usage_source.counting {"usage_source":"own"}`,
		`point.mode_changed {"name":"gw-1","mode":"observe"}`,
		`point.recording_changed {"name":"gw-1","transcripts":true}`,
		`change.recorded {"says":"The detector reviewer has changed","affects_reviews":true}`,
		`alarm.raised {"text":"a fault","detail":"d"}`,
		`probe.verdict {"correction":"c-1","state":"ineffective","why":"w"}`,
		`actuator.confirmed {"name":"lab","state":"disabled","incident":"MARKER","resolves":true}`,
		`actuator.drifted {"name":"lab","state":"enabled","incident":"MARKER"}`,
		`actuator.overdue {"name":"lab","state":"disabled","incident":"MARKER"}`,
		`actuator.interrupted {"name":"lab","desired":"disabled","cause":"command_lost"}`,
		`reminder.sent {"ended":["c-1"],"ratify":["c-1"],"overdue":["correction c-1","task i-1 k-1"]}`,
		`trigger.fired {"trigger":"t","subject":{"org":"acme","user":"eve"},"incident":"i-1","run":"r-1","correction":"c-1","why":"w"}`,
		`trigger.updated {"trigger":"t","incident":"i-1","tenfold":true}`,
		`paging.told {"case":"t-1","why":["tenfold"],"pages":[{"key":"t-1/1","person":"ann"}]}`,
		`paging.problem {"case":"t-1","relapse":true,"alerts":true}`,
		`paging.morning {"roster":"r","cases":["t-1"],"page":{"key":"k","person":"ann"}}`,
		`filing.opened {"id":"f-1","incident":"MARKER","regime":{"name":"MARKER"},"report":"MARKER"}`,
		`filing.reminded {"id":"f-1","incident":"MARKER","stage":"overdue"}`,
		`peer.delivered {"id":"x-1","incident":"MARKER","delivery":"failed"}`,
		`hold.alerted {"id":"h-1","correction":"c-1","group":"MARKER","count":1}`,
		`hold.paused {"pause":{"id":"h-2","gateway":"gw-1","request_id":"r-1","correction":"c-1","org":"MARKER","session":"MARKER","key":"MARKER"}}`,
		`hold.ended {"id":"h-1","gateway":"gw-1","request_id":"r-1","correction":"c-1","outcome":"timed_out","closes_alert":true}`,
		`filter.doubted {"correction":"c-1","code":"unreviewed","counts":{"passed":1},"gateways":["gw-1"]}`,
		`fallback.failing {"correction":"c-1","doubt":"d"}`,
		`stop.leaked {"correction":"c-1","model":"m","responder":"MARKER","gateways":["gw-1"]}`,
		`stop.settled {"correction":"c-1","model":"m","cause":"quiet"}`,
		`fallback.settled {"correction":"c-1"}`,
		`refusals.began {"cause":"filter_match","correction":"c-1","from":"2026-01-01T00:00:00Z","refused":20,"requests":21}`,
		`refusals.began {"cause":"andon_overloaded","from":"2026-01-01T00:00:00Z","refused":20,"requests":21,"case":"t-1","resumes":true}`,
		`refusals.ended {"cause":"filter_match","correction":"c-1","why":"lifted"}`,
		`refusals.ended {"cause":"andon_overloaded","case":"t-1","why":"served"}`,
		`limit.used {"correction":"c-1"}`,
		`usage_source.unexplained {"usage_source":"own","correction":"c-1","origin":"ignored_key","detail":"d"}`,
		`usage_source.settled {"usage_source":"own","correction":"c-1","origin":"ignored_key","detail":"d"}`,
		`filter.settled {"correction":"c-1","code":"unreviewed"}`,
		`correction.level_changed {"id":"c-1","level":"L4","was_level":"L3","reason":"r"}`,
		`mute.ended {"id":"m-1","reason":"r"}`,
		`detector.flagged {"of":{"source":"s","type":"MARKER"},"case":"t-1"}`,
		`detector.reviewed {"of":{"source":"s","type":"MARKER"},"case":"t-1","reason":"r"}`,
		`drill.injected {"id":"dr-1","text":"t"}`,
		`drill.finished {"id":"dr-1","state":"passed"}`,
		`drill.reminded {"what":"halt","owner":"safety"}`,
		`notice.written {"id":"n-2","reminds":"n-1","subject":"MARKER","text":"t","to":["MARKER"],"orgs":["acme"]}`,
	}
	for _, d := range restorationEvents {
		out = append(out, d.kind()+` {"id":"rs-1","reason":"r","whom":"org acme","settles":true}`)
	}
	for do := range strings.FieldsSeq("list app rule_out_regime waive erase erase_user unmask an_action_of_later") {
		out = append(out, fmt.Sprintf(`approval.asked {"id":"a-1","do":%q,"subject":"MARKER","says":"s","reason":"r"}`, do),
			fmt.Sprintf(`authority.glass_broken {"do":%q,"subject":"MARKER","says":"s","reason":"r"}`, do))
	}
	return out
}

// silent reports whether a type shares its alert function with others, and never causes an alert itself.
func silent(kind string) bool {
	return slices.Contains([]string{"actuator.saved", "filing.approved", "filing.decided", "filing.sent", "filing.written", "incident.finding", "incident.partner_task", "incident.redacted", "mute.created", "signal.ended", "triage.finding", "triage.grouped"}, kind) || strings.HasPrefix(kind, "notice.") && kind != "notice.written"
}

// TestAlertsHaveNothingPrivate plays the released ledgers with a marker in each private value.
func TestAlertsHaveNothingPrivate(t *testing.T) {
	played, alerts := map[string]bool{}, 0
	marked := func(e ledger.Entry) ledger.Entry {
		var body any
		if err := json.Unmarshal(e.Body, &body); err != nil {
			t.Fatal(e.Type, err)
		}
		if e.Type != "paging.told" { // its why is a list of constants
			e.Body, _ = json.Marshal(mark(body, false, repeats[e.Type])) // it was JSON
		}
		return e
	}
	check := func(s *State, e ledger.Entry) int {
		played[e.Type] = true
		all := s.Alerts(e)
		for _, a := range all {
			a.Detail = ""    // It goes only to the log.
			a.Subjects = nil // They only decide whether the alert is marked.
			if strings.Contains(fmt.Sprint(a), marker) {
				t.Errorf("%s: %+v", e.Type, a)
			}
		}
		alerts += len(all)
		return len(all)
	}
	file, err := os.Open("../testdata/released-ledgers-4d5ee7b.jsonl.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	r, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<20)
	var s, withCase *State
	for lines.Scan() {
		var l struct {
			Seq   uint64         `json:"seq"`
			At    time.Time      `json:"at"`
			Type  string         `json:"type"`
			Actor string         `json:"actor"`
			Body  jsontext.Value `json:"body"`
		}
		if err := json.Unmarshal(lines.Bytes(), &l); err != nil {
			t.Fatal(err)
		}
		if l.Type == "" { // another ledger begins
			s = New()
			continue
		}
		plain := ledger.Entry{Seq: l.Seq, At: l.At, Type: l.Type, Actor: l.Actor, Body: l.Body}
		e := marked(plain)
		if _, err := s.Fold(e); err != nil { // a digest covers the values
			_, _ = s.Fold(plain) // its alerts are checked either way
		}
		check(s, e)
		if s.Book().Case("t-1") != nil && s.Book().Incident("i-1") != nil {
			withCase = s
		}
	}
	for _, line := range laterEntries() {
		kind, body, _ := strings.Cut(line, " ")
		if check(withCase, marked(ledger.Entry{Seq: 1 << 20, Type: kind, Actor: System, Body: jsontext.Value(body)})) == 0 {
			t.Errorf("no alert for %s", line)
		}
	}
	for _, d := range declarations {
		fields := reflect.ValueOf(d).Elem()
		hasAlert := !fields.FieldByName("Alert").IsNil() || !fields.FieldByName("StateAlert").IsNil()
		if hasAlert && !played[d.kind()] && !silent(d.kind()) {
			t.Errorf("%s has an alert and was not played: add it to laterEntries", d.kind())
		}
	}
	if alerts < 150 {
		t.Errorf("only %d alerts", alerts)
	}
}
