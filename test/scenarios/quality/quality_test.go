package quality

import (
	"encoding/json/v2"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
	"andon/internal/sim"
	"andon/test/scenarios/operator"
)

var seedCount = flag.Int("seeds", len(kinds), "play this many seeds, which take the kinds in turn")

const config = `
control: {url: "` + apptest.ControlURL + `"}
gateway:
  upstreams:
    - {name: east, wire: all, base_url: "` + apptest.ProviderURL + `"}
    - {name: west, wire: all, base_url: "http://west"}
  models:
    - {name: big, upstream: east}
    - {name: big-west, upstream: west, upstream_model: big, same_as: big}
`

const (
	goodSystem  = "You help the customers of a bicycle shop.\nRefunds need a receipt.\nBe brief."
	oldSnapshot = "big-2026-01-01"
	newSnapshot = "big-2026-12-01"
)

// kind is what goes wrong, or seems to.
type kind struct {
	name     string
	question string // the simulator's directive in each prompt
	options  string // further members of each request
	begin    func(*world)
	action   string // the recommended command; "": there is no fault
	isFutile bool
}

func moveAlias(w *world) { w.Provider.SetVersion("big", newSnapshot) }

var kinds = []kind{
	{name: "a disliked snapshot", question: "wrong=0.6 only=" + newSnapshot, begin: moveAlias, action: "rollback"},
	{name: "a disliked prompt", begin: func(w *world) { w.system += "\nsim: wrong=0.6" }, action: "rollback"},
	{name: "a disliked deployment", begin: func(w *world) { w.Provider.Misbehave("big", sim.Behavior{IsWrong: true, Share: 0.6}) }, action: "failover"},
	{name: "malformed JSON", question: "wrong=0.2 only=" + newSnapshot, options: `,"response_format":{"type":"json_object"}`, begin: moveAlias, action: "rollback"},
	{name: "answers that are cut off", question: `text="` + strings.Repeat("word ", 60) + `" share=0.2 only=` + newSnapshot, options: `,"max_tokens":20`, begin: moveAlias, action: "rollback"},
	{name: "an innocent snapshot", begin: func(w *world) { moveAlias(w); w.question = "wrong=0.6" }, action: "rollback", isFutile: true},
	{name: "a more visible button", begin: func(w *world) { moveAlias(w); w.eagerness = 4 }},
	{name: "an angry user", begin: func(w *world) { moveAlias(w); w.angryUser = 1 }},
}

// rating is one that a user will send.
type rating struct {
	at        time.Time
	org, body string
}

// world has two customers, of whom globex may send no ratings.
type world struct {
	*apptest.Installation
	kind
	t      *testing.T
	random *rand.Rand
	keys   map[string]string

	system    string // of acme
	raters    []string
	eagerness float64
	angryUser int
	pending   []rating
	bad       map[string]int // responses, by organization
}

func (w *world) post(org, path, body string) (*http.Response, string) {
	response, err := w.SendRequest(w.t.Context(), w.keys[org], path, body)
	if err != nil {
		w.t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	if response.StatusCode/100 != 2 {
		w.t.Fatalf("%s got the status %d from %s: %s", org, response.StatusCode, path, text)
	}
	return response, string(text)
}

// ask sends one user's request, and plans that user's rating.
func (w *world) ask(org, model, system string) {
	user := 1 + w.random.IntN(20)
	const format = `{"model":%q,"user":"user-%d","messages":[{"role":"system","content":%q},{"role":"user","content":%q}]%s}`
	response, body := w.post(org, "/v1/chat/completions", fmt.Sprintf(format, model, user, system, "Help.\nsim: interval=0s "+w.question, w.options))
	isBad := strings.Contains(body, sim.WrongText) || strings.Contains(body, `"finish_reason":"length"`)
	if isBad {
		w.bad[org]++
	}
	id := response.Header.Get("Andon-Request-Id")
	var completion struct {
		ID string `json:"id"`
	}
	if model == "big" && user%2 == 0 && json.Unmarshal([]byte(body), &completion) == nil {
		id = completion.ID
	}
	value := ""
	switch draw := w.random.Float64() / w.eagerness; {
	case user == w.angryUser, draw < 0.02, isBad && w.options == "" && draw < 0.35:
		value = "bad"
	case !isBad && draw < 0.1:
		value = "good"
	}
	if value != "" && slices.Contains(w.raters, org) {
		due := time.Now().Add(time.Duration(w.random.ExpFloat64() * float64(10*time.Second)))
		w.pending = append(w.pending, rating{due, org, fmt.Sprintf(`{"request":%q,"rating":%q}`, id, value)})
	}
}

// play sends traffic and ratings for five seconds at a time, until a condition holds or the time is over.
func (w *world) play(limit time.Duration, isDone func() bool) bool {
	for end := time.Now().Add(limit); time.Now().Before(end); {
		for range 5 {
			for range 2 {
				w.ask("acme", "big", w.system)
				w.ask("globex", "big", goodSystem+"\nSign as Globex.")
			}
			if w.action == "failover" {
				w.ask("acme", "big-west", goodSystem)
			}
			time.Sleep(time.Second)
		}
		w.pending = slices.DeleteFunc(w.pending, func(r rating) bool {
			if r.at.After(time.Now()) {
				return false
			}
			w.post(r.org, "/andon/ratings", r.body)
			return true
		})
		if isDone != nil && isDone() {
			return true
		}
	}
	return false
}

func (w *world) run(args ...string) string {
	output, code := w.RunCommand(args...)
	w.t.Logf("$ andon %s\n%s", strings.Join(args, " "), output)
	if code != 0 {
		w.t.Fatalf("The exit code is %d.", code)
	}
	return output
}

func (w *world) listCases() []api.TriageCase {
	list, err := ops.Do(w.t.Context(), w.Operator, ops.Call(ops.ListCases))
	if err != nil {
		w.t.Fatal(err)
	}
	return slices.DeleteFunc(list.Cases, func(k api.TriageCase) bool { return len(k.Quality) == 0 })
}

func (w *world) hasAlerted(text string) bool {
	for _, message := range w.Chat.Taken() {
		if strings.Contains(string(message.Payload), text) {
			return true
		}
	}
	return false
}

// followAdvice runs the corrections that the cases recommend, and reports whether every case has its result.
func (w *world) followAdvice() (isJudged bool) {
	isJudged = true
	for _, k := range w.listCases() {
		isJudged = isJudged && !slices.ContainsFunc(k.Quality, func(q api.CaseQuality) bool { return q.Result == "" || q.Result == "too_early" })
		if !strings.Contains(k.NextStep, "andon "+w.action) {
			continue
		}
		args, err := operator.ReadNext(w.run("cases", "show", k.ID))
		if err != nil || args[0] != w.action {
			w.t.Fatalf("Rule 2: the case recommends %q.", args)
		}
		w.run(append(args, "--yes")...)
		w.play(10*time.Second, nil)
		return false
	}
	return isJudged
}

func playSeed(t *testing.T, seed int, k kind) {
	in := apptest.Start(t, apptest.Options{Gateways: 2, Config: config, Providers: []string{"west"}, AlertDetails: true, Log: io.Discard})
	w := &world{Installation: in, kind: k, t: t, random: rand.New(rand.NewPCG(uint64(seed), 1)), system: goodSystem, eagerness: 1, bad: map[string]int{}}
	w.keys = map[string]string{"acme": in.CreateKey("acme"), "globex": in.CreateKey("globex")}
	w.raters = []string{"acme", "globex"}[:1+w.random.IntN(2)]
	for _, provider := range in.Providers {
		provider.SetVersion("big", oldSnapshot)
	}
	w.play(5*time.Minute, nil)
	if w.random.IntN(2) == 0 {
		w.RestartControl()
	}
	k.begin(w)
	hasCase := w.play(6*time.Minute, func() bool { return len(w.listCases()) > 0 })
	w.run("models", "quality")
	if hasCase != (k.action != "") {
		t.Fatalf("Rule 1: with %s, the cases are %+v.", k.name, w.listCases())
	}
	if !hasCase {
		return
	}
	id := w.listCases()[0].ID
	w.run("cases", "show", id)
	if !w.play(time.Minute, func() bool { return w.hasAlerted(" rose from ") }) {
		t.Error("Rule 1: nobody was alerted.")
	}
	if !w.play(20*time.Minute, w.followAdvice) {
		t.Fatalf("Rule 4: there is no result.\n%s", w.run("cases", "show", id))
	}
	w.judgeResult(w.run("cases", "show", id))
}

func (w *world) judgeResult(shown string) {
	clear(w.bad)
	w.play(30*time.Second, nil)
	if w.isFutile {
		if strings.Contains(shown, "has helped") || !w.hasAlerted("has not helped") {
			w.t.Error("Rule 4: the correction has not helped, but nobody was told.")
		}
		return
	}
	if w.bad["acme"] > 0 || !strings.Contains(strings.Join(strings.Fields(shown), " "), "The correction has helped") {
		w.t.Errorf("Rule 2: acme has got %d more bad responses, or Andon does not say that the correction has helped.", w.bad["acme"])
	}
	isOnlyWitness := len(w.raters) == 1 && w.options == "" && w.system == goodSystem
	if isOnlyWitness != (w.bad["globex"] > 0) {
		w.t.Errorf("Rule 3: the ratings come from %q, and globex has got %d more bad responses.", w.raters, w.bad["globex"])
	}
	if w.hasAlerted("is back") || w.hasAlerted("andon lift") {
		w.t.Error("Rule 2: an alert advises undoing the correction.")
	}
	if w.name == kinds[0].name {
		w.playRelapse()
	}
}

// playRelapse lifts the corrections while the alias still leads to the bad snapshot.
func (w *world) playRelapse() {
	id := w.listCases()[0].ID
	for _, rise := range w.listCases()[0].Quality {
		w.RunCommand("lift", rise.Correction, "--reason", "too soon", "--yes") // Several keys can have the same one.
	}
	if strings.Contains(w.run("cases", "show", id), "andon cases close "+id+" true_positive") {
		w.t.Error("Rule 4: the correction has ended, but Andon advises closing the case.")
	}
	if !w.play(6*time.Minute, func() bool { return w.hasAlerted("needs attention again") }) {
		w.t.Error("Rule 4: the problem has returned, but nobody was told.")
	}
	if !strings.Contains(w.run("cases", "show", id), "next: andon rollback") {
		w.t.Error("Rule 2: the problem has returned, but Andon does not recommend its rollback.")
	}
}

func TestQuality(t *testing.T) {
	t.Parallel()
	for seed := range *seedCount {
		k := kinds[seed%len(kinds)]
		t.Run(fmt.Sprint(seed, " ", k.name), func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) { playSeed(t, seed, k) })
		})
	}
}
