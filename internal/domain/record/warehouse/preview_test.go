//go:build slow

package warehouse

import (
	"encoding/json/v2"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/ready"
	"andon/internal/domain/record"
	"andon/internal/domain/record/recordtest"
	"andon/internal/lib/clickhouse/clickhousetest"
	"andon/order"
)

// previewStart is shortly before midnight, so that the records are in two partitions.
var previewStart = time.Date(2026, 3, 1, 23, 50, 0, 0, time.UTC)

// previewFixture has the same random records in a recorder and in ClickHouse.
type previewFixture struct {
	t         *testing.T
	db        *clickhousetest.Database
	warehouse *Warehouse
	recorder  *record.Recorder
	rows      []record.Row
}

// drawSimilarCalls returns calls that share a few profiles, so that the members of a group differ in everything else.
func drawSimilarCalls(count int) (calls []*record.Call) {
	const profiles = 150
	generator := recordtest.NewGenerator(1, "r-1-", previewStart)
	for i := range count {
		call := *generator.NextCall()
		call.At = call.At.Add(time.Duration(i)) // A replay has no order for calls that began together.
		if i >= profiles && call.Code == "" && calls[i%profiles].Code == "" {
			own := call
			call = *calls[i%profiles]
			call.ID = own.ID
			call.At = own.At
			call.Took = own.Took
			call.Outcome = own.Outcome
			call.Tools = own.Tools
			call.ToolCalls = own.ToolCalls
			call.Request.Users = own.Request.Users
			call.Request.ClaimedUsers = own.Request.ClaimedUsers
			call.Request.IP = own.Request.IP
			call.Request.Country = own.Request.Country
			call.Request.Continues = own.Request.Continues
			call.Request.Messages = own.Request.Messages
			call.Request.OutputTokens = own.Request.OutputTokens
		}
		calls = append(calls, &call)
	}
	return calls
}

func newPreviewFixture(t *testing.T) *previewFixture {
	f := &previewFixture{t: t, db: clickhousetest.New(t), recorder: recordtest.Record(drawSimilarCalls(2000), "r-1-")}
	f.warehouse = New(clickhousetest.Connect(t, f.db.URL))
	f.rows = f.recorder.ListRows("gw-1")
	f.failOnError(f.warehouse.Migrate(t.Context()))
	clickhousetest.Exec(t, f.db.Client, "SYSTEM STOP MERGES requests")
	f.failOnError(f.warehouse.Insert(t.Context(), f.rows))
	f.failOnError(f.warehouse.Insert(t.Context(), f.rows[100:900])) // a repeated delivery
	return f
}

func (f *previewFixture) failOnError(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// listedOrgs is a named list of organizations.
type listedOrgs []string

func (listedOrgs) Dimension() string     { return "orgs" }
func (l listedOrgs) Has(org string) bool { return slices.Contains(l, org) }
func (listedOrgs) HasPairs() bool        { return false }

func (listedOrgs) HasAddr(netip.Addr) bool { return false }

// newPreviewQuestion returns a question with nothing else in force.
func newPreviewQuestion(all ...correction.Correction) *record.PreviewQuestion {
	return &record.PreviewQuestion{Corrections: all, Now: correction.At(previewStart), Pseudonyms: recordtest.Pseudonyms,
		Tariff: recordtest.FindTariff, Lists: correction.Lists{"odd": listedOrgs(recordtest.HostileTexts)}}
}

func (f *previewFixture) askWarehouse(q *record.PreviewQuestion, within PreviewRange) (previews []*order.Preview, isShortened bool) {
	f.t.Helper()
	preview, err := record.NewRowPreview(q)
	f.failOnError(err)
	isShortened, err = f.warehouse.FillPreview(f.t.Context(), preview, within)
	f.failOnError(err)
	return preview.Finish(), isShortened
}

// The parts of random corrections.
var (
	previewedActions = []string{
		`"kind":"stop","params":{"level":"L3"}`,
		`"kind":"stop","params":{"level":"L1"}`,
		`"kind":"access","params":{"mode":"block"}`,
		`"kind":"access","params":{"mode":"allow_only"}`,
		`"kind":"capability","params":{"disable":["tool:bash","tool:send_emails"]}`,
		`"kind":"capability","params":{"pin":"v2"}`,
		`"kind":"capability","params":{"instruct":{"add":"Be brief."}}`,
		`"kind":"capability","params":{"clamp":{"output_tokens":200,"messages":15}}`,
		`"kind":"capability","params":{"filter":{"direction":"output","action":"block","detector":"patterns","patterns":["x"]}}`,
		`"kind":"capability","params":{"ready":["sql"],"filter":{"direction":"output","action":"block","detector":"patterns","patterns":["x"]}}`,
		`"kind":"rate","params":{"metric":"requests","limit":2,"window":"10m","per":"user"}`,
		`"kind":"rate","params":{"metric":"total_tokens","limit":9000,"window":"1m","per":"global"}`,
		`"kind":"rate","params":{"metric":"spend","amount":"0.10","window":"10m","per":"org"}`,
	}
	previewedScopes = []string{
		`"all":true`, `"models":["sim-large"]`, `"models":["sim-small","tuned"]`, `"models":["sim-large"],"versions":["v1"]`,
		`"orgs":["acme","x' OR '1'='1","{p0:String}"]`, `"keys":["k-web","back\\slash\\"]`, `"tiers":["free"],"unknown":"include"`,
		`"attributes":["plan=team"]`, `"lists":["odd"]`, `"tools":["bash"]`, `"users":["user-1","user'4"]`, `"ips":["192.0.2.0/30"]`,
		`"countries":["DE"]`, `"when":"output_tokens > 100"`, `"when":"user == 'user-2'"`,
	}
)

// drawCorrection returns a valid correction with an action, a random scope and sometimes an exception.
func (f *previewFixture) drawCorrection(random *rand.Rand, action string) (c correction.Correction) {
	var err error
	for range 200 {
		text := action + `,"scope":{` + previewedScopes[random.IntN(len(previewedScopes))] + `}`
		if random.IntN(3) == 0 {
			text += `,"except":{` + previewedScopes[random.IntN(len(previewedScopes))] + `}`
		}
		c, err = correction.Parse([]byte(`{"reason":"test",` + text + `}`))
		f.failOnError(err)
		ready.Complete(&c.Params)
		c.ID = fmt.Sprint("c-", random.Uint32())
		_, err = record.Alone(c, newPreviewQuestion().Lists)
		if err == nil {
			return c
		}
	}
	f.t.Fatalf("%s: %v", action, err)
	return c
}

// formatPreview returns all of a preview that must be the same in both stores.
func formatPreview(p *order.Preview) string {
	p.Users.Count() // Counting sorts a sketch.
	p.Orgs.Count()
	p.Keys.Count()
	plain := *p
	plain.Pseudonyms = ""
	plain.Rules = nil
	plain.Notes = slices.DeleteFunc(plain.Notes, func(note string) bool { return strings.Contains(note, "from zero usage") })
	return fmt.Sprintf("%+v %+v", plain, p.Rules)
}

// comparePreviews asks both stores a question, and returns how many of its corrections affect a request.
func (f *previewFixture) comparePreviews(q *record.PreviewQuestion) (affecting int) {
	previews, _ := f.askWarehouse(q, PreviewRange{MaxRecords: 1e6})
	for i, c := range q.Corrections {
		want, err := f.recorder.PreviewBeside(c, q.Beside, q.Lists, q.Now)
		f.failOnError(err)
		if formatPreview(previews[i]) != formatPreview(want) {
			text, _ := json.Marshal(&c)
			f.t.Fatalf("%s\nClickHouse: %q\n  recorder: %q", text, formatPreview(previews[i]), formatPreview(want))
		}
		affecting += int(min(want.Requests, 1))
	}
	return affecting
}

func TestPreview_BothStoresAgreeOnRandomCorrections(t *testing.T) {
	f := newPreviewFixture(t)
	rounds := 48
	if testing.Short() {
		rounds = 12
	}
	affecting := map[string]int{}
	for round := range rounds {
		random := rand.New(rand.NewPCG(uint64(round), 0))
		var all []correction.Correction
		for _, action := range slices.Repeat(previewedActions, 3) {
			all = append(all, f.drawCorrection(random, action))
		}
		random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		q := newPreviewQuestion()
		var err error
		q.Beside.Policy, err = correction.CompileWith(all[:round%4*2], q.Lists)
		f.failOnError(err)
		byMethod := map[string][]correction.Correction{}
		for _, c := range all {
			q.Corrections = []correction.Correction{c}
			alone, err := record.NewRowPreview(q)
			f.failOnError(err)
			method := "groups"
			if alone.NeedsRows() {
				method = "rows"
			} else if alone.NeedsRestrictedRows() {
				method = "both"
			}
			byMethod[method] = append(byMethod[method], c)
		}
		for method, some := range byMethod {
			q.Corrections = some
			affecting[method] += f.comparePreviews(q)
		}
	}
	if min(affecting["groups"], affecting["rows"], affecting["both"]) < rounds {
		t.Errorf("too few corrections affected a request: %v", affecting)
	}
	for _, statement := range f.db.ListStatements() {
		if strings.Contains(statement, "sim-large") || strings.Contains(statement, "acme") {
			t.Fatalf("a statement has a value of a correction: %s", statement)
		}
	}
}

// Two corrections of all traffic.
var (
	stopOfAll  = correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{All: true}}
	limitOfAll = correction.Correction{Kind: correction.Rate, Scope: correction.Scope{All: true},
		Params: correction.Params{Metric: "requests", Limit: new(int64(20)), Window: correction.Window(24 * time.Hour), Per: "global"}}
)

func TestPreview_CountsEachRecordOnceAroundACutoff(t *testing.T) {
	f := newPreviewFixture(t)
	cutoff := time.Unix(0, f.rows[1200].Ended)
	for _, c := range []correction.Correction{stopOfAll, limitOfAll} {
		q := newPreviewQuestion(c)
		stored, _ := f.askWarehouse(q, PreviewRange{Cutoffs: map[string]time.Time{"gw-1": cutoff}, MaxRecords: 1e6})
		rest, err := f.recorder.PreviewBeside(c, record.Beside{Cutoff: cutoff}, nil, q.Now)
		f.failOnError(err)
		whole, err := f.recorder.Preview(c, nil, q.Now)
		f.failOnError(err)
		first := stored[0]
		if min(first.Requests, rest.Requests) == 0 || first.Requests+rest.Requests != whole.Requests || first.Recorded+rest.Recorded != whole.Recorded {
			t.Errorf("%s: %d+%d of %d+%d requests, want %d of %d", c.Kind, first.Requests, rest.Requests, first.Recorded, rest.Recorded, whole.Requests, whole.Recorded)
		}
	}
}

func TestPreview_AdjustsItsPeriodToTheNumberOfRecords(t *testing.T) {
	f := newPreviewFixture(t)
	findStart := func(newest int) time.Time { return time.Unix(0, f.rows[len(f.rows)-newest].Ended) }
	for _, tc := range []struct {
		within      PreviewRange
		records     int
		isShortened bool
	}{
		{PreviewRange{Since: findStart(500), MinRecords: 100, MaxRecords: 500}, 500, false},
		{PreviewRange{Since: findStart(500), MinRecords: 100, MaxRecords: 300}, 300, true},
		{PreviewRange{Since: previewStart.AddDate(0, 1, 0), MinRecords: 100, MaxRecords: 300}, 100, false},
	} {
		q := newPreviewQuestion(stopOfAll)
		got, isShortened := f.askWarehouse(q, tc.within)
		want, err := f.recorder.PreviewBeside(stopOfAll, record.Beside{Cutoff: findStart(tc.records)}, nil, q.Now)
		f.failOnError(err)
		if got[0].Recorded != want.Recorded || !got[0].Since.Equal(want.Since) || isShortened != tc.isShortened {
			t.Errorf("%+v: %d records since %s (shortened: %t), want %d since %s", tc.within, got[0].Recorded, got[0].Since, isShortened, want.Recorded, want.Since)
		}
	}
}

func TestPreview_ManyRefusalsShortenThePeriodOfAllRecords(t *testing.T) {
	f := newPreviewFixture(t)
	block := correction.Correction{ID: "c-1", Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: correction.Scope{Users: []string{"user-1"}}}
	policy, err := record.Alone(block, nil)
	f.failOnError(err)
	q := newPreviewQuestion(stopOfAll)
	q.Beside.Policy = policy
	got, isShortened := f.askWarehouse(q, PreviewRange{MaxRecords: 1e6, MaxRows: 100})
	restricted := slices.DeleteFunc(f.rows, func(row record.Row) bool { return !slices.Contains(record.RestrictedOutcomes, row.Outcome) })
	q.Beside.Cutoff = time.Unix(0, restricted[len(restricted)-101].Ended+1)
	want, err := f.recorder.PreviewBeside(stopOfAll, q.Beside, nil, q.Now)
	f.failOnError(err)
	if !isShortened || got[0].Recorded != want.Recorded || got[0].Already != want.Already || want.Already == 0 {
		t.Errorf("%d of %d requests are already restricted, want %d of %d", got[0].Already, got[0].Recorded, want.Already, want.Recorded)
	}
}

func TestPreview_FailsAfterHalfAResult(t *testing.T) {
	f := newPreviewFixture(t)
	for _, c := range []correction.Correction{stopOfAll, limitOfAll} {
		preview, err := record.NewRowPreview(newPreviewQuestion(c))
		f.failOnError(err)
		f.db.FailLate("profile", 1)
		_, err = f.warehouse.FillPreview(t.Context(), preview, PreviewRange{MaxRecords: 1e6})
		if err == nil {
			t.Errorf("%s: half of the records passed for all", c.Kind)
		}
	}
}
